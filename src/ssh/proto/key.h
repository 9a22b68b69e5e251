/* key - public keys as SSH has them: a blob (RFC 4253 6.6), and a line of a file.
 *
 *     ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA... ann@laptop
 *
 * RSA (RFC 4253), ECDSA (RFC 5656) and Ed25519 (RFC 8709); the latter two also on FIDO tokens
 * (OpenSSH's PROTOCOL.u2f). */
#ifndef MOAT_SSH_PROTO_KEY_H
#define MOAT_SSH_PROTO_KEY_H

#include "core/x509/key.h"

struct ssh_key_type {
    const char *name;
    const char *certified; /* a certificate for such a key (OpenSSH's PROTOCOL.certkeys) */
    enum pki_key_type kind;
    unsigned bits;   /* 0: any */
    unsigned fields; /* strings behind the name */
};

struct ssh_key {
    const struct ssh_key_type *type;
    struct slice fields; /* borrowed */
};

/* By its name, or by that of its certificates; NULL: there is none. */
const struct ssh_key_type *ssh_key_type_find(struct slice name, bool certified);

/* RC_UNSUPPORTED: it is a certificate, or a key that nobody should use any more; RC_MALFORMED: it
 * is no key. */
MUST_USE enum rc ssh_key_parse(struct slice blob, struct ssh_key *out, struct err *err);

/* The key itself, to check signatures with. RC_MALFORMED: there can be no such key. */
MUST_USE enum rc ssh_key_load(const struct ssh_key *key, struct pki_key **out, struct err *err);

/* Append its blob. */
void ssh_key_blob(const struct ssh_key *key, struct buf *out);

/* "SHA256:…", as ssh-keygen -l shows it. Returns out. */
#define SSH_FINGERPRINT_MAX 51
const char *ssh_key_fingerprint(const struct ssh_key *key, char out[SSH_FINGERPRINT_MAX]);
const char *ssh_key_label(const struct ssh_key *key); /* "ED25519", "ECDSA-SK": as OpenSSH says */
bool ssh_key_is_on_token(const struct ssh_key *key);
bool ssh_key_same(const struct ssh_key *a, const struct ssh_key *b); /* {0} is like no key */
unsigned ssh_key_bits(const struct ssh_key *key);                    /* of an RSA key's modulus */

/* Append the blob of a key's public half. It is RSA, ECDSA or Ed25519. */
void ssh_key_write(const struct pki_key *key, struct buf *out);

/* Read the first line of a file that has a blob in it, a key's or a certificate's, and append that.
 * RC_NOT_FOUND: there is none. */
MUST_USE enum rc ssh_line_read(struct slice text, struct buf *blob, struct err *err);
/* Append such a line, without its end. */
void ssh_line_write(struct slice blob, const char *comment, struct buf *out);

#endif
