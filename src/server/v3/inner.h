/* inner - struct api, for the files of this folder only. */
#ifndef MOAT_SERVER_V3_INNER_H
#define MOAT_SERVER_V3_INNER_H

#include "core/base/metric.h"
#include "core/env/log_limit.h"
#include "db/state/alarm.h"
#include "db/state/downgrade.h"
#include "server/v3/api.h"
#include "server/v3/probe.h"
#include "server/v3/range_cursor.h"
#include "server/v3/readiness.h"
#include "server/v3/user_queue.h"

#include <stdatomic.h>

/* Kinds of entries with a metric of their own: RAFT_REQUEST_PUT to RAFT_REQUEST_ALARM. */
#define APPLY_KINDS 7

struct api {
    struct api_options opt;
    struct member *member;
    struct member_observer observer;
    struct api_hooks *hooks;           /* may be NULL */
    struct state *state;               /* the member's */
    const struct consensus *consensus; /* the member's, for queries */
    struct rpc_server *rpc;
    struct list defrags; /* Defragment calls in progress */
    struct list hashing; /* HashKV calls in progress */
    struct list moving;  /* … and MoveLeader's */
    size_t hashing_n;
    struct list views; /* Snapshot and Hash calls */
    size_t views_n;
    uint64_t view_growth_max; /* API_VIEW_GROWTH_MAX */
    size_t lazy_ranges;
    struct range_cursors cursors; /* cursors of lazy_ranges and range_streams */
    struct list range_streams;
    size_t pool_jobs;                   /* jobs of passwords.c: all, … */
    struct user_queue passwords;        /* … those that wait for a worker, … */
    unsigned passwords_now;             /* … and the number being hashed */
    atomic_bool closing;                /* tells the jobs in progress to give up */
    struct log_limit denials;           /* auth.denied */
    struct log_limit failed_logins;     /* auth.login_failed */
    struct cached_token *cached_tokens; /* of token_cache.c */
    struct {
        struct buf text; /* zero-terminated; empty: not computed yet */
        uint64_t told_ns;
    } space;            /* for api_explain_space */
    struct buf missing; /* for api_explain_voters, zero-terminated */
    struct api_moment {
        uint64_t mono_ns, wall_ns;
    } started, led; /* … and when the leader last changed */
    struct timer leaderless;
    struct readiness readiness;
    struct probes probes;
    /* Durations of failed and of successful entries. */
    struct metric_histogram applies[APPLY_KINDS][2];
    bool damaged; /* a read has found damaged data in storage */
};

/* ---- reply.c ---- */

/* The header of an answer given now. */
struct pb_response_header api_header(const struct api *a);

/* Encode msg, and answer with it. */
void api_reply(struct rpc_call *call, const struct wire_message *m, const void *msg);

/* Refuse a malformed message (wire_decode's rc). */
void api_bad_message(struct rpc_call *call, enum rc rc);
/* Decode into out, in the call's arena. False: it is malformed, and the call was answered. */
MUST_USE bool api_decode(struct rpc_call *call, const struct wire_message *m, struct slice in,
                         void *out);

/* How many bytes of pairs an answer may hold if it is built in one piece now. */
size_t api_reply_room(const struct api *a);
/* Count `bytes` in the budget for waiting data; *charged says how many are counted already. */
static inline void api_charge(struct api *a, size_t *charged, size_t bytes)
{
    if (a->opt.budget)
        a->opt.budget->used += bytes - *charged;
    *charged = bytes;
}
/* Is there memory for an answer of this size? Small ones are always allowed. False: the call was
 * refused. */
MUST_USE bool api_has_room(struct api *a, struct rpc_call *call, size_t bytes);
/* Answer with a reply's error, or that it is too large. */
void api_refuse_reply(struct api *a, struct rpc_call *call, struct state_reply *reply);

/* ---- write.c, read.c ---- */

/* Propose the client's request as an entry; answers the call, now (a refusal) or later. */
void api_propose(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                 size_t new_bytes);
/* A write that also deletes so many keys. */
void api_propose_deletes(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                         size_t new_bytes, uint64_t deletes);

/* The same without a user. then() answers the call, whatever happens to the entry: the reply has an
 * error if it was refused or dropped. then() also takes or frees the reply's body, which has room
 * for the frame. */
void api_propose_then(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                      void (*then)(void *arg, struct state_reply *reply), void *arg);

/* A sentence for people on why a write was refused, or is late; may be NULL. call may be NULL. */
const char *api_explain_refusal(struct api *a, struct rpc_call *call, enum member_why why);
const char *api_explain_late(struct api *a, enum member_why why);

/* Run fn when a linearizable read is allowed; it answers the call. */
void api_read(struct api *a, struct rpc_call *call, bool serializable,
              void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request);

/* Does the proposal come from a client's call? p may be NULL. */
bool api_is_write(const struct member_proposal *p);

/* ---- What services ask of each other ---- */

/* Refuse as the Lock and Election services do. */
void lock_refuse(struct rpc_call *call, const char *text, const char *explain);

/* Explain why the quota is exhausted, and by which prefixes if the caller may read everything.
 * Valid until the next call. */
const char *api_explain_space(struct api *a, struct rpc_call *call);
/* "StateLeader", "StateFollower" or "StateCandidate", as etcd's raft calls them. */
const char *api_raft_state(const struct api *a);
/* The cluster's version: "3.7.0", or the target of a downgrade. */
const char *api_cluster_version(const struct api *a);

/* All members, by ID: those in the state, with what this one knows about itself. Borrows from the
 * state until the next entry. */
struct pb_member *api_members(const struct api *a, struct arena *arena, size_t *n);

/* ---- What api.c calls in its life ---- */

/* member_observer.led */
void api_led(struct member_observer *o, uint64_t leader);
/* Is this member without a connected leader, or a leader that is not connected to a quorum? */
bool api_lacks_quorum(struct api *a);
/* Timer: there was no leader for API_LEADERLESS_MAX election timeouts. */
void api_leaderless(struct timer *t);
void api_stop_maintenance(struct api *a);
/* Answer the Defragment calls that are done; stopped: refuse all of them. */
void api_end_defrags(struct api *a, bool stopped);
void api_stop_passwords(struct api *a);
void api_begin_views(struct api *a); /* storage may have newer revisions now */
void api_stop_views(struct api *a);

/* Reserve a place among API_LAZY_RANGES_MAX, and this many bytes of the budget. False: none are
 * left. */
MUST_USE bool api_take_range_place(struct api *a, size_t bytes);
void api_give_range_place(struct api *a, size_t bytes);
void api_stop_range_streams(struct api *a);

/* methods (rpc_method.serve) */
void serve_range(void *arg, struct rpc_call *call, struct slice message);
void serve_range_stream(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops api_range_stream;
void serve_put(void *arg, struct rpc_call *call, struct slice message);
void serve_delete_range(void *arg, struct rpc_call *call, struct slice message);
void serve_txn(void *arg, struct rpc_call *call, struct slice message);
void serve_compact(void *arg, struct rpc_call *call, struct slice message);
void serve_auth(void *arg, struct rpc_call *call, struct slice message);
void serve_authenticate(void *arg, struct rpc_call *call, struct slice message);
void serve_user_add(void *arg, struct rpc_call *call, struct slice message);
void serve_user_change_password(void *arg, struct rpc_call *call, struct slice message);
void serve_lease_grant(void *arg, struct rpc_call *call, struct slice message);
void serve_lease_revoke(void *arg, struct rpc_call *call, struct slice message);
void serve_lease_time_to_live(void *arg, struct rpc_call *call, struct slice message);
void serve_lease_leases(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops lease_keep_alive;
void serve_lock(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops lock_ops;
void serve_unlock(void *arg, struct rpc_call *call, struct slice message);
void serve_campaign(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops campaign_ops;
void serve_proclaim(void *arg, struct rpc_call *call, struct slice message);
void serve_leader(void *arg, struct rpc_call *call, struct slice message);
void serve_observe(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops observe_ops;
void serve_resign(void *arg, struct rpc_call *call, struct slice message);
void serve_member_add(void *arg, struct rpc_call *call, struct slice message);
void serve_member_remove(void *arg, struct rpc_call *call, struct slice message);
void serve_member_update(void *arg, struct rpc_call *call, struct slice message);
void serve_member_promote(void *arg, struct rpc_call *call, struct slice message);
void serve_alarm(void *arg, struct rpc_call *call, struct slice message);
void serve_defragment(void *arg, struct rpc_call *call, struct slice message);
void serve_downgrade(void *arg, struct rpc_call *call, struct slice message);
void serve_hash(void *arg, struct rpc_call *call, struct slice message);
void serve_hash_kv(void *arg, struct rpc_call *call, struct slice message);
void serve_move_leader(void *arg, struct rpc_call *call, struct slice message);
void serve_snapshot(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops api_snapshot_stream;
void serve_status(void *arg, struct rpc_call *call, struct slice message);
void serve_member_list(void *arg, struct rpc_call *call, struct slice message);
void serve_top(void *arg, struct rpc_call *call, struct slice message);
void serve_usage(void *arg, struct rpc_call *call, struct slice message);
void serve_health_check(void *arg, struct rpc_call *call, struct slice message);
void serve_health_list(void *arg, struct rpc_call *call, struct slice message);
void serve_health_watch(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops health_watch_ops;

extern const struct rpc_method api_methods[METHOD_COUNT];

#endif
