/* member - one member of the cluster: state machine, log and consensus on a storage, wired in one
 * place.
 *
 * The server, the simulation and the tests of api all run this, each with its own env. A proposal
 * waits for room, goes into the log, is committed and applied; then its proposer is told once. A
 * reader is told when it may read. The member itself takes care of quota, time limits, lack of disk
 * space, trimming the log, who votes, expiry of leases and automatic compaction. It does not know
 * who the caller is, nor how an answer is worded. */
#ifndef MOAT_DB_MEMBER_MEMBER_H
#define MOAT_DB_MEMBER_MEMBER_H

#include "core/base/map.h"
#include "db/member/waiting.h"
#include "db/raft/consensus.h"
#include "db/state/lessor.h"
#include "db/state/state.h"

#define MEMBER_WAIT_MS_MAX 7000u /* for an answer, as in etcd: 5 s and two election timeouts */

struct member;
struct member_observer;

struct member_identity {
    uint64_t cluster;
    uint64_t member;
    const char *address; /* peer URLs (db/member/address.h) */
};

struct member_options {
    struct env *env;
    const char *address; /* used unless the stored data have another */
    const char *log_dir;
    size_t segment_bytes;   /* of the log; 0: WAL_SEGMENT_BYTES */
    uint64_t trim_step;     /* the log is trimmed each time storage has this many entries more */
    uint64_t trailing;      /* entries that trimming leaves */
    size_t entry_bytes_max; /* --max-request-bytes */
    const struct waiting_limits *waiting; /* NULL: waiting_defaults */
    int64_t quota_bytes;                  /* <= 0: none */
    bool verify;                          /* judge every stored value when loading */
    uint64_t token_ttl_ns;                /* as state_options has it, … */
    size_t keys_at_once;                  /* … and this; 0: STATE_KEYS_AT_ONCE */
    uint32_t election_ms;                 /* 0: CONSENSUS_ELECTION_MS */
    uint32_t heartbeat_ms;                /* 0: CONSENSUS_HEARTBEAT_MS */
    bool alone;                           /* drop all other members (--force-new-cluster) */
    bool compact_by_revision;
    int64_t compact_retention;       /* revisions, or ns; 0: never by itself */
    uint64_t lease_checkpoint_ns;    /* 0: LESSOR_CHECKPOINT_S */
    uint64_t compare_ns;             /* between looks whether members differ; 0: none */
    uint64_t compare_compactions_ns; /* the same, at their last compaction */
    bool no_pre_vote;                /* --pre-vote=false */
    bool patient;                    /* --initial-election-tick-advance=false */
    unsigned level_max;      /* the highest cluster level that it supports; 0: LEVEL_NEWEST */
    bool raises_new_cluster; /* to the lowest level of its founders, if this member is one */
    struct member_observer *observer; /* observes from the first entry on; may be NULL */

    const char *storage_name; /* what error texts call the storage */
    void *arg;
    /* Open the storage, and fill in the IDs that it belongs to. The caller keeps the storage and
     * closes it after member_free. */
    enum rc (*open_storage)(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err);
    /* The state was read up to the entry `index`, or failed to load (rc). Called before the log is
     * opened; may refuse to go on, or explain the failure. May be NULL. */
    enum rc (*loaded)(void *arg, enum rc rc, uint64_t index, struct err *err);
    /* There is something to send to that member (member_emit). NULL: nobody else is ever
     * connected. */
    void (*wake)(void *arg, uint64_t to);
    /* This member was removed from the cluster, as it has learned itself, and its vote is no longer
     * needed (member_has_left). May be NULL. */
    void (*on_removed)(void *arg);
    /* The leader has a snapshot up to this entry, or a later one, and no longer what this member
     * lacks. Repeated until that is here. May be NULL. */
    void (*on_snapshot)(void *arg, uint64_t leader, uint64_t index);
    /* What this member tells the others of itself; they outlive it. */
    const char *name;
    const char *const *client_urls;
    size_t client_url_count;
    const struct consensus_bootstrap *beginning; /* quorum.h; NULL: of this member alone */
    bool joins;                                  /* the same */
    /* Nothing can be written safely any more. What was acknowledged is on disk. */
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
};

/* Open storage and log, and apply every entry that is known to be committed. On failure err says
 * what to do, and the member can only be freed. */
MUST_USE enum rc member_open(const struct member_options *opt, struct member **out,
                             struct err *err);
/* Call at the end of each turn of the loop: writes out what was proposed. True: call it again
 * soon. */
bool member_turn(struct member *m);
/* Refuse every write, read and question that waits, so that who has asked can go first. */
void member_refuse_all(struct member *m);
/* Stop cleanly: finish what is in flight, so that the next start replays nothing, and refuse what
 * waits. */
void member_stop(struct member *m);
/* Free the member; takes NULL. Without member_stop this is like a crash: nothing is finished, and
 * whatever waits is refused. */
void member_free(struct member *m);

/* ---- Propose ---- */

/* A write that somebody asks for. */
struct member_request {
    uint32_t field;             /* RAFT_REQUEST_… */
    struct slice body;          /* the encoded request message; borrowed for the call */
    const struct auth_who *who; /* the user who asks; NULL: nobody, and no permission is needed */
    bool authorized;            /* another member has checked the permission already */
    size_t
        new_bytes; /* bytes that it adds (db/state/check.h); 0: accepted even when space is short */
    uint64_t deletes; /* keys, about: a delete takes room, too, and is refused if that is short */
    uint64_t origin;  /* requests of one origin share a turn in the queue */
};

/* Embed it with ops set. The memory is the proposer's and must stay valid until done has run. */
struct member_proposal {
    const struct member_proposal_ops *ops;
    /* member's own */
    struct waiter waiter;
    struct list link;
    struct map_node by_id; /* while another member has it */
    uint64_t id;           /* of the request */
    uint64_t origin;
    uint64_t due_ns;
    size_t new_bytes;
    uint64_t deletes;
    struct member *member;
    uint32_t field; /* RAFT_REQUEST_… */
    bool remote;    /* another member has sent it here */
    bool forwarded; /* others may have put it into the log */
    bool stays;     /* it is only for this member to propose, while it leads, … */
    uint64_t term;  /* … or only in this term; of one that is away: in which it may be */
    bool late;      /* its time limit has passed */
    struct state_reply reply; /* kept while its compaction is being swept */
};

/* Why a proposal was refused, where the error alone does not say it. Members tell each other the
 * numbers: new ones go to the end. */
enum member_why {
    MEMBER_WHY_ERROR,
    MEMBER_WHY_TOO_LARGE, /* exceeds --max-request-bytes */
    MEMBER_WHY_STOPPED,   /* nothing can be written any more; member_stopped says why */
    MEMBER_WHY_DISK_FULL,
    MEMBER_WHY_DELETES, /* its deletes would take the room that a compaction needs */
    MEMBER_WHY_QUOTA,
    MEMBER_WHY_SLOW_DISK, /* the disk does not keep up with the writes */
    MEMBER_WHY_MANY_KEYS, /* a request that deletes very many keys is not done yet */
    MEMBER_WHY_VOTERS     /* too few of them answer */
};

struct member_proposal_ops {
    /* The outcome. Called once, as the last callback, perhaps within member_propose. The callee
     * owns the reply's body. */
    void (*done)(struct member_proposal *p, struct state_reply *reply, enum member_why why);
    /* MEMBER_WAIT_MS_MAX have passed. The proposal is in the log and may still take effect. May be
     * NULL. */
    void (*late)(struct member_proposal *p, enum member_why why);
    /* The entry is applied next: prepare the reply (room, skip_body, body). Called once per turn if
     * applying takes several. May be NULL. */
    void (*begin)(struct member_proposal *p, struct state_reply *reply);
    /* Does nobody wait for it any more? Then it is not proposed. May be NULL. */
    bool (*gone)(struct member_proposal *p);
};

/* True: done is called later. False: done has run. */
bool member_propose(struct member *m, struct member_proposal *p, const struct member_request *r);

/* ---- Read ---- */

/* Embed it, with done set. */
struct member_read {
    /* RC_OK: every write acknowledged before member_read is applied. RC_TIMEOUT: too few voters
     * answer. RC_CLOSED: the member stops. */
    void (*done)(struct member_read *r, enum rc rc);
    /* member's own */
    struct read_waiter waiter;
    struct list link;
    struct member *member;
    uint64_t due_ns;
};

/* Wait for a linearizable read. done runs once, perhaps within the call, unless it is cancelled. */
void member_read(struct member *m, struct member_read *r);
/* Cancel; harmless when the read does not wait. */
void member_read_cancel(struct member_read *r);

/* ---- Questions for the leader ---- */

enum leader_rpc_kind {
    MEMBER_RENEW,     /* the lease: value is its time to live */
    MEMBER_TIME_LEFT, /* of the lease, in nanoseconds */
    MEMBER_PROGRESS   /* how much of the log a member has, in thousandths of the leader's */
};

/* Embed it, with done set. */
struct leader_rpc {
    /* RC_OK: value is the answer. RC_NOT_FOUND: there is no such lease, or member. RC_AGAIN: the
     * log takes nothing now. RC_TIMEOUT: nobody leads, or answers. RC_CLOSED: the member stops. */
    void (*done)(struct leader_rpc *a, enum rc rc, int64_t value);
    /* member's own */
    struct list link;
    struct member *member;
    struct lessor_renewal renewal;
    enum leader_rpc_kind question;
    int64_t id; /* of the lease, or the member */
    uint64_t number;
    uint64_t asked; /* which member; 0: none yet */
    uint64_t due_ns;
};

/* done runs once, perhaps within the call, unless it is cancelled. */
void leader_rpc(struct member *m, enum leader_rpc_kind question, int64_t id, struct leader_rpc *a);
void leader_rpc_cancel(struct leader_rpc *a); /* harmless when it does not wait */

/* ---- Other members ---- */

/* An ordered stream of bytes to that member begins, or is lost. */
void member_connected(struct member *m, uint64_t to, bool up);
/* One from that member begins. */
void member_accepted(struct member *m, uint64_t from);
bool member_reaches(const struct member *m, uint64_t id); /* is it connected, or this one? */
/* As consensus_emit, and consensus_has_output. */
void member_emit(struct member *m, uint64_t to, struct buf *out, size_t max);
bool member_has_output(const struct member *m, uint64_t to);
/* Handle a message of that member's stream (core/base/frames.h), each once and in order. A failure
 * means that the two cannot work together; err says why. */
MUST_USE enum rc member_receive(struct member *m, uint64_t from, struct slice message,
                                struct err *err);

/* Send it a message of one's own, which begins with a byte that no other has (0); lost if it is not
 * connected. */
void member_send(struct member *m, uint64_t to, struct slice message);
/* Somebody gets a copy of the state, and needs what comes after it: trim nothing from the log for
 * so long, unless the disk is full. */
void member_keep_log(struct member *m, uint64_t ns);
/* Changes with the members and the configuration: then look again who they are. */
uint64_t member_peers_version(const struct member *m);
/* Was that member removed, so that it must be told so, and stay out? Not as long as consensus still
 * knows it: that follows the state, and may need its vote to do so. */
bool member_has_left(const struct member *m, uint64_t id);
/* As consensus_transfer. */
MUST_USE enum rc member_transfer(struct member *m, uint64_t to);

/* ---- Observe ---- */

struct member_observer {
    /* An entry was applied, with this outcome for its proposer; p is NULL if it was not proposed
     * here. */
    void (*applied)(struct member_observer *o, struct state *s, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns);
    /* There is a new leader; 0: none. May be NULL. */
    void (*led)(struct member_observer *o, uint64_t leader);
    bool answers; /* build replies for applied even if no client waits for them */
    struct list link;
};

/* Add an observer; its led runs at once. */
void member_observe(struct member *m, struct member_observer *o);

/* ---- Status ---- */

struct member_identity member_identity(const struct member *m);
struct state *member_state(struct member *m);
/* For queries; only member changes it. */
const struct consensus *member_consensus(const struct member *m);
/* Is there disk space for entries that add data? */
bool member_has_room(const struct member *m);
/* With `verify`: are its data yet to be compared with those of the other members? */
bool member_is_unproven(const struct member *m);
/* Proposals in the log that are not applied yet. */
size_t member_pending(const struct member *m);
/* Why nothing can be written any more; "" while it can. */
const char *member_stopped(const struct member *m);

#endif
