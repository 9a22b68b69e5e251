/* sign - SSH signatures: the algorithm name followed by the signature bytes (RFC 4253 6.6). */
#ifndef MOAT_SSH_PROTO_SIGN_H
#define MOAT_SSH_PROTO_SIGN_H

#include "ssh/proto/key.h"

/* Append a signature of `data`. RSA keys use rsa-sha2-512 (RFC 8332). */
void ssh_sign(const struct pki_key *key, struct slice data, struct buf *out);

/* Like ssh_sign, with the given algorithm. Returns false if the algorithm does not fit the key. */
MUST_USE bool ssh_sign_by(const struct pki_key *key, const char *algorithm, struct slice data,
                          struct buf *out);

/* Flags in a FIDO token's signature: user presence and user verification (OpenSSH's PROTOCOL.u2f).
 * Other signatures have no flags. */
enum { SSH_TOKEN_TOUCHED = 1, SSH_TOKEN_VERIFIED = 4 };
uint8_t ssh_signature_flags(struct slice signature);
bool ssh_signature_is_by(struct slice signature, const char *algorithm);

/* Verify a signature. Returns RC_INVALID if the key did not sign `data`, and RC_UNSUPPORTED for a
 * SHA-1 signature. */
MUST_USE enum rc ssh_verify(const struct ssh_key *key, struct slice data, struct slice signature);

#endif
