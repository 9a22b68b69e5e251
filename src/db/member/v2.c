/* Proposes writes to the v2 store: client requests, and the leader's entries that expire nodes. */
#include "db/member/v2.h"

#include "core/base/must.h"
#include "db/member/inner.h"
#include "db/state/alarm.h"
#include "db/v2store/store.h"

/* Return the number of v2 nodes that the request deletes, or an upper bound. Counting the nodes of
 * a large directory is slow. So if there is disk space to delete all nodes of the store, return
 * their total instead. */
static uint64_t deletes_of(struct member *m, const struct v2_request *r)
{
    const struct v2_store *s = state_v2(m->state);
    uint64_t n = v2_deletes(s, r, STATE_DELETES_FREE + 1);
    if (n <= STATE_DELETES_FREE)
        return n;
    return state_can_delete(m->state, m->deletes + v2_nodes(s)) ? v2_nodes(s)
                                                                : v2_deletes(s, r, UINT64_MAX);
}

bool member_propose_v2(struct member *m, struct member_proposal *p, const struct v2_request *r,
                       uint64_t origin)
{
    AUTO(buf_fini) struct buf body = {0};
    struct state_reply refusal = {.error = alarm_refusal(m->state, RAFT_REQUEST_V2, 0)};
    if (refusal.error == ETCD_OK && v2_request_encode(r, &body) != RC_OK)
        refusal.error = ETCD_REQUEST_TOO_LARGE;
    if (refusal.error != ETCD_OK) {
        p->ops->done(p, &refusal, MEMBER_WHY_ERROR);
        return false;
    }
    return member_propose(m, p,
                          &(struct member_request){.field = RAFT_REQUEST_V2,
                                                   .body = buf_slice(&body),
                                                   .author = r->user,
                                                   .new_bytes = v2_request_cost(r),
                                                   .deletes = deletes_of(m, r),
                                                   .origin = origin});
}

/* ---- Expiry ---- */

static void expired(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct member *m = CONTAINER_OF(p, struct member, expiry.proposal);
    (void)why;
    buf_fini(&reply->body);
    m->expiry.out = false;
    if (reply->error != ETCD_OK)
        m->expiry.again_ns = env_now_ns(m->env) + EXPIRY_POLL_NS;
}

static bool propose_expiry(struct member *m, int64_t now_ns)
{
    static const struct member_proposal_ops ops = {.done = expired};
    AUTO(buf_fini) struct buf body = {0};
    if (alarm_refusal(m->state, RAFT_REQUEST_V2, 0) != ETCD_OK)
        return false;
    enum rc rc =
        v2_request_encode(&(struct v2_request){.method = V2_EXPIRE, .now_ns = now_ns}, &body);
    must(rc == RC_OK);
    m->expiry.proposal = (struct member_proposal){.ops = &ops};
    return member_propose_now(m, &m->expiry.proposal, RAFT_REQUEST_V2, buf_slice(&body));
}

/* The timer only wakes the event loop, which then calls expiry_step. */
static void wake(struct timer *t)
{
    (void)t;
}

void expiry_step(struct member *m)
{
    int64_t next_ns;
    if (m->expiry.out || !m->expires_leases || !v2_next_expiration(state_v2(m->state), &next_ns))
        return;
    int64_t now_ns = (int64_t)m->env->clock->wall_ns(m->env->clock);
    uint64_t wait_ns = EXPIRY_POLL_NS;
    if (next_ns > now_ns && (uint64_t)next_ns - (uint64_t)now_ns < wait_ns)
        wait_ns = (uint64_t)next_ns - (uint64_t)now_ns;
    if (next_ns <= now_ns && env_now_ns(m->env) >= m->expiry.again_ns)
        m->expiry.out = propose_expiry(m, now_ns);
    m->expiry.poll.fire = wake;
    if (!timer_active(&m->expiry.poll) || m->expiry.poll.due_ns > env_now_ns(m->env) + wait_ns)
        env_after(m->env, &m->expiry.poll, wait_ns);
}
