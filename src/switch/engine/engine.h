/* engine - runs a member on etcd's log, and then hands the member over to libraft.
 *
 * The engine applies etcd's committed entries to the member, and is the member's consensus until
 * the takeover (db/member/delegate.h). It does no I/O except through struct env and its callbacks,
 * so the simulator runs it unchanged. The order of calls is switch_new, member_open with
 * switch_delegate, switch_start, and at the end switch_free before member_free. */
#ifndef MOAT_SWITCH_ENGINE_ENGINE_H
#define MOAT_SWITCH_ENGINE_ENGINE_H

#include "db/member/member.h"
#include "db/state/members.h"
#include "switch/wal/wal.h"

#define SWITCH_HOLD_VARIABLE "MOAT_HOLD_TAKEOVER"
/* The key in TABLE_META of the reason for a suspension. Such a database is incomplete. */
#define SWITCH_META_SUSPENDED "switchSuspended"

struct switch_engine;

enum switch_program { SWITCH_UNREACHABLE, SWITCH_ETCD, SWITCH_MOAT };

/* The result of a probe, which sends moat's hello to a member's peer URLs. */
enum switch_probe {
    SWITCH_PROBE_FAILED,  /* no connection, or the URL leads to another server */
    SWITCH_PROBE_FOREIGN, /* a program other than moat has accepted the connection */
    SWITCH_PROBE_CLOSED,  /* the URL leads to the member, which has closed without an answer */
    SWITCH_PROBE_ANSWERED
};

struct switch_options {
    struct env *env;
    struct etcd_wal *wal; /* not yet open for writing; close it after switch_free */
    size_t segment_bytes; /* see etcd_wal_writer */
    bool holds;           /* the operator holds the takeover */
    bool locked;          /* lock_out has succeeded in an earlier run */
    void *arg;
    /* Send a Raft message, or a takeover message for switch_receive_takeover. Both may be lost. */
    void (*send)(void *arg, const struct raftpb_message *m);
    void (*send_takeover)(void *arg, uint64_t to, struct slice message);
    /* Probe a member, which may be this one, and cancel an earlier probe of it. Call switch_probed
     * later, outside this call. */
    void (*probe)(void *arg, const struct pb_member *to);
    /* Send a lease request to the leader. The answer goes to member_leader_answer. */
    void (*ask_leader)(void *arg, uint64_t leader, enum leader_rpc_kind kind, int64_t lease,
                       uint64_t number);
    /* Durably prevent etcd from starting on this data directory. The database is synced and idle.
     */
    enum rc (*lock_out)(void *arg, struct err *err);
    /* Store the leader's snapshot. Later, outside this call, open the engine and member again. */
    void (*on_snapshot)(void *arg, const struct raftpb_snapshot *snapshot);
};

enum switch_phase {
    SWITCH_ETCD_PROTOCOL, /* the member uses etcd's protocol and WAL */
    SWITCH_TAKEN_OVER,    /* libraft runs; other members may still need etcd's entries */
    SWITCH_FINISHED       /* all members have taken over: free the engine, and clean up */
};

struct switch_engine *switch_new(const struct switch_options *opt);
void switch_free(struct switch_engine *e);
/* Return the value for member_options.delegate. */
struct member_delegate *switch_delegate(struct switch_engine *e);
MUST_USE enum rc switch_start(struct switch_engine *e, struct member *m, struct err *err);
/* Call this before each member_turn. */
void switch_turn(struct switch_engine *e);
enum switch_phase switch_phase(const struct switch_engine *e);

/* Report which program a peer runs, whenever its connections are opened or lost. */
void switch_connected(struct switch_engine *e, uint64_t id, enum switch_program program);
/* `why` is the reason for a failure, or "". */
void switch_probed(struct switch_engine *e, uint64_t id, enum switch_probe result, const char *why);
void switch_receive(struct switch_engine *e, const struct raftpb_message *m);
MUST_USE enum rc switch_receive_takeover(struct switch_engine *e, uint64_t from,
                                         struct slice message);
/* Stop serving clients until etcd has run on this member again. The engine adds the fix to `why`.
 */
void switch_suspend(struct switch_engine *e, const char *why);

/* ---- Status ---- */

struct switch_status {
    struct switch_member {
        uint64_t id;
        enum switch_program program;
        /* The fields below are valid if the member runs moat. */
        bool holds;
        bool suspended;
        bool locked; /* etcd cannot be put back on it */
    } members[MEMBERS_MAX];
    size_t member_n;
    const char *suspension;     /* why this member is suspended and what to do, or "" */
    char blocker[ERR_TEXT_MAX]; /* what the takeover waits for, or "" if it is in progress */
};

/* Describe the switch. Returns false if the member has taken over, or has never been etcd. */
bool switch_status(const struct member *m, struct switch_status *out);

#endif
