/* meta_fetch - downloads what a watch does not show: users, roles, leases, limits, alarms and the
 * v2 store, as a snapshot without keys (moatpb.Backup/Meta). No function blocks. */
#ifndef MOAT_BACKUP_WRITER_META_FETCH_H
#define MOAT_BACKUP_WRITER_META_FETCH_H

#include "core/base/err.h"
#include "core/crypto/digest.h"
#include "etcd/client/client.h"

#define META_FETCH_TIMEOUT_MS 60000u

struct meta_fetch_result {
    uint64_t cluster_id;
    int64_t revision; /* at which the snapshot was taken */
    /* Changes only when the data listed above changes, and is the same on all members. It covers
     * password hashes and has no key, so do not store it unencrypted. */
    uint8_t digest[DIGEST_SHA256_LEN];
    bool unchanged; /* the digest is the known one, and `snapshot` is empty */
    /* etcd's snapshot format, with a verified SHA-256 trailer. It has password hashes, so the
     * caller frees it with secret_buf_fini. */
    struct buf snapshot;
};

struct meta_fetch;

/* Begin a download on a client that has logged in. known_digest is that of the last stored
 * snapshot, or NULL. The client's `changed` callback reports progress and the timeout. */
struct meta_fetch *meta_fetch_begin(struct client *c, const uint8_t *known_digest,
                                    size_t bytes_max);
/* Continue the download. Returns RC_AGAIN until it has ended, and then RC_OK with *out, or
 * RC_UNSUPPORTED if the server is etcd or an older moat, RC_LIMIT if the snapshot exceeds
 * bytes_max, RC_PERMISSION, or another error. Only an expired token is retried. */
MUST_USE enum rc meta_fetch_next(struct meta_fetch *f, struct meta_fetch_result *out,
                                 struct err *err);
void meta_fetch_free(struct meta_fetch *f); /* cancels the download; accepts NULL */

#endif
