/* The Election service (etcd's v3election.proto). */
#include "core/base/mem.h"
#include "server/v3/access.h"
#include "server/v3/lock_waiter.h"

#include <stdlib.h>

#define PATH_RANGE "/etcdserverpb.KV/Range"
#define PATH_TXN   "/etcdserverpb.KV/Txn"

/* ---- Campaign ---- */

static void campaign_done(struct lock_waiter *c, const char *error, const char *explain)
{
    struct rpc_call *call = c->client;
    if (error) {
        lock_refuse(call, error, explain);
    } else {
        struct pb_leader_key leader = {
            .name = c->name, .key = buf_slice(&c->key), .rev = c->revision, .lease = c->lease};
        const struct pb_campaign_response out = {.header = &c->joined, .leader = &leader};
        api_reply(call, &wire_campaign_response, &out);
    }
    lock_waiter_end(c);
    free(c);
}

void serve_campaign(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_campaign_request r;
    if (!api_decode(call, &wire_campaign_request, message, &r))
        return;
    struct lock_waiter *c = mem_alloc(sizeof(*c));
    *c = (struct lock_waiter){.api = arg,
                              .client = call,
                              .name = r.name,
                              .value = r.value,
                              .lease = r.lease,
                              .proclaim = true,
                              .done = campaign_done};
    call->user = c;
    lock_waiter_begin(c);
}

/* ---- Proclaim, Resign and Leader, which use internal calls to the KV service ---- */

struct election_call {
    struct internal_call internal_call;
    struct api *api;
    struct rpc_call *call;
    struct pb_proclaim_request proclaim;
};

static struct election_call *new_election_call(struct api *a, struct rpc_call *call,
                                               void (*done)(struct internal_call *e,
                                                            const struct internal_answer *answer))
{
    struct election_call *k = arena_zalloc(&call->arena, sizeof(*k));
    k->api = a;
    k->call = call;
    k->internal_call.done = done;
    return k;
}

/* Start a transaction that executes `op` only if `leader` still leads the election, that is, if its
 * key still has the same create revision. */
static void ask_leader(struct election_call *k, const struct pb_leader_key *leader,
                       struct pb_request_op *op)
{
    struct pb_compare same = {.target = PB_COMPARE_TARGET_CREATE,
                              .key = leader->key,
                              .target_union_case = PB_TARGET_CREATE_REVISION,
                              .create_revision = leader->rev};
    const struct pb_txn_request txn = {
        .compare = &same, .compare_n = 1, .success = op, .success_n = 1};
    internal_call_begin(&k->internal_call, k->api, k->call, PATH_TXN, &wire_txn_request, &txn);
}

/* Decode the response to an internal call. On an error, fail the client's call and return false. */
static bool answered(const struct election_call *k, const struct internal_answer *answer,
                     const struct wire_message *m, void *out)
{
    if (answer->code == GRPC_OK)
        return api_decode(k->call, m, answer->message, out);
    lock_refuse(k->call, answer->text, answer->explain);
    return false;
}

static void proclaimed(struct internal_call *e, const struct internal_answer *answer)
{
    const struct election_call *k = CONTAINER_OF(e, struct election_call, internal_call);
    struct pb_txn_response r;
    if (!answered(k, answer, &wire_txn_response, &r))
        return;
    const struct pb_proclaim_response out = {.header = r.header};
    if (r.succeeded)
        api_reply(k->call, &wire_proclaim_response, &out);
    else
        lock_refuse(k->call, etcd_error_text(ETCD_ELECTION_NOT_LEADER), NULL);
}

static void proclaim(struct election_call *k)
{
    const struct pb_leader_key *leader = k->proclaim.leader;
    struct pb_put_request put = {
        .key = leader->key, .value = k->proclaim.value, .lease = leader->lease};
    struct pb_request_op op = {.request_case = PB_OP_PUT, .request_put = &put};
    k->internal_call.done = proclaimed;
    ask_leader(k, leader, &op);
}

static void session_made(struct internal_call *e, const struct internal_answer *answer)
{
    struct election_call *k = CONTAINER_OF(e, struct election_call, internal_call);
    struct pb_lease_grant_response r;
    if (!answered(k, answer, &wire_lease_grant_response, &r))
        return;
    k->proclaim.leader->lease = r.id;
    proclaim(k);
}

void serve_proclaim(void *arg, struct rpc_call *call, struct slice message)
{
    const struct pb_lease_grant_request session = {.ttl = LOCK_SESSION_TTL};
    struct election_call *k = new_election_call(arg, call, session_made);
    if (!api_decode(call, &wire_proclaim_request, message, &k->proclaim))
        return;
    if (!k->proclaim.leader)
        lock_refuse(call, etcd_error_text(ETCD_ELECTION_LEADER_MISSING), NULL);
    else if (k->proclaim.leader->lease != 0)
        proclaim(k);
    else
        internal_call_begin(&k->internal_call, arg, call, "/etcdserverpb.Lease/LeaseGrant",
                            &wire_lease_grant_request, &session);
}

static void resigned(struct internal_call *e, const struct internal_answer *answer)
{
    const struct election_call *k = CONTAINER_OF(e, struct election_call, internal_call);
    struct pb_txn_response r;
    if (!answered(k, answer, &wire_txn_response, &r))
        return;
    const struct pb_resign_response out = {.header = r.header};
    api_reply(k->call, &wire_resign_response, &out);
}

void serve_resign(void *arg, struct rpc_call *call, struct slice message)
{
    struct pb_resign_request r;
    if (!api_decode(call, &wire_resign_request, message, &r))
        return;
    if (!r.leader) {
        lock_refuse(call, etcd_error_text(ETCD_ELECTION_LEADER_MISSING), NULL);
        return;
    }
    struct pb_delete_range_request remove = {.key = r.leader->key};
    struct pb_request_op op = {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &remove};
    ask_leader(new_election_call(arg, call, resigned), r.leader, &op);
}

static void leader_seen(struct internal_call *e, const struct internal_answer *answer)
{
    const struct election_call *k = CONTAINER_OF(e, struct election_call, internal_call);
    struct pb_range_response r;
    if (!answered(k, answer, &wire_range_response, &r))
        return;
    if (r.kvs_n == 0) {
        lock_refuse(k->call, etcd_error_text(ETCD_ELECTION_NO_LEADER), NULL);
        return;
    }
    const struct pb_leader_response out = {.header = r.header, .kv = &r.kvs[0]};
    api_reply(k->call, &wire_leader_response, &out);
}

void serve_leader(void *arg, struct rpc_call *call, struct slice message)
{
    struct buf prefix = {0};
    struct buf end = {0};
    struct pb_leader_request r;
    if (!api_decode(call, &wire_leader_request, message, &r))
        return;
    lock_waiter_prefix(r.name, &prefix, &end);
    const struct pb_range_request first = lock_waiter_first(&prefix, &end);
    internal_call_begin(&new_election_call(arg, call, leader_seen)->internal_call, arg, call,
                        PATH_RANGE, &wire_range_request, &first);
    buf_fini(&prefix);
    buf_fini(&end);
}

/* ---- Observe: a stream of the leader's values ---- */

struct observer {
    struct api *api;
    struct rpc_call *call;
    struct internal_call internal_call;
    struct user_load *user; /* the user against whose watch limit this stream counts; may be NULL */
    struct listener listener; /* watches all keys of the election */
    struct buf prefix;
    struct buf end;
    struct buf leader; /* the leader's key; empty if there is no leader */
    struct user_share_charge charged;
    /* Revision of the last response sent. The listener may still report older changes, which are
     * ignored. */
    int64_t shown;
    struct buf caller; /* the caller's user name (access_note_user) */
    bool behind;       /* the client is slow; read the leader again when its queue drains */
};

static void free_state(struct observer *o)
{
    internal_call_cancel(&o->internal_call);
    listener_end(&o->listener);
    throttle_watch_end(&o->user);
    user_share_release(o->api, &o->charged);
    buf_fini(&o->caller);
    buf_fini(&o->prefix);
    buf_fini(&o->end);
    buf_fini(&o->leader);
    free(o);
}

static void send_leader(struct observer *o, struct pb_response_header header,
                        const struct pb_key_value *pair)
{
    struct pb_key_value kv = *pair;
    const struct pb_leader_response out = {.header = &header, .kv = &kv};
    struct buf body = {0};
    buf_clear(&o->leader);
    buf_append_slice(&o->leader, kv.key);
    o->shown = header.revision;
    rpc_body_begin(&body);
    wire_encode(&wire_leader_response, &out, &body);
    rpc_send(o->call, &body);
}

static void read_leader(struct observer *o)
{
    const struct pb_range_request first = lock_waiter_first(&o->prefix, &o->end);
    if (o->internal_call.call)
        return;
    internal_call_begin(&o->internal_call, o->api, o->call, PATH_RANGE, &wire_range_request,
                        &first);
}

static void on_change(struct listener *l, const struct change *change)
{
    struct observer *o = CONTAINER_OF(l, struct observer, listener);
    struct arena a = {0};
    struct pb_key_value pair;
    bool of_leader = slice_eq(change->key, buf_slice(&o->leader));
    if (o->internal_call.call || o->behind || (o->leader.n > 0 && !of_leader) ||
        change->rev.main <= o->shown)
        return;
    /* Read the election's leader again if its key was deleted. Also do so if the caller has lost
     * its permission or reached its memory limit: the read then fails, which ends the stream. */
    if (change->deleted || user_share_room(o->api, o->call, SHARE_EVENTS) == 0 ||
        !access_still_allows(o->api, buf_slice(&o->caller), AUTH_READ, buf_slice(&o->prefix),
                             buf_slice(&o->end))) {
        buf_clear(&o->leader);
        read_leader(o);
    } else if (rpc_queued(o->call) > RPC_QUEUED_MAX) {
        o->behind = true;
    } else if (wire_decode(&wire_key_value, change->encoded, &a, &pair) == RC_OK) {
        struct pb_response_header header = api_header(o->api);
        header.revision = change->rev.main;
        send_leader(o, header, &pair);
    }
    arena_fini(&a);
}

static void first_seen(struct internal_call *e, const struct internal_answer *answer)
{
    struct observer *o = CONTAINER_OF(e, struct observer, internal_call);
    struct rpc_call *call = o->call;
    struct arena a = {0};
    struct pb_range_response r = {0};
    bool fine = answer->code == GRPC_OK &&
                wire_decode(&wire_range_response, answer->message, &a, &r) == RC_OK;
    if (fine && r.kvs_n > 0)
        send_leader(o, *r.header, &r.kvs[0]);
    arena_fini(&a);
    if (fine)
        return;
    free_state(o);
    rpc_end(call); /* The read failed. Like etcd, end the stream without an error. */
}

void serve_observe(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_leader_request r;
    if (!api_decode(call, &wire_leader_request, message, &r))
        return;
    char explain[USER_LOAD_TEXT_MAX];
    struct user_load *user;
    if (!throttle_watch_begin(&a->throttle, call, &user, explain)) {
        rpc_fail_etcd(call, ETCD_REQUEST_TOO_MANY_REQUESTS, explain);
        return;
    }
    struct observer *o = mem_zalloc(sizeof(*o));
    *o = (struct observer){.api = a, .call = call, .user = user};
    o->internal_call.done = first_seen;
    o->listener.changed = on_change;
    lock_waiter_prefix(r.name, &o->prefix, &o->end);
    access_note_user(a, call, &o->caller);
    /* Count the prefix and range end twice, because the listener keeps copies. */
    user_share_hold(a, call, &o->charged, sizeof(*o) + 2 * (o->prefix.n + o->end.n));
    rpc_message_done(call);
    call->user = o;
    listener_begin(&o->listener, state_kv(a->state), buf_slice(&o->prefix), buf_slice(&o->end));
    read_leader(o);
}

static void observe_drained(void *arg, struct rpc_call *call)
{
    struct observer *o = call->user;
    (void)arg;
    if (!o->behind)
        return;
    o->behind = false;
    read_leader(o);
}

static void observe_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    free_state(call->user);
}

const struct rpc_stream_ops observe_ops = {.drained = observe_drained, .closed = observe_closed};
