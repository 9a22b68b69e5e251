#include "ssh/proto/share.h"

#include "ssh/proto/inner.h"

#define SLICE_NS (SSH_SLICE_US * 1000ull)
/* If no session has used CPU time for this long, the sessions' shared CPU time budget is reset. */
#define REST_NS NS_PER_MS

static void await_slice(struct ssh_share *share)
{
    if (!timer_active(&share->next_slice))
        env_after(share->env, &share->next_slice, 0);
}

static bool has_waiting(const struct ssh_share *share)
{
    return !list_empty(&share->logins) || !list_empty(&share->waiting);
}

static bool is_logging_in(const struct ssh_session *s)
{
    return s->phase < PHASE_READY && s->turns < SSH_LOGIN_TURNS;
}

static void on_next_slice(struct timer *t)
{
    struct ssh_share *share = CONTAINER_OF(t, struct ssh_share, next_slice);
    share->used_ns = 0;
    while (share->used_ns < SLICE_NS && has_waiting(share)) {
        struct list *queue = list_empty(&share->logins) ? &share->waiting : &share->logins;
        struct ssh_session *s = CONTAINER_OF(queue->next, struct ssh_session, in_share);
        list_remove(&s->in_share);
        share->serving = s;
        /* Resume the session now. share_allows lets share->serving run even while other sessions
         * are waiting. */
        s->soon.fire(&s->soon);
    }
    share->serving = NULL;
    if (has_waiting(share))
        await_slice(share);
}

void ssh_share_init(struct ssh_share *share, struct env *env)
{
    *share = (struct ssh_share){.env = env, .next_slice.fire = on_next_slice};
    list_init(&share->logins);
    list_init(&share->waiting);
}

void ssh_share_fini(struct ssh_share *share)
{
    timer_stop(share->env->timers, &share->next_slice);
}

void ssh_session_share(struct ssh_session *s, struct ssh_share *share)
{
    bool waits = !list_empty(&s->in_share);
    list_remove(&s->in_share);
    s->share = share;
    if (waits)
        env_after(s->env, &s->soon, 0);
}

bool ssh_session_delays_login(const struct ssh_session *s, bool has_unread)
{
    return is_logging_in(s) &&
           (has_unread || s->early.n > 0 || s->asking || s->layer.ops->pending(&s->layer));
}

bool share_allows(struct ssh_session *s)
{
    struct ssh_share *share = s->share;
    if (!share)
        return true;
    s->begun_ns = env_now_ns(s->env);
    if (!share->serving && s->begun_ns - share->last_ns > REST_NS)
        share->used_ns = 0;
    if (share->used_ns < SLICE_NS && (share->serving == s || !has_waiting(share))) {
        s->turns++;
        return true;
    }
    bool goes_first = is_logging_in(s) && s->facts.id.n > 0;
    if (list_empty(&s->in_share))
        list_add_tail(goes_first ? &share->logins : &share->waiting, &s->in_share);
    await_slice(share);
    return false;
}

void share_charge(struct ssh_session *s)
{
    struct ssh_share *share = s->share;
    if (!share)
        return;
    share->last_ns = env_now_ns(s->env);
    share->used_ns += share->last_ns - s->begun_ns;
    s->begun_ns = share->last_ns;
}
