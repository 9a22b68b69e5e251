/* inner - struct state, for the files of this folder only. */
#ifndef MOAT_DB_STATE_INNER_H
#define MOAT_DB_STATE_INNER_H

#include "core/base/wr.h"
#include "db/state/alarm.h"
#include "db/state/downgrade.h"
#include "db/state/lessor.h"
#include "db/state/level.h"
#include "db/state/members.h"
#include "db/state/pending.h"
#include "db/state/plan.h"
#include "db/state/state.h"
#include "wire/raft_request.h"

struct state {
    struct state_options opt;
    struct env *env;
    struct kv *kv;
    struct auth *auth;
    uint64_t applied; /* the last entry */
    uint64_t applied_term;
    int64_t quota;
    struct arena arena; /* for decoding one entry */
    struct pending pending;
    struct leases leases;
    struct lessor lessor;
    struct alarms alarms;
    struct members members;
    char downgrade[DOWNGRADE_VERSION_MAX];
    struct {
        unsigned current; /* 0: never raised */
        struct level_mark first;
        unsigned founding;
    } level;
    struct v2_store *v2;
    uint64_t v2_since; /* the entry that wrote it first, unless that was before the start */
    uint64_t v2_work;  /* v2_work when this turn began */
    bool v2_waits;     /* the entry at hand does, for the next turn */

    struct flush {
        struct timer timer; /* a batch is due, or must be repeated */
        struct job job;
        uint64_t ns;      /* duration of the job */
        bool out;         /* the job is in progress */
        bool retry;       /* it had no room: repeat the same batch */
        bool refill;      /* shrinking only until the reserve is whole again */
        bool tight;       /* storage gets no more space from the disk … */
        bool low;         /* … and has nearly used up its reserve */
        bool full;        /* on_storage was told that storage is full */
        bool dirty;       /* something was applied since the last batch began */
        bool broken;      /* storage failed for good */
        bool sync_wanted; /* make the next batch safe from power loss at once … */
        bool syncing;     /* … and so with the current one */
        enum rc rc;       /* the job's outcome */
        enum shrink {
            SHRINK_IDLE,
            SHRINK_WANTED, /* shrink once the compaction is swept, and the sweep is in storage */
            SHRINK_ON,     /* free some pages with each batch */
        } shrink;
        bool shrink_again;
        bool shrinking;      /* the job does … */
        bool shrink_more;    /* … and left some */
        uint64_t free_bytes; /* free pages that could not be given back last time */
        struct kv_flush batch;
        struct buf meta;     /* the values of the batch's meta operations */
        uint64_t applied_ns; /* wall clock, when the oldest of what is dirty was applied */
        uint64_t index;      /* applied index when the batch began */
        uint64_t kept;       /* … and the one of the batch before */
        uint64_t safe;       /* entries up to here are safe from power loss */
    } flush;
    struct previous previous;
    uint64_t used_bytes; /* of storage, as of the last batch: for the quota */
    uint64_t room_bytes; /* what storage could take then */
};

/* A message as a field of the one around it. */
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

/* Apply a decoded write, and put its outcome into reply. */
void apply_put(struct state *s, const struct pb_put_request *r, struct state_reply *reply);
void apply_delete(struct state *s, const struct pb_delete_range_request *r,
                  struct state_reply *reply);
void apply_txn(struct state *s, const struct pb_txn_request *r, struct state_reply *reply);
void apply_compaction(struct state *s, const struct pb_compaction_request *r,
                      struct state_reply *reply);

/* An entry that concerns leases: decode and apply. */
MUST_USE enum rc lease_dispatch(struct state *s, const struct raft_request *r,
                                struct state_reply *reply);
void lease_init(struct state *s);
void lease_fini(struct state *s);
/* Load the leases. Call it before the keys are loaded, which are bound to them. */
MUST_USE enum rc lease_restore(struct state *s, struct err *err);
void apply_alarm(struct state *s, const struct pb_alarm_request *r, struct state_reply *reply);
void apply_downgrade(struct state *s, const struct pb_downgrade_info_set_request *r,
                     struct state_reply *reply);

MUST_USE enum rc alarms_restore(struct state *s, struct err *err);
void alarms_fini(struct state *s);
/* An entry that changes the members: decode, judge and apply. The proposer makes the answer, as it
 * knows names and client URLs. */
MUST_USE enum rc member_dispatch(struct state *s, const struct raft_request *r,
                                 struct state_reply *reply);
MUST_USE enum rc members_restore(struct state *s, struct err *err);
void members_fini(struct state *s);
MUST_USE enum rc downgrade_restore(struct state *s, struct err *err);
MUST_USE enum rc level_dispatch(struct state *s, const struct raft_request *r);
MUST_USE enum rc level_restore(struct state *s, struct err *err);

MUST_USE enum rc state_v2_dispatch(struct state *s, const struct raft_request *r,
                                   struct state_reply *reply);
bool state_v2_turn(struct state *s); /* as state_turn */
/* Add its changed rows to what is pending. */
void state_v2_save(struct state *s);
MUST_USE enum rc state_v2_restore(struct state *s, struct err *err);

/* Something was applied: a batch is due within STATE_FLUSH_MS. */
void flush_note(struct state *s);
/* Make it safe from a power loss as soon as storage can. */
void flush_hurry(struct state *s);
void flush_init(struct state *s);
void flush_fini(struct state *s);

#endif
