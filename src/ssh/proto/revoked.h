/* revoked - asks a member's sshd whether it has refused a certificate because of a revocation
 * (docs/internals/formats/route.md).
 *
 * sshd gives no reason for a refusal, but a machine must be able to tell a revocation from a fault
 * of sshd's configuration. The client therefore offers a "query key" without a signature. This is
 * an Ed25519 public key that consists of a tag and of the two hashes by which a revocation list can
 * name the certificate, so nobody has its private key. The member's script (setup/sshd/files.c)
 * lists the query key only if one of the hashes is revoked. */
#ifndef MOAT_SSH_PROTO_REVOKED_H
#define MOAT_SSH_PROTO_REVOKED_H

#include "core/base/buf.h"
#include "core/crypto/key_serial.h"

#define SSH_REVOKED_ACCOUNT "moat-forward" /* the only account that answers the query */
#define SSH_REVOKED_TAG     "revoked?"
#define SSH_REVOKED_TAG_HEX "7265766f6b65643f"
/* Ends the reason of a refused login, as it ends the text of the TLS alert for a revocation. */
#define SSH_REVOKED_TEXT ": revoked certificate"

/* A revocation list names a key by a serial number with this prefix. */
#define SSH_REVOKED_KEY_HEX KEY_SERIAL_PREFIX_HEX
/* A revocation list names one SSH certificate by a serial number that consists of "ssh:" and the
 * beginning of the certificate's nonce. */
#define SSH_REVOKED_SERIAL_HEX "7373683A"
#define SSH_REVOKED_HASH_BYTES 12

/* The SubjectPublicKeyInfo of an ECDSA P-256 key, up to its uncompressed point. */
#define SSH_REVOKED_P256_PREFIX                                                                    \
    "\060\131\060\023\006\007\052\206\110\316\075\002\001\006\010\052\206\110\316\075\003\001\007" \
    "\003\102\000"

/* Append the blob of the query key for a certificate. Returns false for any other blob. */
MUST_USE bool ssh_revoked_query(struct slice certificate, struct buf *out);

#endif
