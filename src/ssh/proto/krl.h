/* krl - a list of revoked keys and certificates for sshd and ssh (OpenSSH's PROTOCOL.krl). */
#ifndef MOAT_SSH_PROTO_KRL_H
#define MOAT_SSH_PROTO_KRL_H

#include "core/base/buf.h"
#include "core/base/err.h"

struct arena;
struct ssh_key;

/* Append the beginning of a list, which is one without anything in it. number: higher than that of
 * the last one. made_s: since 1970. */
void ssh_krl_begin(uint64_t number, uint64_t made_s, struct buf *out);

/* Append certificates that a CA, whose key this blob is, has revoked. */
void ssh_krl_revoke(struct slice ca, const uint64_t *serials, size_t n, struct buf *out);

/* Look a key or a certificate up in a file of RevokedKeys: such a list, or public keys, one a line.
 * A certificate is revoked with its key, too, and with its CA. The whole file is read each time;
 * with an empty blob that is all. RC_OK: it is not revoked. RC_PERMISSION: it is. RC_MALFORMED: the
 * file cannot be understood, and then no key is to be taken; err has the reason alone. */
MUST_USE enum rc ssh_krl_check(struct slice file, struct slice blob, struct err *err);

/* The same, but the signature of the certificate in `blob` is left to the caller to verify. */
MUST_USE enum rc ssh_krl_search(struct slice file, struct slice blob, struct err *err);

/* For an index: visit each key that a list of public keys revokes. RC_UNSUPPORTED: the file is a
 * KRL, and err is not set. RC_MALFORMED: as above. */
MUST_USE enum rc ssh_krl_keys(struct slice file,
                              void (*visit)(void *arg, const struct ssh_key *key), void *arg,
                              struct err *err);

/* The plain keys and hashes of a KRL, sorted. It borrows the file. {0} is empty. */
struct ssh_krl_index {
    const struct ssh_krl_entry *entries;
    size_t n;
};

/* Of a file that ssh_krl_keys calls a KRL. RC_MALFORMED: as above. */
MUST_USE enum rc ssh_krl_index(struct slice file, struct arena *arena, struct ssh_krl_index *out,
                               struct err *err);
/* Is this key revoked? Not for a certificate. */
bool ssh_krl_index_has(const struct ssh_krl_index *index, struct slice blob);

#endif
