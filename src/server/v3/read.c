/* Makes a client's linearizable read wait until the member confirms that its state is up to
 * date. */
#include "server/v3/inner.h"
#include "server/v3/latency.h"

struct read { /* allocated in the call's arena */
    struct member_read waiting;
    struct api *api;
    struct rpc_call *call;
    void (*fn)(struct api *a, struct rpc_call *call, void *request);
    void *request;
};

static void read_done(struct member_read *waiting, enum rc rc)
{
    struct read *r = CONTAINER_OF(waiting, struct read, waiting);
    bool leaderless = r->call->method->spec->leader && consensus_leader(r->api->consensus) == 0;
    /* Record the latency, except for a successful Range or Txn, whose handler records it. */
    if (rc != RC_OK || r->call->method->spec->entry)
        latency_read(r->api, r->call->method->spec, r->call->in.begun_ns, rc == RC_OK);
    /* Check the user's memory limit again. The check on arrival could not count the response, and
     * many waiting reads can build their responses at once. */
    if (rc == RC_OK && r->api->throttle.by_user &&
        !request_cost_estimate(r->call->method->spec, 0).exempt &&
        !user_share_admit_bytes(r->api, r->call, 0))
        return;
    if (rc == RC_OK)
        r->fn(r->api, r->call, r->request);
    else if (rc == RC_TIMEOUT)
        rpc_fail_etcd(r->call, leaderless ? ETCD_NO_LEADER : ETCD_TIMEOUT,
                      api_explain_voters(r->api));
    else
        rpc_fail_etcd(r->call, ETCD_STOPPED, NULL);
}

void api_read(struct api *a, struct rpc_call *call, bool serializable,
              void (*fn)(struct api *a, struct rpc_call *call, void *request), void *request)
{
    if (serializable) {
        fn(a, call, request);
        return;
    }
    struct read *r = arena_alloc(&call->arena, sizeof(*r));
    *r = (struct read){
        .waiting.done = read_done, .api = a, .call = call, .fn = fn, .request = request};
    member_read(a->member, &r->waiting);
}
