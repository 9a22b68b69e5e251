/* kex - SSH key agreement methods and key derivation.
 *
 * The methods are mlkem768x25519-sha256 (FIPS 203, draft-ietf-sshm-mlkem-hybrid-kex),
 * curve25519-sha256 (RFC 8731) and ecdh-sha2-nistp256 (RFC 5656 4). In each, the client sends one
 * public share, the server replies with one, and the hash is SHA-256. `method` is an algorithm name
 * from ssh/proto/algorithms.h. */
#ifndef MOAT_SSH_PROTO_KEX_H
#define MOAT_SSH_PROTO_KEX_H

#include "ssh/proto/packet.h"

#define SSH_HASH_LEN 32u

/* The shared secret K with its length prefix, as it is hashed. Wipe it after use. */
struct ssh_secret {
    uint8_t bytes[40];
    size_t n;
};

struct ssh_kex; /* the client's ephemeral keys, kept until the server replies */

/* The client calls ssh_kex_begin and ssh_kex_finish, and the server calls ssh_kex_answer. Shares
 * are appended without a length prefix. RC_INVALID means that the peer's share is invalid. */
struct ssh_kex *ssh_kex_begin(const char *method, struct buf *share);
MUST_USE enum rc ssh_kex_answer(const char *method, struct slice theirs, struct buf *share,
                                struct ssh_secret *out);
MUST_USE enum rc ssh_kex_finish(const struct ssh_kex *kex, struct slice theirs,
                                struct ssh_secret *out);
void ssh_kex_free(struct ssh_kex *kex); /* Accepts NULL. */

/* Derive the IV, cipher key and MAC key for one direction (RFC 4253 7.2). */
void ssh_kex_derive(const struct ssh_secret *secret, const uint8_t hash[SSH_HASH_LEN],
                    const uint8_t session_id[SSH_HASH_LEN], bool to_server, struct ssh_keys *out);

#endif
