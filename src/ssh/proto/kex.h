/* kex - the methods by which two ends come to a secret, and the keys that are made of it.
 *
 * mlkem768x25519-sha256 (FIPS 203, draft-ietf-sshm-mlkem-hybrid-kex), curve25519-sha256 (RFC 8731),
 * ecdh-sha2-nistp256 (RFC 5656 4). In each the client sends one share and the server answers with
 * one, and the hash is SHA-256. A method is a name of ssh/proto/algorithms.h. */
#ifndef MOAT_SSH_PROTO_KEX_H
#define MOAT_SSH_PROTO_KEX_H

#include "ssh/proto/packet.h"

#define SSH_HASH_LEN 32u

/* K, with its length in front, as it is hashed. To be wiped. */
struct ssh_secret {
    uint8_t bytes[40];
    size_t n;
};

struct ssh_kex; /* what a client keeps until the answer */

/* Shares are appended bare, without a length. RC_INVALID: the peer's can be none. */
struct ssh_kex *ssh_kex_begin(const char *method, struct buf *share);
MUST_USE enum rc ssh_kex_answer(const char *method, struct slice theirs, struct buf *share,
                                struct ssh_secret *out);
MUST_USE enum rc ssh_kex_finish(const struct ssh_kex *kex, struct slice theirs,
                                struct ssh_secret *out);
void ssh_kex_free(struct ssh_kex *kex); /* NULL is fine */

/* RFC 4253 7.2 */
void ssh_kex_derive(const struct ssh_secret *secret, const uint8_t hash[SSH_HASH_LEN],
                    const uint8_t session_id[SSH_HASH_LEN], bool to_server, struct ssh_keys *out);

#endif
