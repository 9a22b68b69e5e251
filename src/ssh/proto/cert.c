#include "ssh/proto/cert.h"

#include "core/base/must.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

#include <openssl/rand.h>

#define NONCE_BYTES    32
#define PRINCIPALS_MAX 256u /* as in OpenSSH */

void ssh_option_write(struct buf *list, const char *name, const char *value)
{
    struct buf data = {0};
    if (value)
        ssh_wr_string(&data, slice_str(value));
    ssh_wr_string(list, slice_str(name));
    ssh_wr_string(list, buf_slice(&data));
    buf_fini(&data);
}

void ssh_cert_issue(const struct ssh_cert *cert, const struct pki_key *ca, struct buf *out)
{
    struct {
        uint8_t nonce[NONCE_BYTES];
        uint64_t serial;
    } random;
    struct buf signer = {0};
    struct buf signature = {0};
    size_t begin = out->n;
    int ok = RAND_bytes((uint8_t *)&random, sizeof(random));
    must(ok == 1);
    ssh_key_write(ca, &signer);
    ssh_wr_string(out, slice_str(cert->key.type->certified));
    ssh_wr_string(out, cert->nonce.n > 0 ? cert->nonce : slice_of(random.nonce, NONCE_BYTES));
    buf_append_slice(out, cert->key.fields);
    /* A random serial is made odd so that it is never 0, which means "no serial". */
    buf_append_u64_big(out, cert->serial ? cert->serial : random.serial | 1);
    buf_append_u32_big(out, cert->kind);
    ssh_wr_string(out, cert->id);
    ssh_wr_string(out, cert->principals);
    buf_append_u64_big(out, cert->from_s);
    buf_append_u64_big(out, cert->until_s);
    ssh_wr_string(out, cert->critical);
    ssh_wr_string(out, cert->extensions);
    ssh_wr_string(out, (struct slice){0}); /* reserved */
    ssh_wr_string(out, buf_slice(&signer));
    ssh_sign(ca, slice_skip(buf_slice(out), begin), &signature);
    ssh_wr_string(out, buf_slice(&signature));
    buf_fini(&signer);
    buf_fini(&signature);
}

/* ---- Reading ---- */

static bool is_list(struct slice list, unsigned strings)
{
    struct rd r = {.in = list};
    while (r.in.n > 0 && !r.failed)
        for (unsigned i = 0; i < strings; i++)
            (void)ssh_rd_string(&r);
    return !r.failed;
}

static struct ssh_key read_key(struct rd *r, struct slice type)
{
    struct ssh_key key = {ssh_key_type_find(type, true), r->in};
    for (unsigned i = 0; key.type && i < key.type->fields; i++)
        (void)ssh_rd_string(r);
    key.fields.n -= r->failed ? key.fields.n : r->in.n;
    return key;
}

enum rc ssh_cert_parse(struct slice blob, struct ssh_cert *out, struct err *err)
{
    struct rd r = {.in = blob};
    struct slice type = ssh_rd_string(&r);
    (void)ssh_rd_string(&r); /* the nonce */
    struct ssh_cert cert = {.key = read_key(&r, type)};
    if (!cert.key.type)
        return err_set(err, RC_MALFORMED, "not a known type of OpenSSH certificate");
    cert.serial = rd_u64_big(&r);
    uint32_t kind = rd_u32_big(&r);
    cert.kind = kind == SSH_CERT_HOST ? SSH_CERT_HOST : SSH_CERT_USER;
    cert.id = ssh_rd_string(&r);
    cert.principals = ssh_rd_string(&r);
    cert.from_s = rd_u64_big(&r);
    cert.until_s = rd_u64_big(&r);
    cert.critical = ssh_rd_string(&r);
    cert.extensions = ssh_rd_string(&r);
    (void)ssh_rd_string(&r); /* reserved */
    cert.signer = ssh_rd_string(&r);
    (void)ssh_rd_string(&r); /* the signature */
    if (rd_done(&r) != RC_OK || kind != cert.kind || !is_list(cert.principals, 1) ||
        !is_list(cert.critical, 2) || !is_list(cert.extensions, 2))
        return err_set(err, RC_MALFORMED, "the certificate is malformed");
    *out = cert;
    return RC_OK;
}

/* Explain why a certificate's signature was not verified. Besides forgery, the cause may be an
 * unusable CA key or a SHA-1 signature. */
static enum rc blame(struct slice ca, struct slice signature, enum rc rc, struct err *err)
{
    struct ssh_key key;
    struct pki_key *loaded = NULL;
    struct err why = {0};
    if (ssh_key_parse(ca, &key, &why) != RC_OK || ssh_key_load(&key, &loaded, &why) != RC_OK)
        return err_set(err, rc, "the key of the certificate's CA cannot be used: %s", why.text);
    pki_key_free(loaded);
    if (ssh_signature_is_by(signature, "ssh-rsa"))
        return err_set(
            err, rc,
            "the certificate is signed with SHA-1; sign it again with ssh-keygen -t rsa-sha2-512");
    return err_set(err, rc, "the certificate's signature does not match its CA key");
}

enum rc ssh_cert_read(struct slice blob, struct ssh_cert *out, struct err *err)
{
    struct ssh_cert cert = {0};
    struct ssh_key signer;
    enum rc rc = ssh_cert_parse(blob, &cert, err);
    if (rc != RC_OK)
        return rc;
    struct slice body = {blob.p, (size_t)(cert.signer.p - blob.p) + cert.signer.n};
    struct slice signature = ssh_rd_string(&(struct rd){.in = slice_skip(blob, body.n)});
    rc = ssh_key_parse(cert.signer, &signer, err);
    if (rc == RC_OK)
        rc = ssh_verify(&signer, body, signature);
    if (rc != RC_OK)
        return blame(cert.signer, signature, rc, err);
    *out = cert;
    return RC_OK;
}

bool ssh_is_cert(struct slice blob)
{
    return ssh_key_type_find(ssh_rd_string(&(struct rd){.in = blob}), true) != NULL;
}

enum rc ssh_key_within(struct slice blob, struct ssh_key *out, struct err *err)
{
    struct ssh_cert cert = {0};
    if (!ssh_is_cert(blob))
        return ssh_key_parse(blob, out, err);
    enum rc rc = ssh_cert_read(blob, &cert, err);
    if (rc == RC_OK)
        *out = cert.key;
    return rc;
}

enum rc ssh_key_claimed(struct slice blob, struct ssh_key *out, struct err *err)
{
    struct ssh_cert cert = {0};
    if (!ssh_is_cert(blob))
        return ssh_key_parse(blob, out, err);
    enum rc rc = ssh_cert_parse(blob, &cert, err);
    if (rc == RC_OK)
        *out = cert.key;
    return rc;
}

/* ---- Validation ---- */

/* Validate a list of certificate options. `flags` names the options that must have no data, and
 * `once` names those that must not be repeated. */
static enum rc check_options(struct slice list, struct slice flags, struct slice once,
                             struct err *err)
{
    for (struct rd r = {.in = list}; r.in.n > 0 && !r.failed;) {
        struct slice name = ssh_rd_string(&r);
        struct slice data = ssh_rd_string(&r);
        if (slice_has_byte(name, '\0'))
            return err_set(err, RC_MALFORMED, "a certificate option name contains a NUL byte");
        if (data.n > 0 && ssh_patterns_match(flags, name, false) == SSH_MATCH_YES)
            return err_set(err, RC_MALFORMED, "option \"%.*s\" corrupt (extra data)", (int)name.n,
                           (const char *)name.p);
        if (ssh_patterns_match(once, name, false) != SSH_MATCH_YES)
            continue;
        for (struct rd later = r; later.in.n > 0 && !later.failed; (void)ssh_rd_string(&later))
            if (slice_eq(ssh_rd_string(&later), name))
                return err_set(err, RC_MALFORMED, "the certificate has multiple %.*s options",
                               (int)name.n, (const char *)name.p);
    }
    return RC_OK;
}

enum rc ssh_cert_check_form(const struct ssh_cert *cert, struct err *err)
{
    bool zero = slice_has_byte(cert->id, '\0');
    unsigned principals = 0;
    for (struct rd r = {.in = cert->principals}; r.in.n > 0 && !r.failed; principals++)
        zero = slice_has_byte(ssh_rd_string(&r), '\0') || zero;
    if (zero)
        return err_set(err, RC_MALFORMED,
                       "the certificate's key ID or a principal contains a NUL byte");
    if (principals > PRINCIPALS_MAX)
        return err_set(err, RC_MALFORMED, "the certificate has more than %u principals",
                       PRINCIPALS_MAX);
    if (cert->kind != SSH_CERT_USER)
        return RC_OK;
    if (check_options(cert->critical, SLICE_LIT("verify-required"),
                      SLICE_LIT("force-command,source-address"), err) != RC_OK)
        return RC_MALFORMED;
    return check_options(cert->extensions,
                         SLICE_LIT("no-touch-required,permit-X11-forwarding,permit-user-rc,"
                                   "permit-agent-forwarding,permit-port-forwarding,permit-pty"),
                         SLICE_LIT(""), err);
}

enum rc ssh_cert_check(const struct ssh_cert *cert, enum ssh_cert_kind kind, const char *principal,
                       uint64_t now_s, struct err *err)
{
    struct rd r = {.in = cert->principals};
    struct slice name = slice_str(principal);
    bool named = false;
    if (cert->kind != kind)
        return err_set(err, RC_INVALID, "wrong certificate type: this is a %s certificate",
                       cert->kind == SSH_CERT_HOST ? "host" : "user");
    if (ssh_cert_check_form(cert, err) != RC_OK)
        return RC_INVALID;
    if (now_s < cert->from_s || now_s >= cert->until_s)
        return err_set(err, RC_INVALID,
                       now_s < cert->from_s ? "the certificate is not yet valid"
                                            : "the certificate has expired");
    if (kind == SSH_CERT_HOST && cert->critical.n > 0)
        return err_set(err, RC_UNSUPPORTED, "the certificate has an unsupported critical option");
    while (r.in.n > 0 && !r.failed && !named) {
        struct slice one = ssh_rd_string(&r);
        named = kind == SSH_CERT_HOST ? ssh_pattern_matches(one, name, false) : slice_eq(one, name);
    }
    return named ? RC_OK
                 : err_set(err, RC_INVALID, "the certificate does not list %s as a principal",
                           principal);
}
