/* state - the replicated state machine.
 *
 * Only committed entries (etcd's InternalRaftRequest, wire/raft_request.h) change keys, leases, the
 * v2 store, users, roles, alarms and members, and they do so deterministically. Changes are written
 * to the database in batches. One database transaction contains the changes, the applied index and
 * term, the Raft configuration and the revision, always as of the end of an entry
 * (docs/internals/architecture.md, Storage).
 *
 * A request and the quota are checked before an entry is proposed (db/state/check.h). state_apply
 * checks again the conditions that earlier entries may have changed. */
#ifndef MOAT_DB_STATE_STATE_H
#define MOAT_DB_STATE_STATE_H

#include "db/mvcc/kv.h"
#include "db/mvcc/range.h"
#include "db/state/auth.h"
#include "db/state/checkpointer.h"
#include "db/state/limits.h"
#include "db/v2store/error.h"

/* Applied changes are written to the database after this time, unless the commit is delayed
 * (STATE_DELAY_BYTES). */
#define STATE_FLUSH_MS 100u
/* Each commit writes about ten pages in addition to the data. A commit is therefore delayed until
 * this many bytes have changed, but not longer than STATE_DELAY_MS. The changes are already durable
 * in the WAL. */
#define STATE_DELAY_BYTES (1u << 20)
#define STATE_DELAY_MS    5000u
/* When writes pause, the commit is not delayed. After this many such commits in quick succession,
 * only one is allowed per STATE_DELAY_MS. */
#define STATE_PAUSE_COMMITS 10u
/* A database write starts early when this many operations are pending (OpenLDAP ITS#9155). */
#define STATE_FLUSH_OPS 20000u
/* A database write starts early when this many bytes are pending. */
#define STATE_FLUSH_BYTES (4u << 20)
/* Nothing is proposed while more than this many bytes are unflushed. */
#define STATE_UNFLUSHED_MAX (64u << 20)
#define STATE_RETRY_MS      1000u /* retry delay after the database ran out of space */
/* maximum time spent releasing free pages after each database write */
#define STATE_SHRINK_MS 10u
/* Free pages are returned to the file system when they exceed this many bytes plus half of the
 * database size in use. */
#define STATE_FREE_BYTES (64u << 20)
/* If the response of a nested transaction exceeds this size, its size is counted against the
 * response size limit once for each level of nesting, because it is copied at each level. */
#define STATE_COPY_FREE (64u << 10)
/* Maximum size of the key-value pairs in the response to a transaction or delete. */
#define STATE_REPLY_BYTES_MAX (128u << 20)
/* Number of keys that a large delete processes per event loop iteration. That many keys take one or
 * two milliseconds. */
#define STATE_KEYS_AT_ONCE 2000u
/* A request may always delete this many keys, even if space is short. */
#define STATE_DELETES_FREE     50000u
#define STATE_TOMBSTONE_BYTES  96u        /* space taken by the tombstone of a 60-byte key */
#define STATE_COMPACTION_BYTES (4u << 20) /* free space that a compaction needs */
/* Bytes that etcd counts against the quota for each key-value pair, in addition to the key and the
 * value. */
#define STATE_QUOTA_OVERHEAD 256u
/* Size limit of the v2 event history during a NOSPACE alarm, so that deletes free space. */
#define STATE_V2_HISTORY_TIGHT (64u << 10)

struct leases;
struct lessor;
struct state;
struct v2_store;

struct state_options {
    struct env *env;
    struct storage *storage; /* owned by the caller */
    uint64_t cluster_id;
    uint64_t member_id;
    int64_t quota_bytes;   /* 0 or less means no quota */
    bool verify;           /* verify every stored value at startup */
    uint64_t token_ttl_ns; /* TTL of simple tokens; 0 if they are not used */
    /* Maximum keys deleted without serving other requests in between; 0 means no limit. */
    size_t keys_at_once;
    struct checkpointer_options checkpoints; /* ignored if `verify` is set */
    void *arg;
    /* Return the committed Raft configuration, which is stored with the next batch
     * (consensus_configuration). */
    void (*configuration)(void *arg, uint64_t *index, struct buf *out);
    /* Called after a batch was committed or failed for lack of space. Entries up to safe_index
     * survive even a power loss, so the log may be trimmed up to there. */
    void (*on_flushed)(void *arg, uint64_t safe_index);
    /* Called with RC_NO_SPACE when the database is out of space (the batch is retried until it
     * fits), with RC_OK when it has space again, and with any other code when it has failed
     * permanently. */
    void (*on_storage)(void *arg, enum rc rc);
};

/* The position of the database, as loaded by state_restore. */
struct state_restored {
    uint64_t index; /* the last applied entry; 0 if there is none */
    uint64_t term;
    uint64_t conf_index;
    struct buf conf;
    /* The database has data although index is 0, because it was restored from a snapshot. */
    bool restored;
    /* The database was received from the leader, so the log may be behind it. */
    bool installed;
};

struct state *state_new(const struct state_options *opt);
void state_free(struct state *s);

/* Load the state from the database. Call this once, before any other function. The caller frees
 * out->conf. */
MUST_USE enum rc state_restore(struct state *s, struct state_restored *out, struct err *err);

/* The outcome of a request. The caller sets the first four fields. */
struct state_reply {
    uint64_t raft_term; /* for the response's header */
    /* Maximum size of the key-value pairs in the response; 0 means STATE_REPLY_BYTES_MAX. */
    size_t room;
    /* The response body is not needed, so reads that only fill it are skipped. */
    bool skip_body;
    bool disk_full; /* this member's disk is full; shown in the list of alarms */
    /* The request was executed, but its response exceeds `room` and is incomplete. */
    bool too_large;
    enum etcd_error error;
    /* Explains ETCD_PERMISSION_DENIED. Borrows from the entry or request. */
    struct auth_denial denial;
    /* The user's limit that the request exceeded, if any. Borrows from the entry. */
    struct limit_excess excess;
    uint64_t rewritten;   /* bytes of stored values that puts with ignore_value wrote again */
    struct buf body;      /* the encoded response message, when error is ETCD_OK */
    int64_t sweep;        /* if not 0, respond only once state_swept is true for this revision */
    struct v2_outcome v2; /* outcome of a v2 write, whose body is JSON */
};

/* Apply the entry at index. body is empty for entries without a request (barriers and
 * configurations). reply may be NULL. Returns false if the entry is not finished, because it
 * deletes more than keys_at_once keys, waits for deferred tombstones (db/state/lease_deferred.h),
 * or is a v2 entry that follows a similar amount of work. In that case, call again with the same
 * arguments once per event loop iteration. Until the entry is finished, the state and reply are
 * unchanged. */
bool state_apply(struct state *s, uint64_t index, uint64_t term, struct slice body,
                 struct state_reply *reply);
/* Call this before state_apply if the entry at index is not yet durable in this member's WAL. Its
 * changes then reach neither the database nor the audit log until state_logged covers it. */
void state_await_log(struct state *s, uint64_t index);
/* Report that the WAL is durable up to index. */
void state_logged(struct state *s, uint64_t index);
/* Return true if an entry has been started but is not finished. */
bool state_is_applying(const struct state *s);

/* Evaluate a read-only transaction on the current state. */
void state_read_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply);

/* Answer a read-only request of the Auth service. The caller must have checked the permission. */
void state_read_auth(struct state *s, uint32_t field, struct slice request,
                     struct state_reply *reply);

/* Return true if adding new_bytes would exceed the quota. Both flushed and unflushed data count. */
bool state_over_quota(const struct state *s, size_t new_bytes);
/* Return true if there is space to delete this many keys. A delete also uses space, and only a
 * compaction frees the deleted keys, so enough space is kept for a compaction. Up to
 * STATE_DELETES_FREE keys may always be deleted. */
bool state_can_delete(const struct state *s, uint64_t keys);
/* Return the number of bytes that were applied but are not yet in the database. */
size_t state_unflushed_bytes(const struct state *s);
/* Return true if so much data is unflushed that nothing should be proposed now. */
bool state_congested(const struct state *s);
bool state_swept(const struct state *s, int64_t revision);
/* Return true if there is no v2 data, or if the database file durably records that it contains v2
 * data. While this returns false, no v2 write may be acknowledged, because a release without v2
 * support would open the database and skip the v2 entries in the log. */
bool state_v2_is_declared(const struct state *s);

/* Do a slice of background work, such as deleting compacted revisions, and start a batch if one is
 * due. Call this once per event loop iteration. Returns true if it should be called again soon. */
bool state_turn(struct state *s);

/* Flush and fully sync soon, so that on_flushed reports the last applied entry. Call this when the
 * WAL needs space and must be trimmed. */
void state_request_sync(struct state *s);
/* Write the changes so far within STATE_FLUSH_MS, for a caller that will read the database itself.
 */
void state_request_flush(struct state *s);
/* Begin to write the changes so far without any delay, unless a commit is already running. */
void state_flush_now(struct state *s);
/* Return true while a database commit is running, or waits for disk space. */
bool state_is_flushing(const struct state *s);
/* Return storage_stats.reserve_shift as of the last commit. */
unsigned state_reserve_shift(const struct state *s);
/* Get the database's sizes as they are reported, which include the changes that await a commit. */
void state_sizes(const struct state *s, struct storage_stats *out);
/* Release the database's free pages to the file system, in steps. When this has finished,
 * on_flushed is called and state_is_shrinking returns false. */
void state_shrink(struct state *s);
bool state_is_shrinking(const struct state *s);
/* Return true if the database is short of disk space. The WAL may be on the same disk, and should
 * then free as much space as it can. */
bool state_is_tight(const struct state *s);

/* Flush all remaining changes and sync them, so that they survive a power loss. Blocks. Call this
 * before state_free at a clean shutdown. Returns RC_AGAIN if changes still wait for the WAL. */
MUST_USE enum rc state_sync(struct state *s);
/* Complete a checkpoint of the index that is due or in progress. Blocks. Call this after state_sync
 * at a clean shutdown. */
void state_finish_checkpoint(struct state *s);

struct checkpointer *state_checkpointer(struct state *s);
struct kv *state_kv(struct state *s);
struct leases *state_leases(struct state *s);
struct lessor *state_lessor(struct state *s);
/* Return the v2 store, for reads and watches only; see db/v2store/store.h and wait.h. */
struct v2_store *state_v2(struct state *s);
uint64_t state_applied(const struct state *s);
/* Return the index of the last entry in the database. */
uint64_t state_flushed(const struct state *s);
/* Return the response header for the current state. */
struct pb_response_header state_header(const struct state *s, uint64_t raft_term);

/* Return a digest of all replicated state. The simulator and tests use it to compare members. */
uint64_t state_hash(struct state *s);

/* Store a row of TABLE_META with the next batch. The row is not replicated state. */
void state_put_meta(struct state *s, struct slice key, struct slice value);
/* Read a row as of the last batch. The value is borrowed until the next event loop iteration. */
MUST_USE enum rc state_get_meta(const struct state *s, struct slice key, struct slice *value);

#endif
