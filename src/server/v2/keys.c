#include "server/v2/keys.h"

#include "core/text/json_write.h"
#include "db/member/v2.h"
#include "db/state/v2.h"
#include "db/v2store/store.h"
#include "server/v2/gate.h"
#include "server/v2/list.h"
#include "server/v2/rights.h"
#include "server/v2/stream.h"

struct keys_request { /* allocated in the call's arena */
    struct v2_call *call;
    struct v2_form form;
    enum v2_counted kind;
    uint64_t begun_ns;
    union {
        struct member_proposal proposal;
        struct member_read read;
    };
};

/* ---- Responses ---- */

static struct v2_reply refusal(struct v2_refusal no)
{
    struct v2_reply reply = {.status = v2_status(&(struct v2_outcome){.code = no.code}),
                             .cluster = true,
                             .indexed = true};
    v2_error_json(&reply.body, no.code, slice_str(no.cause), 0);
    if (no.explain) {
        reply.body.n -= strlen("}\n");
        buf_append_str(&reply.body, ",\"explain\":");
        json_quote(&reply.body, JSON_V2, slice_str(no.explain));
        buf_append_str(&reply.body, "}\n");
    }
    return reply;
}

void v2_keys_refuse(struct v2_call *call, struct v2_refusal no)
{
    struct v2_reply reply = refusal(no);
    v2_call_answer(call, &reply);
}

/* Authorize the request. On denial, end the call and return false. */
static bool is_allowed(const struct keys_request *q)
{
    if (v2_rights_key(q->call, q->form.request.recursive))
        return true;
    v2_rights_log_key(q->call);
    v2_keys_refuse(q->call, (struct v2_refusal){V2_UNAUTHORIZED, "Insufficient credentials"});
    return false;
}

static void count_end(const struct keys_request *q, unsigned status)
{
    v2_counts_end(&q->call->v2->counts, q->kind, status,
                  env_now_ns(q->call->api->opt.env) - q->begun_ns);
}

static void answer(struct keys_request *q, const struct v2_outcome *outcome, struct buf *body)
{
    struct v2_reply reply = {.status = v2_status(outcome),
                             .cluster = true,
                             .indexed = true,
                             .raft = outcome->code == V2_OK,
                             .index = outcome->index,
                             .body = *body};
    *body = (struct buf){0};
    count_end(q, reply.status);
    v2_call_answer(q->call, &reply);
}

static struct v2_refusal of_member(enum etcd_error e, const char *explain)
{
    /* Avoid status 500 here: clients would retry the oversized request on every member. */
    if (e == ETCD_REQUEST_TOO_LARGE)
        return (struct v2_refusal){V2_INVALID_FORM, etcd_error_text(e), explain};
    if (e == ETCD_NOT_PROPOSED) /* etcd's v2 API lacks this error, so report a timeout */
        e = ETCD_TIMEOUT;
    return (struct v2_refusal){V2_RAFT_INTERNAL, etcd_error_text(e), explain};
}

static void fail(struct keys_request *q, enum etcd_error e, const char *explain)
{
    struct v2_reply reply = refusal(of_member(e, explain));
    count_end(q, reply.status);
    v2_call_answer(q->call, &reply);
}

/* Report whether too little memory is left to build a response. The check at admission is not
 * enough, because many waiting requests can complete at once, each with a large value. */
static bool is_short_of_memory(const struct api *a)
{
    return api_reply_room(a) <= API_WHOLE_BYTES_MAX;
}

static int64_t wall_ns(const struct api *a)
{
    return (int64_t)a->opt.env->clock->wall_ns(a->opt.env->clock);
}

/* ---- Reads ---- */

/* Answer a HEAD request for a large value without building the JSON body. As in etcd, the response
 * has no Content-Length. Return false for any other request. */
static bool answers_long_head(struct keys_request *q, const struct v2_query *query)
{
    struct v2_call *call = q->call;
    struct v2_store *store = state_v2(call->api->state);
    struct v2_outcome outcome;
    struct v2_node node;
    if (call->method != V2_CALL_HEAD || !v2_find(store, V2_KEYS, query->path, &node) ||
        node.value.n <= API_WHOLE_BYTES_MAX)
        return false;
    v2_get(store, query, &outcome, NULL);
    count_end(q, v2_status(&outcome));
    call->closed = NULL;
    v2_call_begin(call, &(struct v2_reply){.status = v2_status(&outcome),
                                           .cluster = true,
                                           .indexed = true,
                                           .raft = true,
                                           .index = outcome.index});
    v2_call_end(call, true);
    return true;
}

static void get(struct keys_request *q)
{
    struct api *a = q->call->api;
    struct v2_outcome outcome;
    struct buf body = {0};
    const struct v2_query query = {
        .path = q->call->path, .recursive = q->form.request.recursive, .now_ns = wall_ns(a)};
    if (is_short_of_memory(a)) {
        fail(q, ETCD_REQUEST_TOO_MANY_REQUESTS,
             "the server has no memory left for responses, because other clients are not reading "
             "their responses; try again");
        return;
    }
    q->call->v2->counts.reads[query.recursive]++;
    if (answers_long_head(q, &query))
        return;
    if (v2_get_value(state_v2(a->state), &query, &outcome, &body)) {
        answer(q, &outcome, &body);
        return;
    }
    count_end(q, 200);
    v2_list_answer(q->call, v2_listing_new(state_v2(a->state), &query));
}

static void read_done(struct member_read *read, enum rc rc)
{
    struct keys_request *q = CONTAINER_OF(read, struct keys_request, read);
    if (rc == RC_OK && !is_allowed(q)) /* permissions may have changed during the read */
        return;
    if (rc == RC_OK)
        get(q);
    else if (rc == RC_TIMEOUT)
        fail(q, ETCD_TIMEOUT, api_explain_voters(q->call->api));
    else
        fail(q, ETCD_STOPPED, NULL);
}

static void read_closed(struct v2_call *call)
{
    struct keys_request *q = call->user;
    member_read_cancel(&q->read);
    v2_call_end(call, false);
}

/* ---- Writes ---- */

static void write_begin(struct member_proposal *p, struct state_reply *reply)
{
    const struct v2_call *call = CONTAINER_OF(p, struct keys_request, proposal)->call;
    reply->skip_body = !call->http;
    reply->room = is_short_of_memory(call->api) ? API_WHOLE_BYTES_MAX : 0;
}

static void write_done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct keys_request *q = CONTAINER_OF(p, struct keys_request, proposal);
    if (reply->v2.code == V2_TEST_FAILED &&
        state_v2_is_outdated(q->call->api->state, &q->form.request)) {
        buf_fini(&reply->body);
        if (!v2_gate_retry(q->call, q))
            fail(q, ETCD_REQUEST_TOO_MANY_REQUESTS, V2_GATE_RETRIES_EXHAUSTED);
        return;
    }
    if (reply->too_large ||
        (reply->body.n > API_WHOLE_BYTES_MAX && is_short_of_memory(q->call->api))) {
        buf_fini(&reply->body);
        count_end(q, v2_status(&reply->v2));
        /* The response is too large to send. Close the connection, because an error response would
         * wrongly say that the write failed. */
        v2_call_end(q->call, false);
        return;
    }
    if (reply->error == ETCD_OK) {
        answer(q, &reply->v2, &reply->body);
        return;
    }
    buf_fini(&reply->body);
    fail(q, reply->error, api_explain_refusal(q->call->api, NULL, why));
}

static void write_late(struct member_proposal *p, enum member_why why)
{
    struct v2_call *call = CONTAINER_OF(p, struct keys_request, proposal)->call;
    struct v2_reply reply = refusal(of_member(ETCD_TIMEOUT, api_explain_late(call->api, why)));
    v2_call_answer_early(call, &reply);
}

static bool write_gone(struct member_proposal *p)
{
    return !CONTAINER_OF(p, struct keys_request, proposal)->call->http;
}

static void propose(struct keys_request *q, enum v2_method method)
{
    static const struct member_proposal_ops ops = {
        .done = write_done, .late = write_late, .begin = write_begin, .gone = write_gone};
    struct v2_call *call = q->call;
    struct v2_request *r = &q->form.request;
    r->method = method;
    r->path = call->path;
    r->user = v2_login_user(call);
    r->now_ns = wall_ns(call->api);
    if (q->form.has_ttl)
        r->expiration_ns = v2_expiration(r->now_ns, q->form.ttl_s);
    state_v2_note_rights(call->api->state, r);
    q->proposal.ops = &ops;
    (void)member_propose_v2(call->api->member, &q->proposal, r, call->origin);
}

/* ---- Entry point ---- */

static enum v2_counted kind_of(const struct keys_request *q)
{
    static const enum v2_counted kinds[] = {[V2_CALL_HEAD] = V2_COUNTED_HEAD,
                                            [V2_CALL_GET] = V2_COUNTED_GET,
                                            [V2_CALL_PUT] = V2_COUNTED_PUT,
                                            [V2_CALL_POST] = V2_COUNTED_POST,
                                            [V2_CALL_DELETE] = V2_COUNTED_DELETE};
    return q->form.quorum ? V2_COUNTED_QUORUM_GET : kinds[q->call->method];
}

static void count_begin(struct api *a, struct keys_request *q)
{
    if (q->call->earlier)
        return;
    q->kind = kind_of(q);
    q->begun_ns = env_now_ns(a->opt.env);
    v2_counts_begin(&q->call->v2->counts, q->kind);
}

/* Report whether the member must catch up before it serves the call. Writes always wait for that.
 * Reads wait only while the v2 store is empty, so that a member that has just joined does not
 * wrongly report that there are no keys. */
static bool must_catch_up(const struct v2_call *call)
{
    bool reads = call->method == V2_CALL_GET || call->method == V2_CALL_HEAD;
    return !call->v2->caught_up &&
           (!reads || v2_index(state_v2(call->api->state)) == V2_FIRST_INDEX);
}

static void not_caught_up(struct v2_call *call, enum etcd_error e, const char *explain)
{
    count_begin(call->api, call->user);
    fail(call->user, e, explain);
}

/* Execute a request that has been authorized. */
static void dispatch_request(struct v2_call *call)
{
    struct keys_request *q = call->user;
    struct api *a = call->api;
    if (!call->http) { /* the client is gone, and q->form points into its freed HTTP request */
        v2_call_end(call, false);
        return;
    }
    if (must_catch_up(call)) {
        v2_gate_catch_up(call, not_caught_up);
        return;
    }
    if (q->form.wait) {
        v2_stream_begin(call, &q->form);
        return;
    }
    count_begin(a, q);
    if (call->method == V2_CALL_PUT) {
        propose(q, V2_PUT);
    } else if (call->method == V2_CALL_POST) {
        propose(q, V2_POST);
    } else if (call->method == V2_CALL_DELETE) {
        propose(q, V2_DELETE);
    } else if (q->form.quorum) {
        q->read = (struct member_read){.done = read_done};
        call->closed = read_closed;
        member_read(a->member, &q->read);
    } else {
        get(q);
    }
}

void v2_keys_serve(struct v2_call *call)
{
    struct keys_request *q = call->earlier;
    struct v2_refusal no = {V2_OK};
    if (!q) {
        q = arena_alloc(&call->arena, sizeof(*q));
        q->call = call;
        no = v2_form_read(call->http, call->method, &call->arena, &q->form);
    }
    call->user = q;
    if (no.code != V2_OK)
        v2_keys_refuse(call, no);
    else if (is_allowed(q))
        dispatch_request(call);
}
