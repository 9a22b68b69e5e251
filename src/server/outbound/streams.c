#include "server/outbound/streams.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "net/io/dial.h"
#include "net/stream/splice.h"
#include "server/outbound/targets.h"
#include "server/v3/invitee.h"

#include <stdio.h>
#include <stdlib.h>

#define WAIT_STEP_MS 50u

/* A stream goes through these states in order, and can skip to STREAM_REFUSED before it is open. */
enum stream_state { STREAM_READING, STREAM_WAITING, STREAM_CALLING, STREAM_OPEN, STREAM_REFUSED };

struct stream {
    struct layer layer; /* on the client's connection; layer.below is NULL after it has closed */
    struct outbound_streams *all;
    struct list item; /* in all->open, from STREAM_WAITING on */
    enum stream_state state;
    struct timer timer;
    uint64_t deadline_ns; /* of STREAM_WAITING */
    struct buf user;
    uint64_t user_hash; /* users with equal hashes would only share their limits */
    struct buf request;
    struct buf reply;
    struct address to;
    uint64_t member;
    struct splice *splice; /* end 0 is the client's, and end 1 is the member's */
};

static struct stream *stream_of(struct layer *l)
{
    return CONTAINER_OF(l, struct stream, layer);
}

static void stream_free(struct stream *s)
{
    timer_stop(s->all->env->timers, &s->timer);
    list_remove(&s->item);
    buf_fini(&s->user);
    buf_fini(&s->request);
    buf_fini(&s->reply);
    free(s);
}

static void start_timer(struct stream *s, uint32_t ms)
{
    env_after(s->all->env, &s->timer, (uint64_t)ms * NS_PER_MS);
}

static void refuse(struct stream *s, enum outbound_result result)
{
    struct outbound_streams *all = s->all;
    struct outbound_reply reply = {.result = result};
    uint64_t self = 0;
    const struct members *list = all->opt.members(all->opt.arg, &self);
    if (list && result != OUTBOUND_DENIED && result != OUTBOUND_MALFORMED)
        outbound_targets_suggest(list, self, &reply);
    /* Between two sites, a missing link is normal, and the client asks another member. */
    uint64_t count =
        result == OUTBOUND_NO_LINK ? 0 : log_window_due(&all->refusals, env_now_ns(all->env));
    if (count > 0)
        log_warn(all->env->log, "outbound.stream_refused", "user", BYTES(buf_slice(&s->user)),
                 "host", STR(s->to.name), "port", U64(s->to.port), "reason",
                 STR(outbound_result_word(result)), "count", U64(count));
    s->state = STREAM_REFUSED;
    timer_stop(all->env->timers, &s->timer);
    list_remove(&s->item);
    outbound_reply_write(&reply, &s->reply);
    s->layer.below->wake(s->layer.below);
    s->layer.below->finish(s->layer.below);
}

/* ---- Limits ---- */

static bool has_room(const struct stream *s)
{
    size_t total = 0;
    size_t own = 0;
    list_each (item, &s->all->open) {
        total++;
        own += CONTAINER_OF(item, struct stream, item)->user_hash == s->user_hash;
    }
    return total < OUTBOUND_STREAMS_MAX && own < OUTBOUND_USER_STREAMS_MAX;
}

static bool has_few_calls(const struct stream *s)
{
    size_t total = 0;
    size_t own = 0;
    list_each (item, &s->all->open) {
        const struct stream *other = CONTAINER_OF(item, struct stream, item);
        if (other->state == STREAM_CALLING && other->member == s->member) {
            total++;
            own += other->user_hash == s->user_hash;
        }
    }
    return total < OUTBOUND_CALLS_MAX && own < OUTBOUND_USER_CALLS_MAX;
}

/* Count one call-back, unless it would exceed a rate. */
static bool take_rate(const struct stream *s, uint64_t now_ns)
{
    struct outbound_streams *all = s->all;
    size_t own = 0;
    for (size_t i = 0; i < ARRAY_LEN(all->recent); i++)
        own += all->recent[i].until_ns > now_ns && all->recent[i].user == s->user_hash;
    if (all->recent[all->oldest].until_ns > now_ns || own >= OUTBOUND_USER_CALLS_PER_S)
        return false;
    all->recent[all->oldest] = (struct outbound_call){s->user_hash, now_ns + NS_PER_S};
    all->oldest = (all->oldest + 1) % ARRAY_LEN(all->recent);
    return true;
}

/* ---- The member's side ---- */

static void on_splice_done(void *arg, const struct splice *splice, enum rc why)
{
    (void)splice;
    (void)why;
    stream_free(arg);
}

static struct layer *on_called_back(void *arg, struct io_conn *conn, struct slice peer)
{
    struct stream *s = arg;
    (void)conn;
    (void)peer;
    if (!s->layer.below) {
        stream_free(s);
        return NULL;
    }
    log_debug(s->all->env->log, "outbound.stream_opened", "user", BYTES(buf_slice(&s->user)),
              "host", STR(s->to.name), "port", U64(s->to.port));
    s->state = STREAM_OPEN;
    s->splice = splice_new(&(struct splice_options){
        .env = s->all->env, .arg = s, .done = on_splice_done, .pause_early = true});
    splice_end(s->splice, 0)->below = s->layer.below;
    outbound_reply_write(&(struct outbound_reply){.result = OUTBOUND_OK}, &s->reply);
    s->layer.below->wake(s->layer.below);
    start_timer(s, OUTBOUND_CHECK_MS);
    return splice_end(s->splice, 1);
}

static void on_not_called_back(void *arg, enum rc rc, const char *why)
{
    struct stream *s = arg;
    (void)why;
    if (s->layer.below)
        refuse(s, rc == RC_TIMEOUT ? OUTBOUND_NO_ANSWER : OUTBOUND_NO_LINK);
    else
        stream_free(s);
}

/* The dial is never canceled. A client that disconnects early must not escape the limits, because
 * the outbound member calls back anyway. */
static void call_or_wait(struct stream *s)
{
    uint64_t now_ns = env_now_ns(s->all->env);
    char port[8];
    if (has_few_calls(s) && take_rate(s, now_ns)) {
        s->state = STREAM_CALLING;
        timer_stop(s->all->env->timers, &s->timer);
        snprintf(port, sizeof(port), "%u", s->to.port);
        (void)io_dial(s->all->opt.loop, &(struct io_dial_options){.host = s->to.name,
                                                                  .port = port,
                                                                  .timeout_ms = OUTBOUND_STEP_MS,
                                                                  .arg = s,
                                                                  .on_connect = on_called_back,
                                                                  .on_fail = on_not_called_back});
    } else if (now_ns < s->deadline_ns) {
        start_timer(s, WAIT_STEP_MS);
    } else {
        refuse(s, OUTBOUND_LIMIT);
    }
}

static void check_member(struct stream *s)
{
    uint64_t self;
    const struct members *list = s->all->opt.members(s->all->opt.arg, &self);
    if (list && outbound_targets_find(list, &s->to) == s->member)
        start_timer(s, OUTBOUND_CHECK_MS);
    else
        splice_cut(s->splice);
}

/* ---- The client's side ---- */

static enum outbound_result check_request(struct stream *s)
{
    uint64_t self;
    if (s->user.n == 0 || invitee_is_user(buf_slice(&s->user)))
        return OUTBOUND_DENIED;
    const struct members *list = s->all->opt.members(s->all->opt.arg, &self);
    if (!list)
        return OUTBOUND_NOT_READY;
    s->member = outbound_targets_find(list, &s->to);
    if (!s->member)
        return OUTBOUND_UNKNOWN;
    return has_room(s) ? OUTBOUND_OK : OUTBOUND_LIMIT;
}

static void read_request(struct stream *s, struct slice in)
{
    buf_append_slice(&s->request, in);
    enum rc rc = outbound_request_read(buf_slice(&s->request), &s->to);
    if (rc == RC_AGAIN)
        return;
    enum outbound_result result = rc == RC_OK ? check_request(s) : OUTBOUND_MALFORMED;
    if (result != OUTBOUND_OK) {
        refuse(s, result);
        return;
    }
    s->state = STREAM_WAITING;
    s->deadline_ns = env_now_ns(s->all->env) + (uint64_t)OUTBOUND_STEP_MS * NS_PER_MS;
    list_add_tail(&s->all->open, &s->item);
    call_or_wait(s);
}

static void on_timer(struct timer *t)
{
    struct stream *s = CONTAINER_OF(t, struct stream, timer);
    if (s->state == STREAM_READING)
        refuse(s, OUTBOUND_MALFORMED);
    else if (s->state == STREAM_WAITING)
        call_or_wait(s);
    else
        check_member(s);
}

static enum rc stream_feed(struct layer *l, struct slice in)
{
    struct stream *s = stream_of(l);
    if (s->splice)
        return splice_end(s->splice, 0)->ops->feed(splice_end(s->splice, 0), in);
    if (s->state != STREAM_READING)
        return RC_PROTOCOL; /* the client must wait for the reply */
    read_request(s, in);
    return RC_OK;
}

static enum rc stream_emit(struct layer *l, struct buf *out, size_t max)
{
    struct stream *s = stream_of(l);
    struct layer *end = s->splice ? splice_end(s->splice, 0) : NULL;
    buf_append_slice(out, buf_slice(&s->reply));
    buf_fini(&s->reply);
    return end ? end->ops->emit(end, out, max) : RC_OK;
}

static bool stream_pending(const struct layer *l)
{
    const struct stream *s = (const void *)l;
    const struct layer *end = s->splice ? splice_end(s->splice, 0) : NULL;
    return s->reply.n > 0 || (end && end->ops->pending(end));
}

static void stream_close(struct layer *l, enum rc why)
{
    struct stream *s = stream_of(l);
    l->below = NULL;
    if (s->splice)
        splice_end(s->splice, 0)->ops->close(splice_end(s->splice, 0), why);
    else if (s->state != STREAM_CALLING)
        stream_free(s);
}

void outbound_streams_init(struct outbound_streams *all, const struct outbound_streams_options *opt)
{
    *all = (struct outbound_streams){.opt = *opt, .env = io_loop_env(opt->loop)};
    list_init(&all->open);
}

struct layer *outbound_streams_accept(struct outbound_streams *all, struct slice user)
{
    /* Without half-close, a stream ends with its client even if the member is silent. */
    static const struct layer_ops ops = {stream_feed, stream_emit, stream_pending, stream_close,
                                         NULL};
    struct stream *s = mem_alloc(sizeof(*s));
    *s = (struct stream){.layer.ops = &ops,
                         .all = all,
                         .timer.fire = on_timer,
                         .user_hash = fnv_hash(FNV_SEED, user)};
    list_init(&s->item);
    buf_append_slice(&s->user, user);
    start_timer(s, OUTBOUND_STEP_MS);
    return &s->layer;
}
