#include "proxy/grpc/watch_broadcast.h"

#include "core/base/mem.h"
#include "proxy/grpc/namespace.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define NO_WATCH (-1) /* the watch_id of a response about the whole stream */

enum feed_state {
    BROADCAST_UNSENT,  /* the line is not open */
    BROADCAST_PENDING, /* its create is not answered */
    BROADCAST_BEHIND,  /* it has begun in the past */
    BROADCAST_CURRENT, /* the only such for its keys */
};

struct feed {
    struct keyed what;
    struct line *line;
    enum feed_state state;
    struct list link;
    struct list pending;
    struct list subscribers;
    struct map_node by_id;
    int64_t id;
    int64_t start; /* asked for; 0: the next revision */
    int64_t next;  /* it will bring all events from this revision on */
    int64_t until; /* the revision at its creation */
    struct timer quiet;
    size_t charged;
};

static struct subscriber *subscriber_at(struct list *item)
{
    return CONTAINER_OF(item, struct subscriber, link);
}

static uint64_t hash_id(const struct line *l, int64_t id)
{
    return map_hash(&l->by_id, slice_of(&id, sizeof(id)));
}

static struct feed *find_feed(const struct line *l, int64_t id)
{
    for (struct map_node *n = map_find(&l->by_id, hash_id(l, id)); n; n = map_find_next(n))
        if (CONTAINER_OF(n, struct feed, by_id)->id == id)
            return CONTAINER_OF(n, struct feed, by_id);
    return NULL;
}

static void send_request(struct line *l, const struct pb_watch_request *r)
{
    if (l->leg.call)
        client_send(l->leg.call, METHOD_WATCH, r);
}

/* ---- A feed's life ---- */

/* End its watch at the cluster. Not while its create may still be answered. */
static void retire(struct feed *f)
{
    struct line *l = f->line;
    if (f->state == BROADCAST_CURRENT)
        map_remove(&l->current, &f->what.node);
    if (f->state == BROADCAST_CURRENT || f->state == BROADCAST_BEHIND) {
        struct pb_watch_cancel_request cancel = {f->id};
        map_remove(&l->by_id, &f->by_id);
        send_request(l, &(struct pb_watch_request){.request_union_case = PB_WATCH_CANCEL,
                                                   .cancel_request = &cancel});
    }
    list_remove(&f->pending);
    timer_stop(l->proxy->env->timers, &f->quiet);
    f->state = BROADCAST_UNSENT;
}

static void request(struct feed *f, int64_t start)
{
    struct line *l = f->line;
    struct arena arena = {0};
    struct pb_watch_create_request create;
    retire(f);
    if (!l->leg.active)
        upstream_stream_open(&l->leg);
    if (l->leg.call && wire_decode(&wire_watch_create_request, buf_slice(&f->what.key), &arena,
                                   &create) == RC_OK) {
        create.start_revision = f->start = start;
        create.progress_notify = true;
        send_request(l, &(struct pb_watch_request){.request_union_case = PB_WATCH_CREATE,
                                                   .create_request = &create});
        f->state = BROADCAST_PENDING;
        list_add_tail(&l->pending, &f->pending);
    }
    arena_fini(&arena);
}

/* Free it, if nobody needs it and nothing is to come for it. */
static bool drop_if_unused(struct feed *f)
{
    if (!list_empty(&f->subscribers) || f->state == BROADCAST_PENDING || f->line->serving == f)
        return false;
    retire(f);
    list_remove(&f->link);
    f->line->proxy->counts.feeds--;
    grpcproxy_charge(f->line->proxy, &f->charged, 0);
    buf_fini(&f->what.key);
    free(f);
    return true;
}

/* Of two current feeds the one that begins earlier serves all. f may be freed. */
static void make_current(struct feed *f)
{
    struct line *l = f->line;
    struct keyed *found = keyed_find(&l->current, buf_slice(&f->what.key));
    struct feed *other = found ? CONTAINER_OF(found, struct feed, what) : NULL;
    struct feed *kept = other && other->next <= f->next ? other : f;
    struct feed *given = kept == f ? other : f;
    timer_stop(l->proxy->env->timers, &f->quiet);
    if (given) {
        list_each (item, &given->subscribers)
            subscriber_at(item)->feed = kept;
        list_move_all(&kept->subscribers, &given->subscribers);
        (void)drop_if_unused(given);
    }
    if (kept != other) {
        kept->state = BROADCAST_CURRENT;
        keyed_add(&l->current, &kept->what);
    }
}

static void on_quiet(struct timer *t)
{
    make_current(CONTAINER_OF(t, struct feed, quiet));
}

static void await_quiet(struct feed *f)
{
    env_after(f->line->proxy->env, &f->quiet, BROADCAST_QUIET_MS * (uint64_t)NS_PER_MS);
}

void feed_subscribe(struct subscriber *s)
{
    struct line *l = s->audience->line;
    struct feed *f = mem_zalloc(sizeof(*f));
    f->line = l;
    f->quiet.fire = on_quiet;
    buf_append_slice(&f->what.key, buf_slice(&s->what));
    list_init(&f->pending);
    list_init(&f->subscribers);
    list_add_tail(&l->feeds, &f->link);
    list_add_tail(&f->subscribers, &s->link);
    s->feed = f;
    l->proxy->counts.feeds++;
    l->proxy->counts.watchers++;
    grpcproxy_charge(l->proxy, &f->charged, sizeof(*f) + 2 * f->what.key.cap);
    request(f, 0);
}

void feed_unsubscribe(struct subscriber *s)
{
    struct feed *f = s->feed;
    list_remove(&s->link);
    s->feed = NULL;
    if (!f)
        return;
    f->line->proxy->counts.watchers--;
    (void)drop_if_unused(f);
}

bool feed_is_current(const struct feed *f)
{
    return f->state == BROADCAST_CURRENT;
}

/* ---- What the cluster says of a feed, which is line->serving meanwhile ---- */

/* Where a new feed must begin for it. */
static int64_t needs(const struct subscriber *s)
{
    return s->told >= s->next ? s->told + 1 : s->next;
}

/* False: the feed is gone. */
static bool stop_serving(struct feed *f)
{
    f->line->serving = NULL;
    return !drop_if_unused(f);
}

/* A token may have ended since the client's watch began. The client logs in again when its stream
 * breaks, as it does when it loses a member. */
static void on_refused(struct feed *f, const struct pb_watch_response *r)
{
    struct client_status status = {0};
    client_status_set(
        &status, GRPC_UNAVAILABLE, "grpc-proxy: cannot resume the watch with its auth token: %.*s",
        (int)r->cancel_reason.n, r->cancel_reason.n ? (const char *)r->cancel_reason.p : "");
    while (!list_empty(&f->subscribers)) {
        struct subscriber *s = subscriber_at(f->subscribers.next);
        if (s->created && client_status_is_stale(r->cancel_reason))
            audience_fail(s->audience, &status);
        else
            subscriber_canceled(s, r);
    }
    client_status_fini(&status);
    (void)stop_serving(f);
}

static void on_created(struct feed *f, const struct pb_watch_response *r)
{
    int64_t from = INT64_MAX;
    f->id = r->watch_id;
    f->until = r->header->revision;
    f->state = BROADCAST_BEHIND;
    map_add(&f->line->by_id, &f->by_id, hash_id(f->line, f->id));
    list_each (item, &f->subscribers)
        if (!subscriber_at(item)->created)
            subscriber_created(subscriber_at(item), r);
    list_each (item, &f->subscribers)
        from = needs(subscriber_at(item)) < from ? needs(subscriber_at(item)) : from;
    if (!stop_serving(f))
        return;
    f->next = f->start != 0 ? f->start : f->until + 1;
    if (f->start != 0)
        await_quiet(f);
    else if (from <= f->until)
        request(f, from);
    else
        make_current(f);
}

/* A compaction takes nothing from those who are ahead of the feed. */
static void on_canceled(struct feed *f, const struct pb_watch_response *r)
{
    list_each (item, &f->subscribers)
        if (r->compact_revision <= f->next || needs(subscriber_at(item)) < r->compact_revision)
            subscriber_canceled(subscriber_at(item), r);
    if (stop_serving(f))
        request(f, 0);
}

static void on_events(struct feed *f, struct pb_watch_response *r)
{
    struct grpcproxy *p = f->line->proxy;
    struct buf header = {0};
    struct buf events = {0};
    for (size_t i = 0; i < r->events_n; i++) {
        namespace_leave(p->opt.prefix, r->events[i].kv);
        namespace_leave(p->opt.prefix, r->events[i].prev_kv);
    }
    codec_header(r->header, &header);
    wire_encode(&wire_watch_response,
                &(struct pb_watch_response){.events = r->events, .events_n = r->events_n}, &events);
    const struct batch b = {r, buf_slice(&header), blob_new(&events)};
    uint64_t shared = 0;
    list_each (item, &f->subscribers) {
        subscriber_events(subscriber_at(item), &b);
        p->counts.events_shared += shared;
        shared = r->events_n;
    }
    blob_release(b.events);
    buf_fini(&header);
    f->next = r->events[r->events_n - 1].kv->mod_revision + 1;
    if (!stop_serving(f) || f->state != BROADCAST_BEHIND)
        return;
    if (f->next > f->until)
        make_current(f);
    else
        await_quiet(f);
}

static void on_progress(struct feed *f, const struct pb_watch_response *r)
{
    if (r->header->revision >= f->next)
        f->next = r->header->revision + 1;
    list_each (item, &f->subscribers)
        subscriber_progress(subscriber_at(item), r);
    if (stop_serving(f) && f->state == BROADCAST_BEHIND)
        make_current(f);
}

/* ---- Progress of the whole line ---- */

/* A server does not answer while some watch of the line is behind, which may be another client's.
 */
static void request_progress(struct line *l)
{
    struct pb_watch_progress_request none = {0};
    list_move_all(&l->asking, &l->waiting);
    while (list_empty(&l->feeds) && list_pop(&l->asking))
        ;
    if (list_empty(&l->asking))
        return;
    send_request(l, &(struct pb_watch_request){.request_union_case = PB_WATCH_PROGRESS,
                                               .progress_request = &none});
    env_after(l->proxy->env, &l->progress, BROADCAST_PROGRESS_MS * (uint64_t)NS_PER_MS);
}

static void on_progress_due(struct timer *t)
{
    request_progress(CONTAINER_OF(t, struct line, progress));
}

void line_ask_progress(struct audience *a)
{
    struct line *l = a->line;
    list_remove(&a->progress);
    list_add_tail(&l->waiting, &a->progress);
    if (!timer_active(&l->progress))
        request_progress(l);
}

static void on_line_progress(struct line *l, const struct pb_watch_response *r)
{
    list_each (item, &l->asking)
        if (audience_progress(CONTAINER_OF(item, struct audience, progress), r->header))
            list_remove(item);
    if (list_empty(&l->asking))
        timer_stop(l->proxy->env->timers, &l->progress);
    if (!list_empty(&l->waiting))
        request_progress(l);
}

/* ---- The line ---- */

static struct line *line_of(struct leg *leg)
{
    return CONTAINER_OF(leg, struct line, leg);
}

static bool is_sound(const struct line *l, const struct pb_watch_response *r)
{
    for (size_t i = 0; i < r->events_n; i++)
        if (!r->events[i].kv || r->events[i].kv->mod_revision == INT64_MAX)
            return false;
    return r->header && r->header->revision < INT64_MAX && !(r->created && list_empty(&l->pending));
}

static void dispatch(struct line *l, struct pb_watch_response *r)
{
    struct feed *f = r->created ? CONTAINER_OF(list_pop(&l->pending), struct feed, pending)
                                : find_feed(l, r->watch_id);
    if (r->header->revision > 0)
        l->header = *r->header;
    l->serving = f;
    if (!f) {
        if (r->watch_id == NO_WATCH && !r->canceled)
            on_line_progress(l, r);
    } else if (r->created) {
        f->state = BROADCAST_UNSENT;
        (r->canceled ? on_refused : on_created)(f, r);
    } else if (r->canceled || r->compact_revision != 0) {
        on_canceled(f, r);
    } else if (r->events_n > 0) {
        on_events(f, r);
    } else {
        on_progress(f, r);
    }
    /* Only now: the clients' next requests may change any feed. */
    for (struct list *item; (item = list_pop(&l->released));)
        rpc_unhold(CONTAINER_OF(item, struct audience, released)->call);
}

/* The call is gone, and its watches with it. */
static void forget_watches(struct line *l)
{
    list_each (item, &l->feeds) {
        struct feed *f = CONTAINER_OF(item, struct feed, link);
        retire(f);
        (void)drop_if_unused(f);
    }
}

static void on_failed(struct leg *leg, const struct client_status *status)
{
    struct line *l = line_of(leg);
    upstream_stream_close(leg);
    leg->failures = 0;
    forget_watches(l);
    while (!list_empty(&l->audiences))
        audience_fail(CONTAINER_OF(l->audiences.next, struct audience, link), status);
}

static void on_opened(struct leg *leg)
{
    list_each (item, &line_of(leg)->feeds)
        request(CONTAINER_OF(item, struct feed, link), 0);
}

static enum rc take_response(struct line *l, struct buf *message)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_watch_response r;
    enum rc rc = client_call_next(l->leg.call, message);
    if (rc != RC_OK)
        return rc;
    if (wire_decode(&wire_watch_response, buf_slice(message), &arena, &r) != RC_OK ||
        !is_sound(l, &r))
        return RC_MALFORMED;
    l->leg.failures = 0;
    dispatch(l, &r);
    return RC_OK;
}

static void on_news(struct leg *leg)
{
    struct line *l = line_of(leg);
    AUTO(buf_fini) struct buf message = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    enum rc rc;
    while ((rc = take_response(l, &message)) == RC_OK)
        ;
    if (rc == RC_AGAIN)
        return;
    client_status_copy(&status, client_call_status(leg->call));
    if (rc == RC_MALFORMED)
        client_status_set(&status, GRPC_INTERNAL,
                          "grpc-proxy: the cluster's response is malformed");
    if (rc == RC_END && upstream_stream_retry(leg, true))
        forget_watches(l);
    else
        on_failed(leg, &status);
}

/* The member that was left may be cut off from the others, and tell nothing any more. */
static void on_left_behind(struct leg *leg)
{
    upstream_stream_close(leg);
    forget_watches(line_of(leg));
    upstream_stream_open(leg);
}

static void line_free(struct line *l)
{
    upstream_stream_close(&l->leg);
    forget_watches(l);
    timer_stop(l->proxy->env->timers, &l->progress);
    timer_stop(l->proxy->env->timers, &l->linger);
    map_remove(&l->proxy->lines, &l->name.node);
    map_fini(&l->by_id);
    map_fini(&l->current);
    buf_fini(&l->name.key);
    free(l);
}

static void on_linger(struct timer *t)
{
    line_free(CONTAINER_OF(t, struct line, linger));
}

static struct line *line_new(struct grpcproxy *p, struct slice key)
{
    static const struct upstream_stream_ops ops = {on_opened, on_news, on_failed, on_left_behind};
    struct line *l = mem_zalloc(sizeof(*l));
    struct list *const lists[] = {&l->audiences, &l->released, &l->asking,
                                  &l->waiting,   &l->feeds,    &l->pending};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        list_init(lists[i]);
    buf_append_slice(&l->name.key, key);
    keyed_add(&p->lines, &l->name);
    l->proxy = p;
    l->leg = (struct leg){.up = &p->up,
                          .ops = &ops,
                          .lasts = true,
                          .method = &wire_methods[METHOD_WATCH],
                          .who = caller_read(buf_slice(&l->name.key))};
    map_init(&l->by_id, p->env->rng);
    map_init(&l->current, p->env->rng);
    l->progress.fire = on_progress_due;
    l->linger.fire = on_linger;
    return l;
}

void line_join(struct grpcproxy *p, struct audience *a)
{
    AUTO(buf_fini) struct buf key = {0};
    const struct caller who = caller_of(a->call);
    caller_write(&who, &key);
    struct keyed *found = keyed_find(&p->lines, buf_slice(&key));
    a->line = found ? CONTAINER_OF(found, struct line, name) : line_new(p, buf_slice(&key));
    timer_stop(p->env->timers, &a->line->linger);
    list_add_tail(&a->line->audiences, &a->link);
    list_init(&a->released);
    list_init(&a->progress);
}

void line_leave(struct audience *a)
{
    struct line *l = a->line;
    list_remove(&a->link);
    list_remove(&a->released);
    list_remove(&a->progress);
    if (list_empty(&l->audiences))
        env_after(l->proxy->env, &l->linger, GRPCPROXY_LINGER_MS * (uint64_t)NS_PER_MS);
}

void lines_fini(struct grpcproxy *p)
{
    for (struct map_node *n = map_after(&p->lines, NULL), *next; n; n = next) {
        next = map_after(&p->lines, n);
        line_free(CONTAINER_OF(n, struct line, name.node));
    }
    map_fini(&p->lines);
}
