/* inner - struct api and the functions that the v3 services share. Private to server/v3, server/v2
 * and server/web. */
#ifndef MOAT_SERVER_V3_INNER_H
#define MOAT_SERVER_V3_INNER_H

#include "core/base/metric.h"
#include "core/env/log_limit.h"
#include "db/state/alarm.h"
#include "db/state/downgrade.h"
#include "server/v3/api.h"
#include "server/v3/backup_reports.h"
#include "server/v3/probe.h"
#include "server/v3/range_cursor.h"
#include "server/v3/readiness.h"
#include "server/v3/throttle.h"
#include "server/v3/user_queue.h"
#include "server/v3/user_share.h"

#include <stdatomic.h>

/* Number of entry types that have their own apply histogram: RAFT_REQUEST_PUT to
 * RAFT_REQUEST_ALARM. */
#define APPLY_KINDS 7

struct api {
    struct api_options opt;
    struct member *member;
    struct member_observer observer;
    struct api_hooks *hooks;           /* may be NULL */
    struct state *state;               /* the member's state machine */
    const struct consensus *consensus; /* the member's Raft state, for queries only */
    struct rpc_server *rpc;
    struct list defrags; /* Defragment calls in progress */
    struct list hashing; /* HashKV calls in progress */
    struct list moving;  /* MoveLeader calls in progress */
    size_t hashing_n;
    struct rpc_call *diagnoses[API_DIAGNOSES_MAX]; /* Diagnose calls in progress */
    size_t diagnoses_n;
    struct list views; /* Snapshot, Meta and Hash calls in progress */
    size_t views_n;
    uint64_t view_growth_max; /* API_VIEW_GROWTH_MAX, unless a test changes it */
    size_t lazy_ranges;
    struct range_cursors cursors; /* cursors of large Range responses and of RangeStream calls */
    struct list range_streams;
    struct list preloads; /* calls that wait for values from the disk */
    size_t preloads_n;
    struct list postponed; /* reads that wait for the tombstones of a lease (postpone.h) */
    size_t pool_jobs;      /* number of password hashing jobs, queued or running (passwords.c) */
    struct user_queue passwords;      /* password jobs that wait for a worker */
    unsigned passwords_now;           /* number of passwords being hashed */
    atomic_bool closing;              /* set at shutdown, so that running worker jobs stop early */
    struct log_limit denials;         /* rate limit of the log event auth.denied */
    struct log_limit failed_logins;   /* rate limit of the log event auth.login_failed */
    struct log_window invalid_tokens; /* rate limit of the log event auth.invalid_token */
    struct cached_token *cached_tokens; /* recently verified JWTs (token_cache.c) */
    struct {
        struct buf text; /* zero-terminated; empty until first computed */
        uint64_t computed_ns;
    } space;               /* cached result of api_explain_space */
    struct buf missing;    /* zero-terminated result of api_explain_voters */
    struct buf full_disks; /* zero-terminated result of api_explain_full_disks */
    struct api_moment {
        uint64_t mono_ns, wall_ns;
    } started, led; /* when the api was created, and when the leader last changed */
    struct timer leaderless;
    struct readiness readiness;
    struct throttle throttle;
    struct probes probes;
    struct backup_reports *backups;
    /* Histograms of apply durations for each entry type: index 0 for failures, 1 for successes. */
    struct metric_histogram applies[APPLY_KINDS][2];
};

/* ---- reply.c ---- */

/* Return the response header for the member's current state. */
struct pb_response_header api_header(const struct api *a);

/* Encode msg and send it as the call's response. */
void api_reply(struct rpc_call *call, const struct wire_message *m, const void *msg);

/* Fail the call because its request is malformed. rc is the result of wire_decode. */
void api_bad_message(struct rpc_call *call, enum rc rc);
/* Decode the request into out, allocating from the call's arena. If the request is malformed, fail
 * the call and return false. */
MUST_USE bool api_decode(struct rpc_call *call, const struct wire_message *m, struct slice in,
                         void *out);

/* Return the maximum bytes of key-value pairs that a response may hold at present, if the response
 * is built in memory and not streamed. */
size_t api_reply_room(const struct api *a);
/* Like api_reply_room, but also limited by the memory share of the call's user. */
size_t api_call_room(const struct api *a, const struct rpc_call *call);
/* Return true if the memory budget allows a response of this size; small responses are always
 * allowed. Otherwise fail the call and return false. */
MUST_USE bool api_has_room(struct api *a, struct rpc_call *call, size_t bytes);
/* Fail the call with the reply's error, or with an error that says that the reply is too large. */
void api_refuse_reply(struct api *a, struct rpc_call *call, struct state_reply *reply);

/* ---- write.c, read.c ---- */

/* Propose the client's request as a log entry. The call is answered later, or immediately if the
 * proposal is rejected. */
void api_propose(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                 size_t new_bytes);
/* Like api_propose, for a write that also deletes the given number of keys. */
void api_propose_deletes(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                         size_t new_bytes, uint64_t deletes);

/* Like api_propose, but the log entry names no user, and the callback then() must answer the call.
 * then() runs whatever happens to the entry; the reply has an error if the entry was rejected or
 * dropped. then() must take or free the reply's body, which has room for the gRPC frame header. */
void api_propose_then(struct api *a, struct rpc_call *call, uint32_t field, struct slice request,
                      void (*then)(void *arg, struct state_reply *reply), void *arg);

/* Return a human-readable reason why a write was rejected or has timed out, or NULL if none is
 * known. call may be NULL. */
const char *api_explain_refusal(struct api *a, struct rpc_call *call, enum member_why why);
const char *api_explain_late(struct api *a, enum member_why why);
/* Name the members whose disks are full. The text is valid until the next call. */
const char *api_explain_full_disks(struct api *a);

/* Run fn as soon as the read may be served: immediately for a serializable read, and for a
 * linearizable read when this member has confirmed that it is up to date. fn must answer the
 * call. */
void api_read(struct api *a, struct rpc_call *call, bool serializable,
              void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request);

/* Return true if the proposal comes from a client's v3 call. p may be NULL. */
bool api_is_write(const struct member_proposal *p);

/* ---- Helpers that several services share ---- */

/* Fail the call with an error in the format of the Lock and Election services. */
void lock_refuse(struct rpc_call *call, const char *text, const char *explain);

/* Return a message that explains the exhausted quota. It names the largest key prefixes if the
 * caller may read all keys. The text is valid until the next call. */
const char *api_explain_space(struct api *a, struct rpc_call *call);
/* Return this member's Raft role in etcd's words: "StateLeader", "StateFollower" or
 * "StateCandidate". */
const char *api_raft_state(const struct api *a);
/* Return the cluster version: "3.7.0", or the target version of a downgrade. */
const char *api_cluster_version(const struct api *a);

/* Return all members, sorted by ID: the stored members, completed with what this member knows about
 * itself. The result is valid until the next log entry is applied. */
struct pb_member *api_members(const struct api *a, struct arena *arena, size_t *n);

/* ---- Lifecycle functions that api.c calls ---- */

/* Handle a change of leader (member_observer.led). */
void api_led(struct member_observer *o, uint64_t leader);
/* Return true if this member is not connected to a leader, or is a leader that is not connected to
 * a quorum. */
bool api_lacks_quorum(struct api *a);
/* Timer callback that runs after API_LEADERLESS_MAX election timeouts without a leader. */
void api_leaderless(struct timer *t);
void api_stop_maintenance(struct api *a);
/* Answer the Defragment calls that have finished. If stopped is true, fail all Defragment calls. */
void api_end_defrags(struct api *a, bool stopped);
void api_stop_passwords(struct api *a);
/* Start the waiting Snapshot and Hash calls whose revision has now been written to the database. */
void api_begin_views(struct api *a);
void api_stop_views(struct api *a);

/* Reserve one of the API_LAZY_RANGES_MAX slots for large range responses, and this many bytes of
 * the memory budget. If either is exhausted, fail the call and return false. */
MUST_USE bool api_acquire_range_slot(struct api *a, struct rpc_call *call,
                                     struct user_share_charge *c, size_t bytes);
void api_release_range_slot(struct api *a, struct user_share_charge *c);
void api_stop_range_streams(struct api *a);
const struct pb_range_request *api_range_stream_request(const struct rpc_call *call);

/* Handlers of the gRPC methods (rpc_method.serve and rpc_method.stream). */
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
void serve_backup_meta(void *arg, struct rpc_call *call, struct slice message);
void serve_backup_report(void *arg, struct rpc_call *call, struct slice message);
void serve_backup_list(void *arg, struct rpc_call *call, struct slice message);
void serve_backup_forget(void *arg, struct rpc_call *call, struct slice message);
void serve_status(void *arg, struct rpc_call *call, struct slice message);
void serve_member_list(void *arg, struct rpc_call *call, struct slice message);
void serve_top(void *arg, struct rpc_call *call, struct slice message);
void serve_usage(void *arg, struct rpc_call *call, struct slice message);
void serve_diagnose(void *arg, struct rpc_call *call, struct slice message);
void api_stop_diagnoses(struct api *a);
void serve_health_check(void *arg, struct rpc_call *call, struct slice message);
void serve_health_list(void *arg, struct rpc_call *call, struct slice message);
void serve_health_watch(void *arg, struct rpc_call *call, struct slice message);
extern const struct rpc_stream_ops health_watch_ops;

extern const struct rpc_method api_methods[METHOD_COUNT];

#endif
