/* pair - the encoding of a key pair in OpenSSH's private key files and agent protocol
 * (draft-miller-ssh-agent, "Adding keys to the agent"). */
#ifndef MOAT_SSH_PROTO_PAIR_H
#define MOAT_SSH_PROTO_PAIR_H

#include "core/base/rd.h"
#include "ssh/proto/key.h"

/* Decode a key pair from r. Returns NULL on failure. Validate the result with ssh_pair_check. */
struct pki_key *ssh_pair_read(struct rd *r);

/* Check that SSH supports this type of key, and that its public and private parts match. Write a
 * key or sign with it only after this check. */
MUST_USE enum rc ssh_pair_check(struct pki_key *key, struct err *err);

/* Append the key pair and a comment. Wipe `out` after use (secret_buf_fini). */
void ssh_pair_write(const struct pki_key *key, const char *comment, struct buf *out);

#endif
