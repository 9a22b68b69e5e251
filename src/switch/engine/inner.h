/* inner - struct switch_engine. Private to this folder. */
#ifndef MOAT_SWITCH_ENGINE_INNER_H
#define MOAT_SWITCH_ENGINE_INNER_H

#include "db/member/delegate.h"
#include "db/mvcc/hash.h"
#include "db/state/level.h"
#include "switch/engine/engine.h"
#include "switch/engine/report.h"
#include "switch/raft/interim.h"

struct switch_peer {
    uint64_t id;
    enum switch_program program;
    struct takeover_report report;
    uint64_t report_expires_ns;
    uint64_t
        unheard_ns; /* from this time on, its connection does not explain the lack of reports */
    struct switch_link {
        uint64_t urls;   /* a hash of the peer URLs that the other fields describe, or 0 */
        uint64_t due_ns; /* of the next probe; UINT64_MAX during one */
        enum takeover_link state;
        bool has_failed; /* the last probe */
        char why[128];
    } link;
    bool taken_over; /* it has connected in moat's protocol */
};

struct switch_engine {
    struct switch_options opt;
    struct env *env;
    uint64_t self;
    struct member_delegate delegate;
    struct member *member;
    struct state *state;
    struct consensus *consensus;
    struct interim *raft; /* NULL once the takeover entry is known to be committed */
    enum switch_phase phase;
    bool halted;       /* the engine has failed, or a snapshot has replaced its log */
    struct timer wake; /* causes another event loop iteration */
    struct timer tick;
    uint64_t turn_ns; /* the time of the last switch_turn, so that no report expires during one */
    struct err suspension;

    /* The entry that is being applied. Its index is 0 if there is none. */
    struct wal_entry entry;
    bool entry_is_marker;
    bool awaits_release;       /* the next entry's outcome depends on etcd's unknown release */
    uint64_t release_until_ns; /* until then, a peer may still report the release */
    struct arena arena;
    uint64_t members_seen; /* members.changes at the last interim_applied */

    struct switch_peer peers[MEMBERS_MAX + 1];
    struct takeover_report own;
    bool report_due;
    struct kv_hash hash;
    uint64_t tables_digest; /* entries_digest at own.marker */
    uint64_t unordered_tables_digest;
    struct {
        uint64_t term;
        uint64_t marker;
        uint64_t compared_at; /* the last index when all digests were found equal, or 0 */
        uint64_t retry_ns;
        bool sorts_roles;    /* the digests are equal only without the order of permissions */
    } attempt;               /* of this member as the leader */
    struct err lock_failure; /* why this member could not lock etcd out */
    uint64_t lock_retry_ns;
    uint64_t learned; /* without `raft`: the WAL is known to be committed up to here */
    struct err logged_blocker;
};

static inline void switch_wake(struct switch_engine *e)
{
    if (!timer_active(&e->wake))
        env_after(e->env, &e->wake, 0);
}

/* Stop the member. */
static inline void switch_fail(struct switch_engine *e, enum rc rc, const char *sentence)
{
    e->halted = true;
    member_report_log(e->member, rc == RC_NO_SPACE ? RC_IO : rc, sentence);
}

static inline uint64_t switch_committed(const struct switch_engine *e)
{
    return e->raft ? interim_status(e->raft).commit : e->learned;
}

/* apply.c */
bool switch_is_takeover_entry(const struct raftpb_entry *entry);
bool switch_can_apply(const struct switch_engine *e);
/* Apply a limited number of the committed entries. */
void switch_apply(struct switch_engine *e);

/* peers.c */
/* Return the peer, or one that is unreachable and has sent no report. */
const struct switch_peer *switch_peer(const struct switch_engine *e, uint64_t id);
struct switch_peer *switch_add_peer(struct switch_engine *e, uint64_t id);
/* Return this member's report or a peer's recent one, or NULL. */
const struct takeover_report *switch_report_of(const struct switch_engine *e, uint64_t id);
void switch_send_reports(struct switch_engine *e);
bool switch_all_have_taken_over(struct switch_engine *e);

/* links.c */
/* Start the probes that are due, and update the link in this member's report. */
void switch_check_links(struct switch_engine *e);

/* status.c */
/* Return true if the takeover must not proceed, and give the reason unless `why` is NULL. */
bool switch_is_blocked(const struct switch_engine *e, struct err *why);
void switch_log_blocker(struct switch_engine *e);

/* takeover.c */
/* Begin to compute the digest of the state, which has just applied a marker. */
void takeover_begin_digest(struct switch_engine *e);
void takeover_cancel_digest(struct switch_engine *e);
void takeover_step(struct switch_engine *e);

/* ending.c */
/* The takeover entry is committed at this position: leave etcd's protocol. */
void ending_learn(struct switch_engine *e, uint64_t index, uint64_t term);
void ending_send_entries(struct switch_engine *e, uint64_t to, uint64_t first);
MUST_USE enum rc ending_receive_entries(struct switch_engine *e, struct slice body);
/* Start libraft. The takeover entry must be the last applied one. */
MUST_USE enum rc ending_take_over(struct switch_engine *e, struct err *err);

#endif
