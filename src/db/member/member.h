/* member - one cluster member: connects the state machine, the WAL, consensus and the database.
 *
 * The server, the simulator and the API tests all run this module, each with its own env. A
 * proposal waits for capacity, enters the log, and is committed and applied; the proposer is then
 * notified once. A reader is notified when it may read. The member handles the quota, timeouts, a
 * full disk, log trimming, Raft membership, lease expiry and automatic compaction. It knows nothing
 * about client connections or the wording of responses. */
#ifndef MOAT_DB_MEMBER_MEMBER_H
#define MOAT_DB_MEMBER_MEMBER_H

#include "core/base/map.h"
#include "db/member/condition.h"
#include "db/member/waiting.h"
#include "db/raft/consensus.h"
#include "db/state/auth.h"
#include "db/state/etcd_version.h"
#include "db/state/lessor.h"
#include "db/state/state.h"

/* Request timeout, as in etcd: 5 s plus two election timeouts. */
#define MEMBER_WAIT_MS_MAX 7000u

/* While a large message arrives, each piece of this size counts as contact with the sender. A
 * leader that delivers less than this in an election timeout is replaced. */
#define MEMBER_CONTACT_BYTES (16u << 10)

/* The peer protocol version that adds leader-authorized lease renewals, the handover of lease
 * times, and load tests. */
#define MEMBER_PROTOCOL_LEASES 4u

struct changes_observer;
struct member;
struct member_delegate;
struct member_observer;

/* The log is also trimmed when it exceeds this size. trim.c has the exceptions for followers. */
#define MEMBER_LOG_BYTES (32u << 20)
/* If trim_step is N times this value, the log's byte limit is also multiplied by N. */
#define MEMBER_LOG_STEP 10000u

struct member_identity {
    uint64_t cluster;
    uint64_t member;
    const char *address; /* peer URLs (db/member/address.h) */
};

struct member_options {
    struct env *env;
    const char *address; /* peer URLs, used unless the stored data has others */
    const char *log_dir;
    size_t segment_bytes; /* largest WAL segment; 0 means WAL_SEGMENT_BYTES */
    /* Trim the log each time the database has advanced by this many entries. */
    uint64_t trim_step;
    uint64_t trailing;      /* number of entries that trimming keeps */
    bool keeps_trailing;    /* in a cluster, keep `trailing` entries even beyond the byte limit */
    uint64_t log_bytes;     /* the log's byte limit; 0 means MEMBER_LOG_BYTES */
    size_t entry_bytes_max; /* --max-request-bytes */
    const struct waiting_limits *waiting; /* NULL means waiting_defaults */
    int64_t quota_bytes;                  /* 0 or less means no quota */
    bool verify;                          /* verify every stored value at startup */
    struct etcd_flags etcd_flags;
    uint64_t token_ttl_ns; /* see state_options */
    size_t keys_at_once;   /* see state_options; 0 means STATE_KEYS_AT_ONCE */
    uint32_t election_ms;  /* 0 means CONSENSUS_ELECTION_MS */
    uint32_t heartbeat_ms; /* 0 means CONSENSUS_HEARTBEAT_MS */
    bool alone;            /* remove all other members (--force-new-cluster) */
    bool in_helm_chart;    /* error messages name the chart's procedures (advice.h) */
    bool compact_by_revision;
    /* In revisions or nanoseconds; 0 disables automatic compaction. */
    int64_t compact_retention;
    uint64_t lease_checkpoint_ns; /* 0 means LESSOR_CHECKPOINT_S */
    uint64_t compare_ns;          /* interval of the corruption check; 0 disables it */
    /* Interval of the compaction hash check; 0 disables it. */
    uint64_t compare_compactions_ns;
    uint64_t scrub_ns;       /* interval of the scrub (scrub.h); 0 disables it */
    bool initial_auth;       /* --initial-auth */
    bool no_pre_vote;        /* --pre-vote=false */
    bool patient;            /* --initial-election-tick-advance=false */
    int32_t leader_priority; /* --leader-priority */
    /* The highest feature level that this member supports; 0 means LEVEL_NEWEST. */
    unsigned level_max;
    /* If this member bootstraps a new cluster, raise the cluster to the highest feature level that
     * all initial members support. */
    bool raises_new_cluster;
    struct checkpointer_options checkpoints; /* options for checkpoints of the key index */
    struct member_observer *observer;        /* sees all entries from startup on; may be NULL */
    struct changes_observer *changes;        /* see db/state/changes.h; may be NULL */
    struct member_delegate *delegate;        /* see delegate.h; may be NULL */

    const char *storage_name; /* the database's name in error messages */
    void *arg;
    /* Open the database and fill in the cluster and member IDs that it belongs to. The caller keeps
     * ownership of the database and closes it after member_free. */
    enum rc (*open_storage)(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err);
    /* Called before the WAL is opened, after the database was loaded up to entry `index` or failed
     * to load with rc. The callback may abort the startup or explain the failure. May be NULL. */
    enum rc (*loaded)(void *arg, enum rc rc, uint64_t index, struct err *err);
    /* Called when there is output for member `to` (see member_emit). May be NULL if no peer is ever
     * connected. */
    void (*wake)(void *arg, uint64_t to);
    /* Send a short message on the connection that member `to` has opened, where no entries are
     * queued before it. Return false if that is not possible now. May be NULL. */
    bool (*send_back)(void *arg, uint64_t to, struct slice message);
    /* Close this member's connection to member `to`, if it is open, and dial again. Required after
     * clone_begin. */
    void (*reconnect)(void *arg, uint64_t to);
    /* Return true if no link to this peer is expected (condition_link). May be NULL. */
    bool (*between_sites)(void *arg, uint64_t peer);
    /* Called when this member has applied its own removal from the cluster and its vote is no
     * longer needed (member_has_left). May be NULL. */
    void (*on_removed)(void *arg);
    /* Called when this member needs a snapshot because the leader has trimmed the entries that it
     * lacks. The leader's snapshot reaches at least to index. The call is repeated until this
     * member has caught up. May be NULL. */
    void (*on_snapshot)(void *arg, uint64_t leader, uint64_t index);
    /* The name and client URLs that this member publishes. The strings must outlive the member. */
    const char *name;
    const char *const *client_urls;
    size_t client_url_count;
    /* The initial log contents of a new cluster (see consensus_options). NULL creates a
     * single-member cluster. */
    const struct consensus_bootstrap *beginning;
    bool joins; /* see consensus_options */
    /* Open only the WAL, to repair the database (repair.h). open_storage must supply an empty
     * placeholder and the IDs of the WAL. */
    bool repairs;
    /* The database comes from a repair, and may be much older than the damaged one. The member
     * serves no local reads until it has caught up. */
    bool repaired;
    /* Called once when the database is found damaged (repair.h). If `midway` is true, an entry was
     * applied only in part, so no further response may reach a client. May be NULL. */
    void (*on_damage)(void *arg, bool midway);
    /* Called when the member can no longer write safely. All acknowledged writes are on disk. */
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
};

/* Open the database and the WAL, and apply every entry that is known to be committed. On failure,
 * err says what to do, and the member can only be freed. */
MUST_USE enum rc member_open(const struct member_options *opt, struct member **out,
                             struct err *err);
/* Write out the pending proposals. Call this at the end of each event loop iteration. Returns true
 * if it should be called again soon. */
bool member_turn(struct member *m);
/* Fail every pending write, read and leader RPC, so that their callers can be freed before the
 * member. */
void member_refuse_all(struct member *m);
/* Shut down cleanly: finish the writes in flight, so that the next start replays no entries, and
 * fail the waiting requests. */
void member_stop(struct member *m);
/* Free the member; accepts NULL. Without a preceding member_stop this behaves like a crash: writes
 * in flight are not finished, and waiting requests fail. */
void member_free(struct member *m);

/* ---- Propose ---- */

/* A write request. */
struct member_request {
    uint32_t field;    /* a RAFT_REQUEST_* value */
    struct slice body; /* the encoded request message; borrowed for the call */
    /* The requesting user. NULL means that there is no user and no permission is needed. */
    const struct auth_who *who;
    /* If `who` is NULL: the user whom the caller has authorized, for the audit log. */
    struct slice author;
    bool authorized; /* another member has already checked the permission */
    /* bytes that the write adds (db/state/check.h); a write that adds 0 is accepted on a full
     * disk */
    size_t new_bytes;
    /* Estimated number of deleted keys. A delete also needs space and is rejected if there is too
     * little. */
    uint64_t deletes;
    /* Identifies the sender, usually a client connection. Waiting requests with the same origin
     * share one place in the fair queue. */
    uint64_t origin;
};

/* A pending write. The proposer embeds this struct, sets ops, and keeps the memory valid until done
 * has been called. */
struct member_proposal {
    const struct member_proposal_ops *ops;
    /* The fields below are private to db/member. */
    struct waiter waiter;
    struct list link;
    struct map_node by_id; /* in member.forwarded */
    uint64_t id;           /* the request ID */
    uint64_t origin;
    uint64_t due_ns;
    size_t new_bytes;
    uint64_t deletes;
    struct member *member;
    uint32_t field; /* a RAFT_REQUEST_* value */
    bool remote;    /* another member forwarded the proposal to this one */
    bool forwarded; /* the proposal may be in another member's log */
    /* Only this member may add the proposal to the log, as the leader. The proposal is never
     * forwarded. */
    bool stays;
    /* If `stays` is set, the only Raft term in which the proposal may enter the log. If `forwarded`
     * is set, the term in which the proposal may have entered another member's log. */
    uint64_t term;
    bool late;                /* the proposal has timed out */
    struct state_reply reply; /* held while the reply waits for the database */
};

/* The reason for rejecting a proposal, in addition to its etcd error. The values are sent to peers,
 * so add new ones at the end. */
enum member_why {
    MEMBER_WHY_ERROR,
    MEMBER_WHY_TOO_LARGE, /* exceeds --max-request-bytes */
    MEMBER_WHY_STOPPED,   /* the member can no longer write; see member_stopped */
    MEMBER_WHY_DISK_FULL,
    MEMBER_WHY_DELETES, /* the request's deletes would use the disk space that a compaction needs */
    MEMBER_WHY_QUOTA,
    MEMBER_WHY_SLOW_DISK, /* the disk does not keep up with the writes */
    MEMBER_WHY_MANY_KEYS, /* a request that deletes very many keys is still running */
    MEMBER_WHY_VOTERS,    /* too few voters respond */
    /* The request exceeds one of its user's limits (db/state/account.h). */
    MEMBER_WHY_USER_BYTES,
    MEMBER_WHY_USER_KEYS,
    MEMBER_WHY_USER_LEASES,
    MEMBER_WHY_RESERVE, /* the rest of the quota is kept for other users */
    MEMBER_WHY_SWITCH   /* the request must not enter etcd's log; never sent to a peer */
};

struct member_proposal_ops {
    /* Called once with the outcome, as the last callback, possibly from within member_propose. The
     * callee owns the reply's body. */
    void (*done)(struct member_proposal *p, struct state_reply *reply, enum member_why why);
    /* Called when MEMBER_WAIT_MS_MAX has passed. The proposal is in the log and may still take
     * effect. May be NULL. */
    void (*late)(struct member_proposal *p, enum member_why why);
    /* Called just before the entry is applied, to set the reply's size limit (`room`) and its
     * fields skip_body and body. If applying takes several event loop iterations, the callback is
     * called in each. May be NULL. */
    void (*begin)(struct member_proposal *p, struct state_reply *reply);
    /* Return true if no client waits for the proposal any more. Such a proposal is not added to the
     * log. May be NULL. */
    bool (*gone)(struct member_proposal *p);
};

/* Propose a write. Returns true if done will be called later, and false if done has already been
 * called. */
bool member_propose(struct member *m, struct member_proposal *p, const struct member_request *r);

/* Propose the leader's own request, which enters the log in this term or not at all. If the request
 * would have to wait, return false without calling done. */
MUST_USE bool member_propose_now(struct member *m, struct member_proposal *p, uint32_t field,
                                 struct slice body);

/* ---- Read ---- */

/* A pending linearizable read. The caller embeds this struct and sets done. */
struct member_read {
    /* Called with RC_OK when every write acknowledged before member_read has been applied, with
     * RC_TIMEOUT if too few voters respond, or with RC_CLOSED if the member stops. */
    void (*done)(struct member_read *r, enum rc rc);
    /* The fields below are private to db/member. */
    struct read_waiter waiter;
    struct list link;
    struct member *member;
    uint64_t due_ns;
};

/* Start a linearizable read. Unless the read is cancelled, done is called once, possibly from
 * within this call. */
void member_read(struct member *m, struct member_read *r);
/* Cancel a read. Does nothing if the read is not pending. */
void member_read_cancel(struct member_read *r);

/* ---- Requests to the leader ---- */

enum leader_rpc_kind {
    MEMBER_RENEW,     /* renew a lease; the result is its TTL */
    MEMBER_TIME_LEFT, /* get a lease's remaining time, in nanoseconds */
    MEMBER_PROGRESS,  /* Get how much of the leader's log a member has, in thousandths. */
    /* Get the highest feature level that a member supports, or 0 if the leader has no working link
     * to that member. A leader of an earlier release cannot answer; the result is RC_VERSION. */
    MEMBER_LINKED_LEVEL
};

/* A pending request to the leader. The caller embeds this struct and sets done. */
struct leader_rpc {
    /* Called with RC_OK and the result in value, or with an error: RC_NOT_FOUND if the lease or
     * member does not exist, RC_AGAIN if the log cannot accept an entry now, RC_TIMEOUT if no
     * leader responds, RC_CLOSED if the member stops. */
    void (*done)(struct leader_rpc *a, enum rc rc, int64_t value);
    /* The fields below are private to db/member. */
    struct list link;
    struct member *member;
    struct lessor_renewal renewal;
    const struct auth_caller *caller; /* NULL unless the leader must authorize the renewal */
    struct member_read confirmation;  /* a read that must finish before that authorization */
    enum leader_rpc_kind question;
    int64_t id; /* the lease ID or member ID */
    uint64_t number;
    uint64_t asked;   /* the member that the request was sent to; 0 if unsent */
    uint64_t copy_ns; /* when a renewal is also sent on the other connection, or 0 */
    uint64_t due_ns;
};

/* Send a request to the leader. Unless it is cancelled, done is called once, possibly from within
 * this call. */
void leader_rpc(struct member *m, enum leader_rpc_kind question, int64_t id, struct leader_rpc *a);
/* Like leader_rpc with MEMBER_RENEW, but the leader confirms its quorum and authorizes the caller,
 * so this member need not have caught up. The caller must stay valid until done is called.
 *
 * done can also get RC_PERMISSION, with an enum etcd_error in value. ETCD_NOT_CAPABLE means that
 * the leader runs an earlier release or etcd: read, authorize and use leader_rpc instead. */
void leader_rpc_renew(struct member *m, int64_t id, const struct auth_caller *caller,
                      struct leader_rpc *a);
void leader_rpc_cancel(struct leader_rpc *a); /* does nothing if the request is not pending */
/* Deliver the answer of member `from` to request `number`. RC_NOT_LEADER means that no answer will
 * come, so the request is sent again in the next event loop iteration. */
void member_leader_answer(struct member *m, uint64_t from, uint64_t number, enum rc rc,
                          int64_t value);

/* ---- Other members ---- */

/* Report that the outgoing stream to member `to` was opened (up) or lost. */
void member_connected(struct member *m, uint64_t to, bool up);
/* Report a new incoming stream from a member. */
void member_accepted(struct member *m, uint64_t from);
/* See consensus_unreachable. */
void member_unreachable(struct member *m, uint64_t id);
/* Return true if id is a connected member or this member. */
bool member_reaches(const struct member *m, uint64_t id);
/* See consensus_emit and consensus_has_output. */
void member_emit(struct member *m, uint64_t to, struct buf *out, size_t max);
bool member_has_output(const struct member *m, uint64_t to);
/* Handle a message from a member's stream (core/base/frames.h). Deliver each message once, in
 * order. A failure means that the two members cannot work together; err gives the reason. */
MUST_USE enum rc member_receive(struct member *m, uint64_t from, struct slice message,
                                struct err *err);
/* Report that `bytes` more bytes of a member's stream have been handled. `part` is the beginning of
 * the message that is still incomplete, and may be empty. */
void member_receiving(struct member *m, uint64_t from, size_t bytes, struct slice part);

/* Send a caller-defined message to a member. Its first byte must be a kind that this module does
 * not use, such as 0. The message is dropped if the member is not connected. */
void member_send(struct member *m, uint64_t to, struct slice message);
/* Keep the log entries that follow the snapshot that member `to` is receiving, unless the disk is
 * full. They are kept until that member has caught up, or its lag has not decreased for ns
 * nanoseconds. Call this again as long as the transfer makes progress. */
void member_keep_log(struct member *m, uint64_t to, uint64_t ns);
/* Return a number that changes whenever the member list or the Raft configuration changes. */
uint64_t member_peers_version(const struct member *m);
/* Return true if the member was removed, so that its connections must be rejected with that reason.
 * Returns false while the member is still in the Raft configuration, because changing the
 * configuration may need its vote. */
bool member_has_left(const struct member *m, uint64_t id);
/* A new leader postpones a transfer until it has fetched the leases' remaining times, but at most
 * for this many election timeouts. */
#define MEMBER_POSTPONED_TIMEOUTS 2u
/* Transfer leadership to member `to`, or to the best-placed voter if `to` is 0; see
 * consensus_transfer. The reason is MOVE_OPERATOR or MOVE_LEAVING. A member that is about to close
 * passes 0 and MOVE_LEAVING even as a follower, so that no leader chooses it. If `to` is the
 * current leader, it remains the leader and is recorded as the operator's choice. */
MUST_USE enum rc member_transfer(struct member *m, uint64_t to, enum move_reason reason);
bool member_transfer_is_postponed(const struct member *m);
/* Return true if this member holds no lease deadlines that the next leader still has to fetch. */
bool member_has_handed_over(const struct member *m);

/* ---- Observe ---- */

struct member_observer {
    /* Called after an entry is applied, with the reply for its proposer. p is NULL if this member
     * did not propose the entry. */
    void (*applied)(struct member_observer *o, struct state *s, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns);
    /* Called when the leader changes; leader is 0 if there is none. May be NULL. */
    void (*led)(struct member_observer *o, uint64_t leader);
    bool answers; /* build replies for `applied` even if no client waits for them */
    struct list link;
};

/* Add an observer. The observer's `led` callback is called immediately with the current leader. */
void member_observe(struct member *m, struct member_observer *o);

/* ---- Status ---- */

struct member_identity member_identity(const struct member *m);
struct state *member_state(struct member *m);
/* Return the member's consensus instance, for queries only. */
const struct consensus *member_consensus(const struct member *m);
/* Return true if there is disk space for entries that add data. */
bool member_has_room(const struct member *m);
/* Return true if the `verify` option is set and this member's data has not yet been compared with
 * the other members'. */
bool member_is_unproven(const struct member *m);
/* Return the last entry that is known to be durable in the database, or 0. */
uint64_t member_durable_index(const struct member *m);
/* Return the number of proposals in the log that are not yet applied. */
size_t member_pending(const struct member *m);
/* Return the reason why the member can no longer write, or "" if it still can. */
const char *member_stopped(const struct member *m);

#endif
