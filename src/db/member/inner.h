/* inner - struct member, for the files of this folder only. */
#ifndef MOAT_DB_MEMBER_INNER_H
#define MOAT_DB_MEMBER_INNER_H

#include "core/base/err.h"
#include "db/member/compactor.h"
#include "db/member/level.h"
#include "db/member/member.h"
#include "db/member/unmarked.h"
#include "db/state/members.h"
#include "wire/raft_request.h"

#define MEMBER_OVERDUE_POLL_MS 500u
/* The wall clock may jump: while v2 nodes wait to expire, the leader looks at it this often. */
#define EXPIRY_POLL_NS (500ull * NS_PER_MS)

struct member {
    struct member_options opt;
    struct member_identity id;
    struct env *env;
    char *address;
    struct consensus_bootstrap beginning; /* of restored data */
    struct unmarked unmarked;
    struct arena arena;
    struct storage *storage;
    struct state *state;
    struct consensus *consensus;
    struct wal *wal;
    struct compactor *compactor;
    struct corrupt_check *corrupt_check;
    struct conflict *conflict;
    struct list observers;

    struct waiting waiting; /* proposals that wait for room */
    struct list proposed;   /* proposals in the log, by time limit */
    struct list late;       /* proposals whose time limit has passed; they may still be applied */
    struct list sweeping;   /* applied, and waiting for storage: a sweep, the first v2 data */
    struct list reads;      /* oldest first */
    struct timer overdue;
    struct map forwarded; /* proposals that the leader has, by ID */
    size_t forwarded_bytes;
    uint64_t resolved_term;
    struct list remote; /* other members' proposals that are not done, oldest first */
    struct {
        struct leader_rpc ask;
        struct buf proposals; /* that may have been lost with a connection */
        uint64_t index;       /* the leader's answer; 0: none yet */
    } lost_check;
    struct list leader_rpcs; /* struct leader_rpc, oldest first */
    uint64_t deletes;        /* keys that proposals in the log are going to delete */
    uint64_t next_id;        /* of requests */
    uint64_t next_alarm_ns;
    /* Time spent so far on the entry being applied, if it takes several turns. */
    uint64_t applying_ns;

    uint64_t leader;                    /* as observers were last told; UINT64_MAX: not told yet */
    bool expires_leases;                /* they end by our clock */
    struct member_proposal publication; /* of our name and client URLs */
    bool publishing;
    uint64_t publish_ns;   /* not before */
    uint64_t members_seen; /* members.changes when consensus was last told who votes */
    bool left;             /* this member was removed, and on_removed was called */
    struct {
        struct member_proposal proposal;
        bool out;
        struct timer poll;
        uint64_t again_ns; /* after one that did not get through */
    } expiry;              /* of v2 nodes */
    struct {
        struct read_waiter read;    /* the first linearizable read since the start */
        bool confirmed;             /* that read has succeeded */
        bool all;                   /* MEMBER_SERVES_ALL */
        uint64_t leaderless_ns;     /* the start, or the last turn with a leader */
        uint64_t founding_until_ns; /* limits the wait for a raise; 0: it did not start alone */
    } serving;
    struct {
        struct level_peer {
            uint64_t id;
            struct member_support support;
        } peers[MEMBERS_MAX + 1];
        size_t peer_n;
        unsigned logged;                 /* the highest raise that was on its way into this log */
        struct member_proposal proposal; /* the automatic raise of a new cluster */
        bool proposing;
        uint64_t retry_ns;
    } level;
    struct {
        struct member_proposal proposal;
        bool proposing;
    } tokens; /* their renewal */
    uint64_t trimmed;
    uint64_t log_kept_ns; /* until then nothing more is */
    uint64_t stored_ns;   /* when storage last answered, or had nothing to do */
    bool log_full, storage_full;
    bool filled;     /* the disk did, since the last turn */
    bool holds_back; /* what is durable is not confirmed yet */
    enum rc fatal;
    char stopped[ERR_TEXT_MAX];
};

/* The time limit for a request that begins to wait now. */
static inline uint64_t member_due(struct member *m)
{
    if (!timer_active(&m->overdue))
        env_after(m->env, &m->overdue, (uint64_t)MEMBER_OVERDUE_POLL_MS * NS_PER_MS);
    return env_now_ns(m->env) + (uint64_t)MEMBER_WAIT_MS_MAX * NS_PER_MS;
}

/* propose.c */
/* Apply the entry (consensus_options.on_apply). False: it needs another turn. */
bool propose_applied(struct member *m, const struct wal_entry *e, struct member_proposal *p);
void propose_dropped(struct member *m, struct member_proposal *p, struct buf *body, uint64_t term);
/* It is in no log, and never will be: the next leader may have it. */
void propose_again(struct member *m, struct member_proposal *p);
/* Another member refuses it. */
void propose_refused(struct member *m, struct member_proposal *p, enum etcd_error e,
                     enum member_why why);
/* Propose an entry that another member has made; else done runs at once. */
void propose_entry(struct member *m, struct member_proposal *p);
void propose_swept(struct member *m); /* answer compactions whose sweep has finished */
void propose_waiting(struct member *m);
void propose_time_out(struct member *m, uint64_t now);
void propose_refuse_all(struct member *m);
/* Propose if the proposal need not wait. Else false, and done is not called. */
MUST_USE bool propose_now(struct member *m, struct member_proposal *p, uint32_t field,
                          struct slice body);

/* background.c: entries that no client asks for */
void background_lead(struct member *m, bool leads);
void background_raise_no_space(struct member *m);
void background_propose(struct member *m, uint32_t field, const struct wire_message *type,
                        const void *request); /* the outcome is not reported to anybody */
void background_compactor(struct member *m);
/* Propose to remove all other members, if there are any, and log each. */
void background_forget_others(struct member *m);
void background_renew_tokens(struct member *m); /* call it in each turn */

/* forward.c: to the leader, and what it says */
void forward_send(struct member *m, struct member_proposal *p);
void forward_forget(struct member *m, struct member_proposal *p);
/* It was in our log, in this term, and others may have it. */
void forward_keep(struct member *m, struct member_proposal *p, uint64_t term);
/* An entry of this term was applied: nothing older will be committed any more. */
void forward_resolve_term(struct member *m, uint64_t term);
/* There is a new connection: find out whether proposals were lost with the old one. */
void forward_check_lost(struct member *m);
/* Call after each applied entry. Proposes again what is known to be lost. */
void forward_resend_lost(struct member *m);
/* Is a proposal of another member unfinished that arrived before the question with this number? */
bool forward_pending_before(const struct member *m, uint64_t number);
/* The proposal of ours that the leader has put into this entry; NULL: there is none. */
struct member_proposal *forward_find(struct member *m, const struct wal_entry *e);
MUST_USE enum rc forward_receive(struct member *m, uint64_t from, unsigned kind, struct slice body,
                                 struct err *err);

/* ask.c */
/* MEMBER_PROGRESS of this ID, which no member has, asks for the leader's applied index once every
 * forwarded proposal that arrived before is applied or dropped. moat 0.2 answers RC_NOT_FOUND. */
#define MEMBER_FORWARDS_DONE 0
void leader_rpc_step(struct member *m); /* put questions that are still to be put */
void leader_rpc_repeat(struct member *m, uint64_t asked); /* its answers may have been lost */
void leader_rpc_time_out(struct member *m, uint64_t now);
void leader_rpc_refuse_all(struct member *m);
MUST_USE enum rc leader_rpc_receive(struct member *m, uint64_t from, unsigned kind,
                                    struct slice body);

/* What members say to each other, beside consensus: docs/internals/formats/peer.md. */
enum member_message {
    MEMBER_MESSAGE_FORWARD = 64, /* a proposal for the leader */
    MEMBER_MESSAGE_REFUSED,      /* it did not go into the log */
    MEMBER_MESSAGE_ASK,          /* struct leader_rpc */
    MEMBER_MESSAGE_ANSWER,
    MEMBER_MESSAGE_HASH, /* compare.h */
    MEMBER_MESSAGE_HASHED,
    MEMBER_MESSAGE_LINEAGE /* lineage.h */
};

/* level.c */
void level_note_entry(struct member *m, struct slice entry); /* before it goes into the log */
/* Does the cluster level allow this proposal now? */
bool level_allows(const struct member *m, const struct member_proposal *p);
void level_step(struct member *m); /* on the leader of a new cluster, propose the raise */
/* That raise is due, and its first proposal has not ended. */
bool level_awaits_first_raise(const struct member *m);

/* read.c */
void read_time_out(struct member *m, uint64_t now);
void read_refuse_all(struct member *m);

/* publish.c: tell the others our name and client URLs, if they do not know them. */
void publish_step(struct member *m);
bool publish_is_known(const struct member *m, const struct pb_member *noted);

/* serving.c */
void serving_begin(struct member *m);
bool serving_step(struct member *m); /* true: the member has just begun to serve everything */

/* v2.c: on the leader, propose to remove the v2 nodes whose time is up. */
void expiry_step(struct member *m);

/* voters.c */
void voters_follow(struct member *m);
bool voters_removed_by(struct slice command); /* may some be? */
void voters_leave(struct member *m);          /* tell once if this member was removed */

#endif
