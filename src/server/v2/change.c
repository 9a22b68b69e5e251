#include "server/v2/change.h"

#include "core/text/json_write.h"
#include "db/member/v2.h"
#include "db/state/v2.h"
#include "server/v2/rights.h"

/* ---- Failures ---- */

static struct v2_reply failure(enum etcd_error e, const char *explain)
{
    AUTO(buf_fini) struct buf why = {0};
    struct v2_reply reply = {.status = 500, .cluster = true};
    if (e != ETCD_ERROR_COUNT)
        buf_printf(&why, "%s%s", etcd_error_text(e), explain ? ": " : "");
    buf_append_str(&why, explain ? explain : "");
    JSON_WRITE(&reply.body, JSON_V2, "message", STR("Internal Server Error"), "explain",
               BYTES(buf_slice(&why)));
    return reply;
}

void v2_change_fail(struct v2_call *call, enum etcd_error e, const char *explain)
{
    struct v2_reply reply = failure(e, explain);
    v2_call_answer(call, &reply);
}

void v2_change_late(struct v2_call *call, enum member_why why)
{
    struct v2_reply reply = failure(ETCD_TIMEOUT, api_explain_late(call->api, why));
    v2_call_answer_early(call, &reply);
}

bool v2_change_may_continue(struct v2_call *call, enum rc read)
{
    if (read == RC_OK && call->http)
        return true;
    if (read == RC_TIMEOUT)
        v2_change_fail(call, ETCD_TIMEOUT, api_explain_voters(call->api));
    else
        v2_change_fail(call, ETCD_STOPPED, NULL);
    return false;
}

/* ---- The queue of changes, which run one at a time ---- */

static struct v2_change *change_of(struct member_proposal *p)
{
    return CONTAINER_OF(p, struct v2_change, proposal);
}

static struct v2_change *take_next(struct v2_api *v2)
{
    struct list *at = list_pop(&v2->changes.waiting);
    v2->changes.n -= at != NULL;
    return at ? CONTAINER_OF(at, struct v2_change, link) : NULL;
}

static void fail_waiting(struct v2_api *v2, enum etcd_error e, const char *explain)
{
    for (struct v2_change *c; (c = take_next(v2));)
        v2_change_fail(c->call, e, explain);
}

static void run_queue(struct v2_api *v2);

static void answer(struct v2_change *c)
{
    struct v2_reply reply = {.status = c->status, .type = "application/json", .cluster = true};
    buf_append_slice(&reply.body, c->body);
    v2_call_answer(c->call, &reply);
}

static void written(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct v2_change *c = change_of(p);
    struct v2_api *v2 = c->call->v2;
    enum etcd_error e = reply->error;
    buf_fini(&reply->body);
    v2->changes.proposed = false;
    if (e != ETCD_OK) {
        v2_change_fail(c->call, e, api_explain_refusal(v2->api, NULL, why));
    } else if (reply->v2.code == V2_TEST_FAILED || (reply->v2.code == V2_OK && c->status == 0)) {
        /* The change must be retried or needs another write. Put it at the front of the queue. */
        list_add_tail(v2->changes.waiting.next, &c->link);
        v2->changes.n++;
    } else if (reply->v2.code == V2_OK) {
        answer(c);
    } else {
        v2_change_fail(c->call, ETCD_ERROR_COUNT,
                       "the v2 store rejected the change to users or roles");
    }
    if (e == ETCD_STOPPED)
        fail_waiting(v2, e, NULL);
    run_queue(v2);
}

static void late(struct member_proposal *p, enum member_why why)
{
    struct v2_api *v2 = change_of(p)->call->v2;
    v2_change_late(change_of(p)->call, why);
    fail_waiting(v2, ETCD_TIMEOUT,
                 "nothing was changed: an earlier change to users or roles has not finished yet");
}

static bool is_gone(struct member_proposal *p)
{
    return !change_of(p)->call->http;
}

static void take_turn(struct v2_api *v2, struct v2_change *c)
{
    static const struct member_proposal_ops ops = {.done = written, .late = late, .gone = is_gone};
    AUTO(arena_fini) struct arena scratch = {0};
    struct api *a = v2->api;
    struct v2_request write = {.root = V2_ADMIN};
    if (!c->call->http || env_now_ns(a->opt.env) > c->due_ns) {
        v2_change_fail(c->call, ETCD_TIMEOUT,
                       "nothing was changed: too many clients are changing users and roles at "
                       "once; try again");
        return;
    }
    c->status = 0;
    if (!v2_rights_need_root(c->call) ||
        (!v2_rights_lapsed(a, &write) && !c->plan(c, &scratch, &write)))
        return;
    state_v2_note_rights(a->state, &write);
    write.user = v2_login_user(c->call);
    v2->changes.proposed = true;
    c->proposal.ops = &ops;
    (void)member_propose_v2(a->member, &c->proposal, &write, c->call->origin);
}

/* Run the queued changes. `running` prevents recursion, because a proposal may complete immediately
 * and call this function again. */
static void run_queue(struct v2_api *v2)
{
    if (v2->changes.running)
        return;
    v2->changes.running = true;
    for (struct v2_change *c; !v2->changes.proposed && (c = take_next(v2));)
        take_turn(v2, c);
    v2->changes.running = false;
}

/* Queue a change to users or roles once its linearizable read has finished. The read is needed
 * because the change may be refused without reaching the Raft log, and a refusal must not be based
 * on stale data. */
static void read_done(struct member_read *read, enum rc rc)
{
    struct v2_change *c = CONTAINER_OF(read, struct v2_change, read);
    struct v2_api *v2 = c->call->v2;
    if (!v2_change_may_continue(c->call, rc))
        return;
    if (v2->changes.n >= V2_CHANGES_MAX) {
        v2_change_fail(c->call, ETCD_REQUEST_TOO_MANY_REQUESTS,
                       "too many changes to users and roles are queued on this member; try again");
        return;
    }
    list_add_tail(&v2->changes.waiting, &c->link);
    v2->changes.n++;
    run_queue(v2);
}

void v2_change_begin(struct v2_change *c)
{
    struct api *a = c->call->api;
    c->due_ns = env_now_ns(a->opt.env) + (uint64_t)V2_CHANGE_MS_MAX * NS_PER_MS;
    c->read.done = read_done;
    member_read(a->member, &c->read);
}
