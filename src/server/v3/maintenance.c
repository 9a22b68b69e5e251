/* The Maintenance service (etcd's rpc.proto), except Snapshot and Hash, which are in snapshot.c. */
#include "core/env/metrics.h"
#include "db/member/conflict.h"
#include "db/member/monitor.h"
#include "db/member/scrub.h"
#include "db/mvcc/hash.h"
#include "server/v3/inner.h"
#include "wire/raft_request.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const char *api_cluster_version(const struct api *a)
{
    static const char *const switching[] = {[4] = "3.4.0", "3.5.0", "3.6.0", "3.7.0"};
    unsigned minor = state_etcd_version(a->state);
    const char *target = state_downgrade(a->state);
    if (minor < ARRAY_LEN(switching) && switching[minor])
        return switching[minor];
    return target[0] ? target : a->opt.etcd_version;
}

/* ---- Status ---- */

/* Format an alarm the way Go prints an AlarmMember. */
static struct slice alarm_text(struct rpc_call *call, const struct pb_alarm_member *m)
{
    static const char *const names[] = {"NONE", "NOSPACE", "CORRUPT"};
    char *text = arena_alloc(&call->arena, 64);
    int n = 0;
    text[0] = '\0';
    if (m->member_id != 0)
        n = snprintf(text, 64, "memberID:%" PRIu64 " ", m->member_id);
    if (m->alarm > 0 && (size_t)m->alarm < ARRAY_LEN(names))
        snprintf(text + n, 64 - (size_t)n, "alarm:%s", names[m->alarm]);
    else
        snprintf(text + n, 64 - (size_t)n, "alarm:%" PRId32, m->alarm);
    return slice_str(text);
}

static void status_errors(const struct api *a, struct rpc_call *call,
                          struct pb_status_response *out)
{
    const struct alarms *alarms = state_alarms(a->state);
    out->errors = arena_alloc(&call->arena, (alarms->n + 3) * sizeof(*out->errors));
    if (out->leader == 0)
        out->errors[out->errors_n++] = slice_str(etcd_error_text(ETCD_NO_LEADER));
    for (size_t i = 0; i < alarms->n; i++)
        out->errors[out->errors_n++] = alarm_text(call, &alarms->v[i]);
    if (!member_has_room(a->member))
        out->errors[out->errors_n++] = slice_str(etcd_error_text(ETCD_NO_SPACE));
    if (*member_warning(a->member))
        out->errors[out->errors_n++] = slice_str(member_warning(a->member));
}

void serve_status(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_status_request r;
    if (!api_decode(call, &wire_status_request, message, &r))
        return;
    struct storage_stats sizes;
    state_sizes(a->state, &sizes);
    struct pb_response_header header = api_header(a);
    const char *target = state_downgrade(a->state);
    struct pb_downgrade_info downgrade = {.enabled = target[0] != '\0',
                                          .target_version = slice_str(target)};
    struct pb_status_response out = {
        .header = &header,
        .version = slice_str(a->opt.etcd_version),
        .db_size = (int64_t)sizes.file_bytes,
        .leader = consensus_leader(a->consensus),
        .raft_index = consensus_committed(a->consensus),
        .raft_term = consensus_term(a->consensus),
        .raft_applied_index = consensus_applied(a->consensus),
        .db_size_in_use = (int64_t)sizes.used_bytes,
        .storage_version = slice_str(api_cluster_version(a)),
        .db_size_quota = a->opt.quota_bytes,
        .downgrade_info = &downgrade,
        .is_learner = api_is_learner(a),
    };
    status_errors(a, call, &out);
    api_reply(call, &wire_status_response, &out);
}

/* ---- Alarms ---- */

/* As in etcd, listing alarms also goes through the Raft log, so the result includes all alarms
 * raised earlier. */
void serve_alarm(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_alarm_request r;
    if (api_decode(call, &wire_alarm_request, message, &r))
        api_propose(arg, call, RAFT_REQUEST_ALARM, message, 0);
}

/* ---- Defragment ---- */

struct defrag_call {
    struct list link; /* in api.defrags */
    struct rpc_call *call;
    uint64_t begun_ns;
};

/* Return free pages to the file system in the background. Only this call waits; other requests
 * continue. */
void serve_defragment(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_defragment_request r;
    struct api *a = arg;
    if (!api_decode(call, &wire_defragment_request, message, &r))
        return;
    struct defrag_call *d = arena_zalloc(&call->arena, sizeof(*d));
    d->call = call;
    d->begun_ns = env_now_ns(a->opt.env);
    list_add_tail(&a->defrags, &d->link);
    member_shrink(a->member);
}

void api_end_defrags(struct api *a, bool stopped)
{
    struct pb_defragment_response out = {0};
    if (member_is_shrinking(a->member) && !stopped)
        return;
    for (struct list *item = list_pop(&a->defrags); item; item = list_pop(&a->defrags)) {
        struct defrag_call *d = CONTAINER_OF(item, struct defrag_call, link);
        uint64_t took_ns = env_now_ns(a->opt.env) - d->begun_ns;
        env_observe_ns(a->opt.env, backend_defrag, took_ns);
        if (stopped) {
            rpc_fail_etcd(d->call, ETCD_STOPPED, NULL);
            continue;
        }
        log_info(a->opt.env->log, "finished defragmenting directory", "took", NS(took_ns));
        api_reply(d->call, &wire_defragment_response, &out);
    }
}

/* ---- HashKV ---- */

struct hash_call {
    struct kv_hash hash;
    struct list link; /* in api.hashing */
    struct api *api;
    struct rpc_call *call;
    uint64_t begun_ns;
};

static void reply_hash(struct api *a, struct rpc_call *call, const struct kv_hash_value *v)
{
    struct pb_response_header header = api_header(a);
    struct pb_hash_kv_response out = {.header = &header,
                                      .hash = v->hash,
                                      .compact_revision = v->compacted,
                                      .hash_revision = v->revision};
    api_reply(call, &wire_hash_kv_response, &out);
}

static void hash_done(struct kv_hash *hash, enum rc rc)
{
    struct hash_call *h = CONTAINER_OF(hash, struct hash_call, hash);
    list_remove(&h->link);
    h->api->hashing_n--;
    if (rc == RC_OK) {
        env_observe_ns(h->api->opt.env, hash_rev, env_now_ns(h->api->opt.env) - h->begun_ns);
        reply_hash(h->api, h->call, &hash->value);
        return;
    }
    rpc_fail_etcd(h->call, ETCD_CORRUPT, "the stored data is damaged");
}

void serve_hash_kv(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_hash_kv_request r;
    bool known;
    if (!api_decode(call, &wire_hash_kv_request, message, &r))
        return;
    if (a->hashing_n >= API_HASHES_MAX) {
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                      "too many HashKV requests are in progress; try again");
        return;
    }
    struct hash_call *h = arena_zalloc(&call->arena, sizeof(*h));
    h->hash.done = hash_done;
    h->api = a;
    h->call = call;
    h->begun_ns = env_now_ns(a->opt.env);
    enum etcd_error e = kv_hash_begin(state_kv(a->state), r.revision, &h->hash, &known);
    if (e != ETCD_OK) {
        rpc_fail_etcd(call, e, NULL);
        return;
    }
    if (known) {
        reply_hash(a, call, &h->hash.value);
        return;
    }
    list_add_tail(&a->hashing, &h->link);
    a->hashing_n++;
}

/* ---- MoveLeader ---- */

/* A MoveLeader call in progress, allocated in the call's arena. */
struct move {
    struct list link; /* in api.moving */
    struct timer poll_timer;
    struct api *api;
    struct rpc_call *call;
    uint64_t to;
    unsigned polls;
};

#define MOVE_POLL_MS   10u
#define MOVE_POLLS_MAX 500u

static void schedule_move_poll(struct move *m)
{
    env_after(m->api->opt.env, &m->poll_timer, (uint64_t)MOVE_POLL_MS * NS_PER_MS);
}

/* Poll until the target member is the leader, then answer the call. */
static void on_move_poll(struct timer *t)
{
    struct move *m = CONTAINER_OF(t, struct move, poll_timer);
    const struct pb_move_leader_response out = {0};
    bool leads = consensus_leader(m->api->consensus) == m->to;
    if (!leads && ++m->polls <= MOVE_POLLS_MAX) {
        schedule_move_poll(m);
        return;
    }
    list_remove(&m->link);
    if (leads)
        api_reply(m->call, &wire_move_leader_response, &out);
    else
        rpc_fail_etcd(
            m->call, ETCD_TIMEOUT,
            "the leader did not change: check that the target member is running and reachable");
}

void serve_move_leader(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_move_leader_request r;
    struct move *m = arena_alloc(&call->arena, sizeof(*m));
    if (!api_decode(call, &wire_move_leader_request, message, &r))
        return;
    if (!consensus_is_leader(a->consensus)) {
        rpc_fail_etcd(call, ETCD_NOT_LEADER, NULL);
        return;
    }
    struct condition target;
    if (r.target_id != a->opt.self.id && member_condition(a->member, r.target_id, &target) &&
        target.disk == DISK_HUNG) {
        rpc_fail_etcd(call, ETCD_BAD_LEADER_TRANSFEREE,
                      "that member's disk does not respond; choose another member");
        return;
    }
    enum rc rc = member_transfer(a->member, r.target_id, MOVE_OPERATOR);
    if (rc != RC_OK) {
        rpc_fail_etcd(call, ETCD_BAD_LEADER_TRANSFEREE,
                      rc == RC_NOT_LEADER ? "another leadership transfer is in progress; try again"
                                          : "no voting member has this ID");
        return;
    }
    *m = (struct move){.poll_timer.fire = on_move_poll, .api = a, .call = call, .to = r.target_id};
    list_add_tail(&a->moving, &m->link);
    on_move_poll(&m->poll_timer);
}

/* ---- Downgrade ---- */

/* Return the cluster version without its patch number, such as "3.7", as in etcd's
 * DowngradeResponse. */
static struct slice cluster_version(const struct api *a)
{
    const char *full = api_cluster_version(a);
    return slice_of((const uint8_t *)full, (size_t)(strrchr(full, '.') - full));
}

static void reply_downgrade(struct api *a, struct rpc_call *call)
{
    struct pb_response_header header = api_header(a);
    struct pb_downgrade_response out = {.header = &header, .version = cluster_version(a)};
    api_reply(call, &wire_downgrade_response, &out);
}

static void propose_downgrade(struct api *a, struct rpc_call *call, struct slice target)
{
    struct pb_downgrade_info_set_request r = {.enabled = target.n > 0, .ver = target};
    struct buf request = {0};
    wire_encode(&wire_downgrade_info_set_request, &r, &request);
    api_propose(a, call, RAFT_REQUEST_DOWNGRADE_INFO_SET, buf_slice(&request), 0);
    buf_fini(&request);
}

static void downgrade_now(struct api *a, struct rpc_call *call, void *request)
{
    const struct pb_downgrade_request *r = request;
    bool in_progress = state_downgrade(a->state)[0] != '\0';
    unsigned major;
    unsigned minor;
    if (r->action == PB_DOWNGRADE_ACTION_CANCEL) {
        if (in_progress)
            propose_downgrade(a, call, (struct slice){0});
        else
            /* Like etcd, report success if there is nothing to cancel. */
            reply_downgrade(a, call);
        return;
    }
    enum etcd_error e = downgrade_parse(r->version, &major, &minor);
    if (e == ETCD_OK)
        e = downgrade_check(a->opt.etcd_version, major, minor);
    if (e == ETCD_OK && in_progress)
        e = ETCD_DOWNGRADE_IN_PROCESS;
    if (e != ETCD_OK)
        rpc_fail_etcd(call, e, NULL);
    else if (r->action == PB_DOWNGRADE_ACTION_VALIDATE)
        reply_downgrade(a, call);
    else
        propose_downgrade(a, call, r->version);
}

void serve_downgrade(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_downgrade_request *r = arena_alloc(&call->arena, sizeof(*r));
    if (!api_decode(call, &wire_downgrade_request, message, r))
        return;
    if (r->action < PB_DOWNGRADE_ACTION_VALIDATE || r->action > PB_DOWNGRADE_ACTION_CANCEL)
        rpc_fail(call, GRPC_UNKNOWN, "etcdserver: unknown method", NULL);
    else
        api_read(a, call, false, downgrade_now, r);
}

/* ---- Shutdown ---- */

void api_stop_maintenance(struct api *a)
{
    for (struct list *item = list_pop(&a->hashing); item; item = list_pop(&a->hashing)) {
        struct hash_call *h = CONTAINER_OF(item, struct hash_call, link);
        kv_hash_cancel(&h->hash);
        rpc_fail_etcd(h->call, ETCD_STOPPED, NULL);
    }
    for (struct list *item = list_pop(&a->moving); item; item = list_pop(&a->moving)) {
        struct move *m = CONTAINER_OF(item, struct move, link);
        timer_stop(a->opt.env->timers, &m->poll_timer);
        rpc_fail_etcd(m->call, ETCD_STOPPED, NULL);
    }
}
