/* sign - signatures as SSH has them: the algorithm's name, and what that makes (RFC 4253 6.6). */
#ifndef MOAT_SSH_PROTO_SIGN_H
#define MOAT_SSH_PROTO_SIGN_H

#include "ssh/proto/key.h"

/* Append a signature; with an RSA key by rsa-sha2-512 (RFC 8332). */
void ssh_sign(const struct pki_key *key, struct slice data, struct buf *out);

/* The same by the algorithm of this name. False: it is none of this key's. */
MUST_USE bool ssh_sign_by(const struct pki_key *key, const char *algorithm, struct slice data,
                          struct buf *out);

/* What a FIDO token says of its user (OpenSSH's PROTOCOL.u2f); 0 for other signatures. */
enum { SSH_TOKEN_TOUCHED = 1, SSH_TOKEN_VERIFIED = 4 };
uint8_t ssh_signature_flags(struct slice signature);
bool ssh_signature_is_by(struct slice signature, const char *algorithm);

/* RC_INVALID: the key has not signed this. RC_UNSUPPORTED: with SHA-1. */
MUST_USE enum rc ssh_verify(const struct ssh_key *key, struct slice data, struct slice signature);

#endif
