/* krl - writes and searches OpenSSH key revocation lists (OpenSSH's PROTOCOL.krl). */
#ifndef MOAT_SSH_PROTO_KRL_H
#define MOAT_SSH_PROTO_KRL_H

#include "core/base/buf.h"
#include "core/base/err.h"

struct arena;
struct ssh_key;

/* Append a KRL header, which by itself is a valid empty list. `number` is the list's version and
 * must be higher than the previous one. made_s is the creation time in Unix seconds. */
void ssh_krl_begin(uint64_t number, uint64_t made_s, struct buf *out);

/* Append a KRL section that revokes these certificate serial numbers. `ca` is the CA's public key
 * blob. */
void ssh_krl_revoke(struct slice ca, const uint64_t *serials, size_t n, struct buf *out);

/* Check a key or certificate against a RevokedKeys file, which is either a KRL or a list of public
 * keys, one per line. A certificate is also revoked if its key or its CA is. Each call parses the
 * whole file; pass an empty blob to only validate the file.
 *
 * Returns RC_OK if the key is not revoked and RC_PERMISSION if it is. Returns RC_MALFORMED if the
 * file cannot be parsed; the caller must then reject every key. err does not name the file. */
MUST_USE enum rc ssh_krl_check(struct slice file, struct slice blob, struct err *err);

/* Like ssh_krl_check, but does not verify the signature of a certificate in `blob`. */
MUST_USE enum rc ssh_krl_search(struct slice file, struct slice blob, struct err *err);

/* Call `visit` for each key in a RevokedKeys file in text form, so that the caller can index them.
 * Returns RC_UNSUPPORTED, without setting err, if the file is a binary KRL, and RC_MALFORMED if it
 * cannot be parsed. */
MUST_USE enum rc ssh_krl_keys(struct slice file,
                              void (*visit)(void *arg, const struct ssh_key *key), void *arg,
                              struct err *err);

/* A sorted index of the plain keys and key hashes in a KRL. It points into the file's bytes. A
 * zeroed index is empty. */
struct ssh_krl_index {
    const struct ssh_krl_entry *entries;
    size_t n;
};

/* Build the index of a binary KRL (a file for which ssh_krl_keys returned RC_UNSUPPORTED). Returns
 * RC_MALFORMED if the file cannot be parsed. */
MUST_USE enum rc ssh_krl_index(struct slice file, struct arena *arena, struct ssh_krl_index *out,
                               struct err *err);
/* Return true if the index revokes this key. `blob` must not be a certificate. */
bool ssh_krl_index_has(const struct ssh_krl_index *index, struct slice blob);

#endif
