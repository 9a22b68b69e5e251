/* pair - both halves of a key, as OpenSSH's files and agents have them (draft-miller-ssh-agent,
 * "Adding keys to the agent"). */
#ifndef MOAT_SSH_PROTO_PAIR_H
#define MOAT_SSH_PROTO_PAIR_H

#include "core/base/rd.h"
#include "ssh/proto/key.h"

/* Take one from r; NULL: there is none. It is still to be checked. */
struct pki_key *ssh_pair_read(struct rd *r);

/* Has SSH such keys, and do the halves belong together? Only then may it be written, or sign. */
MUST_USE enum rc ssh_pair_check(struct pki_key *key, struct err *err);

/* Append it, and a comment. out is to be wiped (secret_buf_fini). */
void ssh_pair_write(const struct pki_key *key, const char *comment, struct buf *out);

#endif
