/* inner - struct member and the functions that the files of db/member share. Private to this
 * folder. */
#ifndef MOAT_DB_MEMBER_INNER_H
#define MOAT_DB_MEMBER_INNER_H

#include "core/base/err.h"
#include "db/member/compactor.h"
#include "db/member/delegate.h"
#include "db/member/lease_handover.h"
#include "db/member/level.h"
#include "db/member/member.h"
#include "db/member/monitor_inner.h"
#include "db/member/serving.h"
#include "db/member/unmarked.h"
#include "db/state/members.h"
#include "wire/raft_request.h"

#define MEMBER_OVERDUE_POLL_MS 500u
/* How often the leader checks the wall clock while v2 nodes are waiting to expire. It polls because
 * the wall clock may jump. */
#define EXPIRY_POLL_NS (500ull * NS_PER_MS)

/* Prevents log trimming for a member that receives a snapshot and needs the entries after it
 * (member_keep_log). */
struct log_hold {
    uint64_t member;
    uint64_t match; /* the last index that the member confirmed during the transfer */
    uint64_t lag;   /* entries that the member lacked when this period began */
    uint64_t period_ns;
    uint64_t until_ns;
};

struct member {
    struct member_options opt;
    struct member_identity id;
    struct env *env;
    char *address;
    char *logged_address; /* peer URLs from a WAL entry that was unapplied at startup, or NULL */
    struct consensus_bootstrap beginning; /* first log entries for restored data */
    struct unmarked unmarked;
    struct arena arena;
    struct storage *storage;
    struct state *state;
    struct consensus *consensus;
    struct member_delegate *delegate; /* runs the member on etcd's log (delegate.h); usually NULL */
    struct wal *wal;                  /* NULL while there is a delegate */
    struct compactor *compactor;
    struct corrupt_check *corrupt_check;
    struct scrub *scrub;
    struct conflict *conflict;
    struct monitor monitor;
    struct list observers;

    struct waiting waiting; /* proposals that wait until the log has room */
    struct list proposed;   /* proposals in the log, sorted by deadline */
    struct list late;       /* timed-out proposals that may still be applied */
    /* Applied proposals whose reply waits for a database write: physical compactions and the first
     * v2 write. */
    struct list sweeping;
    struct list reads; /* pending reads, oldest first */
    struct timer overdue;
    struct map forwarded; /* proposals forwarded to the leader, by request ID */
    size_t forwarded_bytes;
    uint64_t resolved_term;
    struct list remote; /* unfinished proposals from other members, oldest first */
    struct {
        struct leader_rpc ask;
        struct buf proposals; /* proposals that a broken connection may have lost */
        uint64_t index;       /* the applied index that the leader reported; 0 before its answer */
    } lost_check;
    struct list leader_rpcs; /* pending struct leader_rpc, oldest first */
    struct list *next_rpc;   /* the next list item that leader_rpc_step visits */
    uint64_t deletes;        /* number of keys that proposals in the log will delete */
    size_t new_bytes;        /* bytes that proposals in the log may add to the database */
    uint64_t next_id;        /* the next request ID */
    uint64_t next_alarm_ns;
    /* Time spent so far on an entry whose application takes several event loop iterations. */
    uint64_t applying_ns;

    /* The leader last reported to observers; UINT64_MAX before the first report. */
    uint64_t leader;
    uint64_t last_leader; /* the last known leader; not reset while there is none */
    bool expires_leases;  /* this member's clock decides when leases expire */
    /* a read that orders pending renewals before lease expiry (lessor_ops.confirm) */
    struct member_read before_expiry;
    struct lease_handover lease_handover;
    /* Publishes this member's name and client URLs. */
    struct member_proposal publication;
    bool publishing;
    uint64_t publish_ns;   /* earliest time of the next attempt to publish */
    uint64_t members_seen; /* members.changes at the last consensus_set_members */
    bool left;             /* this member was removed, and on_removed was called */
    struct {
        struct member_proposal proposal;
        bool out;
        struct timer poll;
        uint64_t again_ns; /* earliest retry after a failed proposal */
    } expiry;              /* expiry of v2 nodes */
    struct {
        struct read_waiter read; /* the first linearizable read after startup */
        bool confirmed;          /* the first read has succeeded */
        bool all;                /* MEMBER_SERVES_ALL was reached */
        uint64_t leaderless_ns;  /* when a leader was last known, or the start time */
        /* Time at which a new cluster's member stops waiting for the automatic feature level raise;
         * 0 if the member was not the only voter at startup. */
        uint64_t founding_until_ns;
        bool restricted; /* member_restrict has limited the service to `most` */
        enum member_service most;
        const char *reason;
    } serving;
    /* the proposal of initial_auth_step; ops is NULL while idle */
    struct member_proposal auth_proposal;
    bool auth_warned;
    struct {
        struct level_peer {
            uint64_t id;
            struct member_support support;
        } peers[MEMBERS_MAX + 1];
        size_t peer_n;
        /* the highest feature level that any entry in the log raises the cluster to */
        unsigned logged;
        struct member_proposal proposal; /* proposes the feature level raise of a new cluster */
        bool proposing;
        uint64_t retry_ns;
    } level;
    struct {
        struct member_proposal proposal;
        bool proposing;
    } tokens;            /* renewal of simple tokens */
    uint64_t safe_index; /* entries up to here are durable in the database */
    struct {
        struct err open_failure; /* describes the damage that made member_open fail */
        bool applying;           /* state_apply is running */
        bool halted;             /* damage was found, and no more entries are applied */
        uint64_t leader;         /* the member that last sent entries during the repair */
        uint64_t leader_due_ns;  /* when to stop waiting for the leader; 0 until a peer is usable */
        uint64_t asked;          /* the member that was last asked for its database */
    } repair;
    uint64_t trimmed;
    struct log_hold holds[MEMBERS_MAX];
    size_t hold_n;
    bool segment_unsynced; /* a commit was requested for a new WAL segment, but no sync yet */
    uint64_t stored_ns;    /* when the database last finished a batch or was idle */
    bool log_full, storage_full;
    bool filled; /* the disk became full since the last event loop iteration */
    /* Durable entries are not yet reported to consensus, because the database is congested. */
    bool holds_back;
    enum rc fatal;
    char stopped[ERR_TEXT_MAX];
};

/* Return the deadline for a request that starts waiting now, and start the timeout timer. */
static inline uint64_t member_due(struct member *m)
{
    if (!timer_active(&m->overdue))
        env_after(m->env, &m->overdue, (uint64_t)MEMBER_OVERDUE_POLL_MS * NS_PER_MS);
    return env_now_ns(m->env) + (uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS;
}

static inline uint64_t member_election_ns(const struct member *m)
{
    return (uint64_t)(m->opt.election_ms ? m->opt.election_ms : CONSENSUS_ELECTION_MS) * NS_PER_MS;
}

static inline bool member_is_suspended(const struct member *m)
{
    return m->delegate && *m->delegate->suspension;
}

static inline bool member_speaks_protocol_4(const struct member *m, uint64_t peer)
{
    return !m->delegate && member_support(m, peer).protocol >= MEMBER_PROTOCOL_LEASES;
}

/* ---- member.c ---- */
/* Open the WAL that continues the database, and start libraft. See consensus_snapshot.term_min. */
MUST_USE enum rc member_open_log(struct member *m, const struct state_restored *restored,
                                 uint64_t term_min, struct err *err);

/* ---- delegate.c ---- */
/* Run the member on etcd's log through member_options.delegate. Returns false if libraft must be
 * started instead. */
bool delegate_begin(struct member *m, const struct state_restored *restored);

/* ---- propose.c ---- */
/* Apply an entry (consensus_options.on_apply). Returns false if the entry needs another event loop
 * iteration. */
bool propose_applied(struct member *m, const struct wal_entry *e, struct member_proposal *p);
void propose_dropped(struct member *m, struct member_proposal *p, struct buf *body, uint64_t term);
/* Queue a proposal again for the next leader. The caller must be sure that the earlier attempt can
 * never be committed. */
void propose_again(struct member *m, struct member_proposal *p);
/* Complete a forwarded proposal that the leader has rejected. */
void propose_refused(struct member *m, struct member_proposal *p, enum etcd_error e,
                     enum member_why why);
/* Propose an entry that another member has forwarded. If it is rejected, done is called
 * immediately. */
void propose_entry(struct member *m, struct member_proposal *p);
/* Reply to the compaction requests whose compacted revisions have now been deleted from the
 * database. */
void propose_swept(struct member *m);
void propose_waiting(struct member *m);
void propose_time_out(struct member *m, uint64_t now);
void propose_refuse_all(struct member *m);

/* ---- background.c: entries that no client requested ---- */
void background_follow_role(struct member *m); /* start or stop lease expiry after a role change */
void background_raise_no_space(struct member *m);
/* Propose a request without reporting its outcome to anyone. */
void background_propose(struct member *m, uint32_t field, const struct wire_message *type,
                        const void *request);
void background_compactor(struct member *m);
/* Propose the removal of all other members, if there are any, and log each removal. */
void background_forget_others(struct member *m);
void background_renew_tokens(struct member *m); /* call in each event loop iteration */

/* ---- forward.c: forwarding proposals to the leader ---- */
void forward_send(struct member *m, struct member_proposal *p);
void forward_forget(struct member *m, struct member_proposal *p);
/* Keep tracking a proposal that was overwritten in this member's log. It was logged in `term`, and
 * other members may still commit it. */
void forward_keep(struct member *m, struct member_proposal *p, uint64_t term);
/* Report that an entry of `term` was applied. Proposals of earlier terms can no longer be
 * committed, so they are resolved. */
void forward_resolve_term(struct member *m, uint64_t term);
/* Propose all forwarded proposals again, because none of them can be committed any more. */
void forward_resend_all(struct member *m);
/* After a reconnect, ask the leader whether proposals were lost with the old connection. */
void forward_check_lost(struct member *m);
/* Propose again the proposals that are known to be lost. Call this after each applied entry. */
void forward_resend_lost(struct member *m);
/* Return true if a proposal forwarded by another member is still unfinished, and arrived before the
 * leader_rpc that has this number. */
bool forward_pending_before(const struct member *m, uint64_t number);
/* Return this member's forwarded proposal that the entry contains, or NULL. */
struct member_proposal *forward_find(struct member *m, const struct wal_entry *e);
MUST_USE enum rc forward_receive(struct member *m, uint64_t from, unsigned kind, struct slice body,
                                 struct err *err);

/* ---- leader_rpc.c ---- */
/* A reserved member ID for a MEMBER_PROGRESS request. With this ID, a follower asks the leader to
 * finish (apply or drop) all forwarded proposals that have already arrived, and then to report its
 * applied index. moat 0.2 responds with RC_NOT_FOUND. */
#define MEMBER_FORWARDS_DONE 0
void leader_rpc_step(struct member *m); /* send the requests that are not yet sent */
/* Resend the requests to member `asked`, whose responses may have been lost. */
void leader_rpc_repeat(struct member *m, uint64_t asked);
void leader_rpc_time_out(struct member *m, uint64_t now);
void leader_rpc_refuse_all(struct member *m);
MUST_USE enum rc leader_rpc_receive(struct member *m, uint64_t from, unsigned kind,
                                    struct slice body);

/* The kinds of non-Raft messages between members (docs/internals/formats/peer.md). */
enum member_message {
    MEMBER_MESSAGE_FORWARD = 64, /* a proposal for the leader */
    MEMBER_MESSAGE_REFUSED,      /* the leader rejected a forwarded proposal */
    MEMBER_MESSAGE_ASK,          /* a request to the leader (struct leader_rpc) */
    MEMBER_MESSAGE_ANSWER,
    MEMBER_MESSAGE_HASH, /* a request for a hash (corrupt_check.h) */
    MEMBER_MESSAGE_HASHED,
    MEMBER_MESSAGE_LINEAGE,   /* a history report (lineage.h) */
    MEMBER_MESSAGE_CONDITION, /* a disk and link report (condition.h) */
    /* The following kinds require peer protocol MEMBER_PROTOCOL_LEASES. */
    /* a lease renewal (lease_messages.h), answered by MEMBER_MESSAGE_ANSWER */
    MEMBER_MESSAGE_RENEW,
    MEMBER_MESSAGE_ASK_LEASE_TIMES, /* asks the former leader for lease times (lease_handover.h) */
    MEMBER_MESSAGE_LEASE_TIMES,
    MEMBER_MESSAGE_LOAD_TEST /* a step of a link's load test (load_test.h) */
};

/* ---- level.c ---- */

/* If the entry raises the cluster feature level, remember the new level. Call this before any entry
 * is added to the log. */
void level_note_entry(struct member *m, struct slice entry);
/* Return true if the current feature level allows the proposal. */
bool level_allows(const struct member *m, const struct member_proposal *p);
/* On the leader of a new cluster, propose the automatic feature level raise. */
void level_step(struct member *m);
/* Return true if a new cluster is due to raise its feature level automatically, and the first
 * proposal to do so has not finished. */
bool level_awaits_first_raise(const struct member *m);

/* ---- read.c ---- */
void read_time_out(struct member *m, uint64_t now);
void read_refuse_all(struct member *m);

/* publish.c: publish this member's name and client URLs if the member list has different ones. */
void publish_step(struct member *m);
bool publish_is_known(const struct member *m, const struct pb_member *noted);

/* ---- repair.c ---- */
/* If the database is known to be damaged, stop applying entries and return true. */
bool repair_halt_if_damaged(struct member *m);
void repair_note_message(struct member *m, uint64_t from, unsigned kind);

/* ---- serving.c ---- */
void serving_begin(struct member *m);
/* Return the kind of entry that --initial-auth needs next, or 0. */
uint32_t initial_auth_next(const struct member *m);
bool initial_auth_step(struct member *m); /* returns true if it proposed an entry */
/* Update which requests the member serves. Returns true if member_turn must be called again
 * soon. */
bool serving_step(struct member *m);

/* trim.c: call trim_log after each commit, with the last entry that is durable in the database. */
void trim_log(struct member *m, uint64_t safe_index);
void trim_turn(struct member *m);
/* Return the index up to which the first trim_log call will trim the log. Startup can skip these
 * entries, which can amount to gigabytes. */
uint64_t trim_first_index(const struct member *m, uint64_t stored);

/* ---- own_address.c ---- */
void own_address_set(struct member *m, char *address); /* takes ownership of `address` */
/* Set this member's peer URLs from the member list. Returns false if this member is not in the
 * list. */
bool own_address_take_listed(struct member *m);
/* Look for this member's peer URLs in a WAL entry. Call this for each entry that is read at
 * startup. An added member whose database is new or was rebuilt has its URLs only in the WAL. */
void own_address_load(struct member *m, const struct wal_entry *e);
void own_address_resolve(struct member *m); /* call after the database and WAL are loaded */

/* v2.c: on the leader, propose the removal of expired v2 nodes. */
void expiry_step(struct member *m);

/* ---- voters.c ---- */
void voters_follow(struct member *m);
/* Return true if the command may remove a member. */
bool voters_removed_by(struct slice command);
/* Call on_removed, once, if this member was removed. */
void voters_leave(struct member *m);

#endif
