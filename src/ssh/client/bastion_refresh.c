/* Updates the host list and the user's SSH certificate by calling bastion_options.refresh on a
 * thread. This happens periodically, and early when a host is failing.
 *
 * At exit, the program waits briefly for that thread, because sshd penalizes abandoned logins. */
#include "ssh/client/bastion_refresh.h"

#include "core/base/compare.h"
#include "net/io/blocking.h"
#include "net/io/workers.h"
#include "ssh/client/bastion_inner.h"

#define CHECK_MS      1000u /* how often the hosts are checked */
#define JOIN_MS       20u   /* how often a running thread is checked */
#define GRACE_MS      4000u /* at exit, a refresh is canceled once it has run this long */
#define DOUBLINGS_MAX 6u    /* the pause after failures doubles at most this many times */

static _Thread_local struct bastion_refresh *current;

bool bastion_refresh_is_canceled(void)
{
    return current && current->ending && blocking_now_ns() >= current->grace_ns;
}

void bastion_refresh_note_failure(void)
{
    if (current)
        current->failed = true;
}

static void *run(void *arg)
{
    struct bastion_refresh *r = arg;
    current = r;
    r->call(r->dir);
    r->finished = true;
    return NULL;
}

static uint64_t in_ms(const struct bastion *b, uint64_t ms)
{
    return env_now_ns(b->env) + ms * NS_PER_MS;
}

bool bastion_refresh_begin(struct bastion *b)
{
    struct bastion_refresh *r = &b->refresh;
    if (r->call && !r->running && !b->draining && env_now_ns(b->env) >= r->allowed_ns) {
        r->finished = false;
        r->failed = false;
        r->grace_ns = blocking_deadline(GRACE_MS);
        r->running = io_thread_start(&r->thread, run, r, "moat-renew") == 0;
        timer_start(b->env->timers, &r->timer, in_ms(b, r->running ? JOIN_MS : CHECK_MS));
    }
    return r->running;
}

/* Report whether the host list and the user's certificate should be updated early. That is so if:
 * - A host failed for a reason other than rejecting the user.
 * - One host rejects the user while another works. If all hosts reject the user, an update would
 *   only add failed logins.
 * - A login is slow while a host that was dialed later already works. Without such a host, the
 *   whole network may be slow. */
static bool has_trouble(struct bastion *b)
{
    bool works = false;
    bool rejected = false;
    bool slow = false;
    list_each (item, &b->hosts) {
        const struct bastion_host *h = CONTAINER_OF(item, struct bastion_host, item);
        bool failed = h->failure.rc != RC_OK && h->failure.rc != RC_CANCELED;
        bool ready = h->link && link_session(h->link);
        if (ready ? slow : failed && !h->rejected)
            return true;
        slow |= h->link && !ready &&
                env_now_ns(b->env) - h->resolved_ns >= (uint64_t)CHECK_MS * NS_PER_MS;
        works |= ready;
        rejected |= h->rejected;
    }
    return works && rejected;
}

static void finish(struct bastion *b)
{
    struct bastion_refresh *r = &b->refresh;
    (void)pthread_join(r->thread, NULL);
    r->running = false;
    r->failures = r->failed ? r->failures + (r->failures < DOUBLINGS_MAX) : 0;
    uint64_t pause_ms = (uint64_t)BASTION_BACKOFF_MS << r->failures;
    /* Each refresh is a login, so a member that stays down must not cause one every few seconds. */
    r->allowed_ns = in_ms(b, has_trouble(b) ? max_u64(pause_ms, SSH_RETRY_WINDOW_MS) : pause_ms);
    r->due_ns = in_ms(b, BASTION_REFRESH_MS);
    list_each (item, &b->hosts)
        bastion_host_hurry(CONTAINER_OF(item, struct bastion_host, item));
}

static void on_timer(struct timer *t)
{
    struct bastion *b = CONTAINER_OF(t, struct bastion, refresh.timer);
    if (b->refresh.running && b->refresh.finished)
        finish(b);
    if (env_now_ns(b->env) >= b->refresh.due_ns || has_trouble(b))
        (void)bastion_refresh_begin(b);
    timer_start(b->env->timers, t, in_ms(b, b->refresh.running ? JOIN_MS : CHECK_MS));
}

void bastion_refresh_init(struct bastion *b, const struct bastion_options *opt)
{
    struct bastion_refresh *r = &b->refresh;
    r->call = opt->refresh;
    r->dir = arena_string(&b->arena, slice_str(opt->refresh_dir));
    r->due_ns = in_ms(b, BASTION_REFRESH_MS);
    r->timer.fire = on_timer;
    timer_start(b->env->timers, &r->timer, in_ms(b, CHECK_MS));
}

void bastion_refresh_note_login(struct bastion *b)
{
    /* Logins work again, so shorten the wait before the next refresh. */
    b->refresh.allowed_ns = min_u64(b->refresh.allowed_ns, in_ms(b, BASTION_BACKOFF_MS));
    if (has_trouble(b))
        (void)bastion_refresh_begin(b);
}

void bastion_refresh_fini(struct bastion *b)
{
    timer_stop(b->env->timers, &b->refresh.timer);
    b->refresh.ending = true;
    if (b->refresh.running)
        (void)pthread_join(b->refresh.thread, NULL);
}
