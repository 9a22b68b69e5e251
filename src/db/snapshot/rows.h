/* rows - presents moat's database as the buckets and rows of etcd's database.
 *
 * The rows are those that etcd keeps in bbolt (server/storage/schema), in bbolt's order. They can
 * therefore be written to a snapshot file for etcd (db/snapshot/stream.h) or hashed as etcd hashes
 * them. Keys, leases, users, roles and alarms are already stored in etcd's encoding and are copied.
 * Rows that only etcd has, such as the consistent index and the members, are generated. These
 * functions run on a worker thread and read from a view. */
#ifndef MOAT_DB_SNAPSHOT_ROWS_H
#define MOAT_DB_SNAPSHOT_ROWS_H

#include "db/mvcc/stored_row.h"

#define SNAPSHOT_KEYS "key" /* the bucket that maps each revision to its KeyValue */
/* The bucket for the rows of TABLE_V2, if there are any. etcd ignores it. */
#define SNAPSHOT_V2 "moat_v2"
/* The bucket for the row META_LIMITS, if it exists. etcd ignores it. */
#define SNAPSHOT_LIMITS "moat_limits"
/* Maximum number of users, and of roles, in a snapshot. They are sorted by name in memory while the
 * snapshot is written. */
#define SNAPSHOT_USERS_MAX 1000000u

/* This member's name and URLs as configured at startup. If the member is in the stored member list,
 * the peer URLs in that list take precedence. The struct does not own its strings. */
struct snapshot_member {
    uint64_t id;
    const char *name;
    const char *const *peer_urls;
    size_t peer_url_count;
    const char *const *client_urls;
    size_t client_url_count;
};

struct snapshot_source {
    struct storage *storage;
    struct storage_view *view;
    struct snapshot_member member;
    const char *storage_version; /* for example "3.7.0" */
    /* If not 0, produce the database of a member of an etcd 3.N cluster: with storage_version as
     * the cluster version, only the stored members, and only the rows that etcd 3.N has. */
    unsigned etcd_minor;
};

/* Receives the rows: buckets in order of their names, rows in order of their keys. */
struct snapshot_sink {
    void *arg;
    void (*begin)(void *arg, struct slice bucket);
    /* Receive one row. Return false to stop. */
    bool (*row)(void *arg, struct slice key, struct slice value);
    void (*end)(void *arg);
};

/* Pass all buckets and rows to the sink. Returns RC_CORRUPT if the stored data is damaged, or
 * RC_CANCELED if the sink stopped. */
MUST_USE enum rc snapshot_rows(const struct snapshot_source *src, const struct snapshot_sink *sink);
/* Like snapshot_rows, but the bucket SNAPSHOT_KEYS is passed to the sink without its rows. */
MUST_USE enum rc snapshot_rows_but_keys(const struct snapshot_source *src,
                                        const struct snapshot_sink *sink);

/* Prepare to verify a scan of table `key`. out->imported_max is the revision of the view. */
MUST_USE enum rc snapshot_row_scan(const struct snapshot_source *src, struct row_scan *out);

/* Return the index of the last entry that the view contains. */
uint64_t snapshot_applied_index(const struct snapshot_source *src);

/* Compute the result of etcd's Hash call: a CRC32C over all rows except those that differ between
 * members. */
MUST_USE enum rc snapshot_hash(const struct snapshot_source *src, uint32_t *out);

#endif
