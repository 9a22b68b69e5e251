/* rows - presents the stored state as the buckets and rows of etcd's own database.
 *
 * This is what etcd keeps in bbolt (server/storage/schema), in the order of its cursors. So it can
 * be written to a file for etcd (db/snapshot/stream.h), or hashed as etcd hashes it. Keys, leases,
 * users, roles and alarms are stored in etcd's encoding already, and copied; what only etcd has
 * (consistent index, members …) is generated. Runs in a worker, on a view. */
#ifndef MOAT_DB_SNAPSHOT_ROWS_H
#define MOAT_DB_SNAPSHOT_ROWS_H

#include "db/mvcc/storage.h"

#define SNAPSHOT_KEYS      "key"     /* the bucket of revisions: their keys, and pairs */
#define SNAPSHOT_V2        "moat_v2" /* the rows of TABLE_V2, if there are any; etcd ignores it */
#define SNAPSHOT_USERS_MAX 1000000u  /* rows that are sorted by name in memory */

/* This member as it was started. Its stored row, if there is one, has newer peer URLs. Strings
 * borrow. */
struct snapshot_member {
    uint64_t id;
    const char *name;
    const char *const *peer_urls;
    size_t peer_url_count;
    const char *const *client_urls;
    size_t client_url_count;
};

struct snapshot_source {
    const struct storage_ops *ops;
    struct storage_view *view;
    struct snapshot_member member;
    const char *storage_version; /* "3.7.0" */
};

/* Receives the rows: buckets in order of their names, rows in order of their keys. */
struct snapshot_sink {
    void *arg;
    void (*begin)(void *arg, struct slice bucket);
    bool (*row)(void *arg, struct slice key, struct slice value); /* false: stop */
    void (*end)(void *arg);
};

/* RC_CORRUPT: what is stored is damaged. RC_CANCELED: the sink has stopped. */
MUST_USE enum rc snapshot_rows(const struct snapshot_source *src, const struct snapshot_sink *sink);
/* The same without the rows of bucket SNAPSHOT_KEYS, which still begins and ends. */
MUST_USE enum rc snapshot_rows_but_keys(const struct snapshot_source *src,
                                        const struct snapshot_sink *sink);

/* etcd's Hash: a CRC32C over all rows, except those that differ between members. */
MUST_USE enum rc snapshot_hash(const struct snapshot_source *src, uint32_t *out);

#endif
