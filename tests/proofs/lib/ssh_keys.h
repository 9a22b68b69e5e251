/* ssh_keys - the invariants of parsed SSH keys and certificates, and stubs for their parsers.
 *
 * parsers/ssh_key.c, ssh_cert.c, ssh_cert_signer.c and ssh_signature.c prove that the real
 * functions do what the stubs assume. */
#ifndef PROOFS_LIB_SSH_KEYS_H
#define PROOFS_LIB_SSH_KEYS_H

#include "lib/ssh_part.h"
#include "lib/ssh_wire.h"
/* The models must come first. */
#include "ssh/proto/cert.h"
#include "ssh/proto/sign.h"

#define KEY_FIELDS_MAX 3

static bool is_key_type(const struct ssh_key_type *type)
{
    return can_read(type, sizeof(*type)) && is_string(type->name) &&
           (unsigned)type->kind < PKI_OTHER_KEY && type->fields <= KEY_FIELDS_MAX;
}

static bool is_key(const struct ssh_key *key)
{
    return is_key_type(key->type) && is_slice(key->fields);
}

/* This omits the signer, which must be a part of the certificate's blob. */
static bool is_cert(const struct ssh_cert *cert)
{
    return is_key(&cert->key) && is_payload(cert->id) && is_payload(cert->principals) &&
           is_payload(cert->critical) && is_payload(cert->extensions);
}

static const struct ssh_key_type *any_key_type(void)
{
    struct ssh_key_type *type = mem_alloc(sizeof(struct ssh_key_type));
    type->name = any_string(OBJECT_MAX);
    ASSUME((unsigned)type->kind < PKI_OTHER_KEY && type->fields <= KEY_FIELDS_MAX);
    return type;
}

static struct ssh_key any_key(void)
{
    return (struct ssh_key){any_key_type(), any_slice()};
}

static struct ssh_cert any_cert(void)
{
    struct ssh_cert cert = ANY(struct ssh_cert);
    cert.key = any_key();
    cert.id = any_payload();
    cert.principals = any_payload();
    cert.critical = any_payload();
    cert.extensions = any_payload();
    return cert;
}

static enum rc any_error(struct err *err)
{
    enum rc rc = any_failure();
    if (err && err->rc == RC_OK)
        err->rc = rc;
    return rc;
}

/* Unlike the model, this stores the code, so that a proof can check what any_error assumes. */
enum rc stub_err_set(struct err *err, enum rc rc, const char *fmt, ...)
{
    CHECK(rc != RC_OK);
    CHECK_FORMAT(fmt);
    if (err && err->rc == RC_OK)
        err->rc = rc;
    return rc;
}

/* ---- ssh/proto/key.h ---- */

const struct ssh_key_type *stub_ssh_key_type_find(struct slice name, bool certified)
{
    CHECK(is_slice(name));
    return any_bool() ? any_key_type() : NULL;
}

enum rc stub_ssh_key_parse(struct slice blob, struct ssh_key *out, struct err *err)
{
    CHECK(is_slice(blob));
    if (any_bool())
        return any_error(err);
    *out = any_key();
    return RC_OK;
}

enum rc stub_ssh_key_load(const struct ssh_key *key, struct pki_key **out, struct err *err)
{
    CHECK(is_key(key));
    if (any_bool())
        return any_error(err);
    *out = (struct pki_key *)any_bytes(1);
    return RC_OK;
}

void pki_key_free(struct pki_key *key)
{
    free(key);
}

unsigned stub_ssh_key_bits(const struct ssh_key *key)
{
    CHECK(is_key(key));
    return ANY(unsigned);
}

const char *stub_ssh_key_label(const struct ssh_key *key)
{
    CHECK(is_key(key));
    return "label";
}

const char *stub_ssh_key_fingerprint(const struct ssh_key *key, char out[SSH_FINGERPRINT_MAX])
{
    CHECK(is_key(key) && can_write(out, SSH_FINGERPRINT_MAX));
    return out;
}

/* ---- ssh/proto/cert.h ---- */

bool stub_ssh_is_cert(struct slice blob)
{
    CHECK(is_slice(blob));
    return any_bool();
}

enum rc stub_ssh_cert_parse(struct slice blob, struct ssh_cert *out, struct err *err)
{
    CHECK(is_payload(blob));
    if (blob.n == 0 || any_bool())
        return any_error(err);
    *out = any_cert();
    out->signer = any_inner_part_of(blob);
    return RC_OK;
}

enum rc stub_ssh_cert_read(struct slice blob, struct ssh_cert *out, struct err *err)
{
    return stub_ssh_cert_parse(blob, out, err);
}

enum rc stub_ssh_key_claimed(struct slice blob, struct ssh_key *out, struct err *err)
{
    CHECK(is_payload(blob));
    return stub_ssh_key_parse(blob, out, err);
}

enum rc stub_ssh_cert_check_form(const struct ssh_cert *cert, struct err *err)
{
    CHECK(is_cert(cert));
    return any_bool() ? RC_OK : any_error(err);
}

/* ---- ssh/proto/sign.h ---- */

enum rc stub_ssh_verify(const struct ssh_key *key, struct slice data, struct slice signature)
{
    CHECK(is_key(key) && is_slice(data) && is_slice(signature));
    return ANY(enum rc);
}

bool stub_ssh_signature_is_by(struct slice signature, const char *algorithm)
{
    CHECK(is_slice(signature) && is_string(algorithm));
    return any_bool();
}

uint8_t stub_ssh_signature_flags(struct slice signature)
{
    CHECK(is_slice(signature));
    return ANY(uint8_t);
}

#endif
