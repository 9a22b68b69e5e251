/* inner - struct state and the functions that the files of db/state share. Private to this
 * folder. */
#ifndef MOAT_DB_STATE_INNER_H
#define MOAT_DB_STATE_INNER_H

#include "core/base/wr.h"
#include "db/state/alarm.h"
#include "db/state/changes.h"
#include "db/state/downgrade.h"
#include "db/state/etcd_version.h"
#include "db/state/lease_deferred.h"
#include "db/state/lessor.h"
#include "db/state/level.h"
#include "db/state/limits_inner.h"
#include "db/state/members.h"
#include "db/state/pending.h"
#include "db/state/plan.h"
#include "db/state/state.h"
#include "wire/raft_request.h"

struct state {
    struct state_options opt;
    struct env *env;
    struct kv *kv;
    struct checkpointer *checkpointer;
    struct auth *auth;
    uint64_t applied; /* index of the last applied entry */
    uint64_t applied_term;
    int64_t quota;
    struct arena arena;  /* for decoding one entry */
    struct slice author; /* the user of the entry that is being applied */
    struct pending pending;
    struct leases leases;
    struct lessor lessor;
    struct alarms alarms;
    struct members members;
    struct limits limits;
    char downgrade[DOWNGRADE_VERSION_MAX];
    struct {
        unsigned current; /* 0 if the feature level was never raised */
        struct level_mark first;
        unsigned founding;
    } level;
    unsigned etcd_version; /* see etcd_version.h */
    struct etcd_flags etcd_flags;
    struct changes changes;
    struct v2_store *v2;
    /* Index of the first entry that wrote to the v2 store, if that happened since startup. */
    uint64_t v2_since;
    uint64_t v2_work; /* v2_work() at the start of this event loop iteration */
    bool v2_waits;    /* the current v2 entry waits for the next iteration */

    struct flush {
        struct timer timer; /* fires when a batch is due or must be retried */
        struct job job;
        uint64_t ns;      /* duration of the last job */
        bool out;         /* the job is in progress */
        bool held;        /* the job is ready, but waits until the WAL has its entries */
        bool retry;       /* the disk was full, so the same batch must be written again */
        bool refill;      /* release free pages only until the reserved disk space is restored */
        bool tight;       /* the database cannot get more space from the disk */
        bool low;         /* the database has nearly used up its reserved space */
        bool full;        /* on_storage has reported that the database is full */
        bool dirty;       /* something was applied since the last batch began */
        bool busy;        /* more entries were applied since the timer started */
        bool broken;      /* the database has failed permanently */
        bool sync_wanted; /* fully sync the next batch, so that it survives a power loss */
        bool syncing;     /* the current batch is being fully synced */
        enum rc rc;       /* the job's result */
        enum shrink {
            SHRINK_IDLE,
            /* Release free pages after the compacted revisions have been deleted from the
             * database. */
            SHRINK_WANTED,
            SHRINK_ON, /* release some free pages with each batch */
        } shrink;
        bool shrink_again;
        bool shrinking;      /* the current job releases free pages */
        bool shrink_more;    /* the job left free pages that can still be released */
        uint64_t free_bytes; /* free space that the last shrink could not release */
        struct kv_flush batch;
        struct buf meta;     /* the values of the batch's meta operations */
        uint64_t applied_ns; /* approximate wall clock time when the last entry was applied */
        uint64_t latest_ns;  /* the next batch is not delayed beyond this time */
        /* Rate limit for the batches that start because writes have paused. Each such batch
         * advances this time by STATE_DELAY_MS. */
        uint64_t paused_ns;
        uint64_t index;  /* applied index when the batch began */
        uint64_t kept;   /* applied index of the previous batch */
        uint64_t safe;   /* entries up to this index survive a power loss */
        uint64_t early;  /* the last entry that was applied before it was in the WAL */
        uint64_t logged; /* the WAL is durable up to this index */
    } flush;
    struct previous previous;
    struct ending ending;
    struct deferred deferred;
    uint64_t used_bytes; /* database size as of the last batch, for the quota */
    uint64_t room_bytes; /* space available to the database as of the last batch */
    unsigned reserve_shift;
};

/* Append the protobuf tag and length of an embedded message field. */
static inline void append_head(struct buf *out, uint32_t field, size_t len)
{
    buf_append_varint(out, (uint64_t)field << 3 | 2);
    buf_append_varint(out, len);
}

static inline void append_message(struct buf *out, uint32_t field, struct slice message)
{
    append_head(out, field, message.n);
    buf_append_slice(out, message);
}

/* Apply a decoded write and store its outcome in reply. */
void apply_put(struct state *s, const struct pb_put_request *r, struct state_reply *reply);
void apply_delete(struct state *s, const struct pb_delete_range_request *r,
                  struct state_reply *reply);
void apply_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply);
void apply_compaction(struct state *s, const struct pb_compaction_request *r,
                      struct state_reply *reply);
/* Evaluate a transaction's comparisons, and append the branches that it takes to the path. */
MUST_USE enum rc txn_decide(struct state *s, const struct pb_txn_request *r, struct path *p);

/* Decode and apply a lease entry. */
MUST_USE enum rc lease_dispatch(struct state *s, const struct raft_request *r,
                                struct state_reply *reply);
/* Clear the lease checkpoints that etcd wrote, because they may differ between members. Called at
 * the takeover from etcd. */
void lease_take_over(struct state *s);
void lease_init(struct state *s);
void lease_fini(struct state *s);
/* Load the leases. Call this before loading the keys, which are attached to them. */
MUST_USE enum rc lease_restore(struct state *s, struct err *err);
void apply_alarm(struct state *s, const struct pb_alarm_request *r, struct state_reply *reply);
void apply_downgrade(struct state *s, const struct pb_downgrade_info_set_request *r,
                     struct state_reply *reply);

MUST_USE enum rc alarms_restore(struct state *s, struct err *err);
void alarms_fini(struct state *s);
/* Decode, validate and apply a membership change. The proposer builds the response, because it
 * knows the names and client URLs. */
MUST_USE enum rc member_dispatch(struct state *s, const struct raft_request *r,
                                 struct state_reply *reply);
MUST_USE enum rc members_restore(struct state *s, struct err *err);
void members_fini(struct state *s);
MUST_USE enum rc downgrade_restore(struct state *s, struct err *err);
MUST_USE enum rc level_dispatch(struct state *s, const struct raft_request *r);
MUST_USE enum rc level_restore(struct state *s, struct err *err);

MUST_USE enum rc state_v2_dispatch(struct state *s, const struct raft_request *r,
                                   struct state_reply *reply);
bool state_v2_turn(struct state *s); /* the v2 store's part of state_turn */
/* Add the v2 store's changed rows to the pending changes. */
void state_v2_save(struct state *s);
MUST_USE enum rc state_v2_restore(struct state *s, struct err *err);

/* Record that an entry was applied, so that a batch is written within STATE_DELAY_MS. */
void flush_note(struct state *s);
/* Write and fully sync the applied changes as soon as possible, so that they survive a power
 * loss. */
void flush_hurry(struct state *s);
void flush_init(struct state *s);
void flush_fini(struct state *s);

#endif
