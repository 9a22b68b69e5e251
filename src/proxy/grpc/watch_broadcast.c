#include "proxy/grpc/watch_broadcast.h"

#include "core/base/mem.h"
#include "proxy/grpc/namespace.h"
#include "wire/kv_codec.h"

#include <stdlib.h>

#define NO_WATCH (-1) /* the watch_id of a response about the whole stream */

enum broadcast_state {
    BROADCAST_UNSENT,  /* this shared watch (broadcast) does not exist on the cluster */
    BROADCAST_PENDING, /* the create request has not been answered yet */
    BROADCAST_BEHIND,  /* created, but may still be receiving past events */
    BROADCAST_CURRENT, /* caught up; identical watches in this state are merged */
};

struct watch_broadcast {
    struct keyed what;
    struct watch_upstream *upstream;
    enum broadcast_state state;
    struct list link;
    struct list pending;
    struct list subscribers;
    struct map_node by_id;
    int64_t id;
    int64_t start; /* the requested start revision; 0 means the next revision */
    int64_t next;  /* the cluster will send all events from this revision on */
    int64_t until; /* the cluster's revision when the watch was created */
    struct timer quiet;
    size_t charged;
};

static struct subscriber *subscriber_at(struct list *item)
{
    return CONTAINER_OF(item, struct subscriber, link);
}

static uint64_t hash_id(const struct watch_upstream *l, int64_t id)
{
    return map_hash(&l->by_id, slice_of(&id, sizeof(id)));
}

static struct watch_broadcast *find_broadcast(const struct watch_upstream *l, int64_t id)
{
    for (struct map_node *n = map_find(&l->by_id, hash_id(l, id)); n; n = map_find_next(n))
        if (CONTAINER_OF(n, struct watch_broadcast, by_id)->id == id)
            return CONTAINER_OF(n, struct watch_broadcast, by_id);
    return NULL;
}

static void send_request(struct watch_upstream *l, const struct pb_watch_request *r)
{
    if (l->stream.call)
        client_send(l->stream.call, METHOD_WATCH, r);
}

/* ---- Creating, merging and freeing broadcasts ---- */

/* Cancel the broadcast's watch on the cluster. A broadcast is one watch on the cluster that client
 * watches share. Do not call this while the response to its create request can still arrive. */
static void retire(struct watch_broadcast *f)
{
    struct watch_upstream *l = f->upstream;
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

static void request(struct watch_broadcast *f, int64_t start)
{
    struct watch_upstream *l = f->upstream;
    struct arena arena = {0};
    struct pb_watch_create_request create;
    retire(f);
    if (!l->stream.active)
        upstream_stream_open(&l->stream);
    if (l->stream.call && wire_decode(&wire_watch_create_request, buf_slice(&f->what.key), &arena,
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

/* Free the broadcast (a shared watch on the cluster), unless a client still uses it, its create
 * response is outstanding, or a response for it is being handled. Returns true if it was freed. */
static bool drop_if_unused(struct watch_broadcast *f)
{
    if (!list_empty(&f->subscribers) || f->state == BROADCAST_PENDING || f->upstream->serving == f)
        return false;
    retire(f);
    list_remove(&f->link);
    f->upstream->proxy->counts.broadcasts--;
    grpcproxy_charge(f->upstream->proxy, &f->charged, 0);
    buf_fini(&f->what.key);
    free(f);
    return true;
}

/* Mark f as caught up. If an identical watch on the cluster has also caught up, merge the two. Keep
 * the one that is further behind (lower `next`), so that no client misses an event. This may free
 * f. */
static void make_current(struct watch_broadcast *f)
{
    struct watch_upstream *l = f->upstream;
    struct keyed *found = keyed_find(&l->current, buf_slice(&f->what.key));
    struct watch_broadcast *other =
        found ? CONTAINER_OF(found, struct watch_broadcast, what) : NULL;
    struct watch_broadcast *kept = other && other->next <= f->next ? other : f;
    struct watch_broadcast *given = kept == f ? other : f;
    timer_stop(l->proxy->env->timers, &f->quiet);
    if (given) {
        list_each (item, &given->subscribers)
            subscriber_at(item)->broadcast = kept;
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
    make_current(CONTAINER_OF(t, struct watch_broadcast, quiet));
}

static void await_quiet(struct watch_broadcast *f)
{
    env_after(f->upstream->proxy->env, &f->quiet, BROADCAST_QUIET_MS * (uint64_t)NS_PER_MS);
}

void broadcast_subscribe(struct subscriber *s)
{
    struct watch_upstream *l = s->watch_stream->upstream;
    struct watch_broadcast *f = mem_zalloc(sizeof(*f));
    f->upstream = l;
    f->quiet.fire = on_quiet;
    buf_append_slice(&f->what.key, buf_slice(&s->what));
    list_init(&f->pending);
    list_init(&f->subscribers);
    list_add_tail(&l->broadcasts, &f->link);
    list_add_tail(&f->subscribers, &s->link);
    s->broadcast = f;
    l->proxy->counts.broadcasts++;
    l->proxy->counts.watchers++;
    grpcproxy_charge(l->proxy, &f->charged, sizeof(*f) + 2 * f->what.key.cap);
    request(f, 0);
}

void broadcast_unsubscribe(struct subscriber *s)
{
    struct watch_broadcast *f = s->broadcast;
    list_remove(&s->link);
    s->broadcast = NULL;
    if (!f)
        return;
    f->upstream->proxy->counts.watchers--;
    (void)drop_if_unused(f);
}

bool broadcast_is_current(const struct watch_broadcast *f)
{
    return f->state == BROADCAST_CURRENT;
}

/* ---- Responses for one broadcast; upstream->serving protects it from being freed ---- */

/* Finish handling a response for f. Returns false if f was unused and has been freed. */
static bool stop_serving(struct watch_broadcast *f)
{
    f->upstream->serving = NULL;
    return !drop_if_unused(f);
}

/* Handle the cluster's refusal to create a watch. If an existing client watch was being resumed and
 * its auth token has expired, fail that client's whole stream. The client then reconnects and
 * authenticates again, as it does when a member fails. */
static void on_refused(struct watch_broadcast *f, const struct pb_watch_response *r)
{
    struct client_status status = {0};
    client_status_set(
        &status, GRPC_UNAVAILABLE, "grpc-proxy: cannot resume the watch with its auth token: %.*s",
        (int)r->cancel_reason.n, r->cancel_reason.n ? (const char *)r->cancel_reason.p : "");
    while (!list_empty(&f->subscribers)) {
        struct subscriber *s = subscriber_at(f->subscribers.next);
        if (s->created && client_status_is_stale(r->cancel_reason))
            watch_stream_fail(s->watch_stream, &status);
        else
            subscriber_canceled(s, r);
    }
    client_status_fini(&status);
    (void)stop_serving(f);
}

static void on_created(struct watch_broadcast *f, const struct pb_watch_response *r)
{
    int64_t from = INT64_MAX;
    f->id = r->watch_id;
    f->until = r->header->revision;
    f->state = BROADCAST_BEHIND;
    map_add(&f->upstream->by_id, &f->by_id, hash_id(f->upstream, f->id));
    list_each (item, &f->subscribers)
        if (!subscriber_at(item)->created)
            subscriber_created(subscriber_at(item), r);
    list_each (item, &f->subscribers) {
        int64_t needed = subscriber_needs(subscriber_at(item));
        from = needed < from ? needed : from;
    }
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

/* Handle a watch that the cluster has canceled, and cancel the client watches that share it. After
 * a compaction, keep the client watches that need no compacted revision, and create the watch again
 * for them. */
static void on_canceled(struct watch_broadcast *f, const struct pb_watch_response *r)
{
    list_each (item, &f->subscribers)
        if (r->compact_revision <= f->next ||
            subscriber_needs(subscriber_at(item)) < r->compact_revision)
            subscriber_canceled(subscriber_at(item), r);
    if (stop_serving(f))
        request(f, 0);
}

static void on_events(struct watch_broadcast *f, struct pb_watch_response *r)
{
    struct grpcproxy *p = f->upstream->proxy;
    struct buf header = {0};
    struct buf events = {0};
    for (size_t i = 0; i < r->events_n; i++) {
        namespace_leave(p->opt.prefix, r->events[i].kv);
        namespace_leave(p->opt.prefix, r->events[i].prev_kv);
    }
    /* Set the header's revision to that of the last event. When past events are sent in several
     * batches, etcd and moat 0.4 put the current revision in each header. A client that resumed
     * from that revision would miss the remaining batches. */
    r->header->revision = r->events[r->events_n - 1].kv->mod_revision;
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
    f->next = r->header->revision + 1;
    if (!stop_serving(f) || f->state != BROADCAST_BEHIND)
        return;
    if (f->next > f->until)
        make_current(f);
    else
        await_quiet(f);
}

static void on_progress(struct watch_broadcast *f, const struct pb_watch_response *r)
{
    if (r->header->revision >= f->next)
        f->next = r->header->revision + 1;
    list_each (item, &f->subscribers)
        subscriber_progress(subscriber_at(item), r);
    if (stop_serving(f) && f->state == BROADCAST_BEHIND)
        make_current(f);
}

/* ---- Progress requests for the whole stream ---- */

/* Send a progress request to the cluster, and repeat it periodically until it is answered. A server
 * ignores the request while any watch on the stream is catching up. The stream is shared, so even
 * another client's watch can cause that. */
static void request_progress(struct watch_upstream *l)
{
    struct pb_watch_progress_request none = {0};
    list_move_all(&l->asking, &l->waiting);
    while (list_empty(&l->broadcasts) && list_pop(&l->asking))
        ;
    if (list_empty(&l->asking))
        return;
    send_request(l, &(struct pb_watch_request){.request_union_case = PB_WATCH_PROGRESS,
                                               .progress_request = &none});
    env_after(l->proxy->env, &l->progress, BROADCAST_PROGRESS_MS * (uint64_t)NS_PER_MS);
}

static void on_progress_due(struct timer *t)
{
    request_progress(CONTAINER_OF(t, struct watch_upstream, progress));
}

void watch_upstream_request_progress(struct watch_stream *a)
{
    struct watch_upstream *l = a->upstream;
    list_remove(&a->progress);
    list_add_tail(&l->waiting, &a->progress);
    if (!timer_active(&l->progress))
        request_progress(l);
}

static void on_upstream_progress(struct watch_upstream *l, const struct pb_watch_response *r)
{
    list_each (item, &l->asking)
        if (watch_stream_progress(CONTAINER_OF(item, struct watch_stream, progress), r->header))
            list_remove(item);
    if (list_empty(&l->asking))
        timer_stop(l->proxy->env->timers, &l->progress);
    if (!list_empty(&l->waiting))
        request_progress(l);
}

/* ---- The watch stream to the cluster ---- */

static struct watch_upstream *watch_upstream_of(struct upstream_stream *stream)
{
    return CONTAINER_OF(stream, struct watch_upstream, stream);
}

static bool is_sound(const struct watch_upstream *l, const struct pb_watch_response *r)
{
    for (size_t i = 0; i < r->events_n; i++)
        if (!r->events[i].kv || r->events[i].kv->mod_revision == INT64_MAX)
            return false;
    return r->header && r->header->revision < INT64_MAX && !(r->created && list_empty(&l->pending));
}

static void dispatch(struct watch_upstream *l, struct pb_watch_response *r)
{
    struct watch_broadcast *f =
        r->created ? CONTAINER_OF(list_pop(&l->pending), struct watch_broadcast, pending)
                   : find_broadcast(l, r->watch_id);
    if (r->header->revision > 0)
        l->header = *r->header;
    l->serving = f;
    if (!f) {
        if (r->watch_id == NO_WATCH && !r->canceled)
            on_upstream_progress(l, r);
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
    /* Resume reading client requests only now, because handling a request may change or free any of
     * the shared watches used above. */
    for (struct list *item; (item = list_pop(&l->released));)
        rpc_unhold(CONTAINER_OF(item, struct watch_stream, released)->call);
}

/* The stream to the cluster has ended, and all watches on it have ended too. Mark each shared watch
 * (broadcast) as not yet created, and free those that no client uses. */
static void forget_watches(struct watch_upstream *l)
{
    list_each (item, &l->broadcasts) {
        struct watch_broadcast *f = CONTAINER_OF(item, struct watch_broadcast, link);
        retire(f);
        (void)drop_if_unused(f);
    }
}

static void on_failed(struct upstream_stream *stream, const struct client_status *status)
{
    struct watch_upstream *l = watch_upstream_of(stream);
    upstream_stream_close(stream);
    stream->failures = 0;
    forget_watches(l);
    while (!list_empty(&l->watch_streams))
        watch_stream_fail(CONTAINER_OF(l->watch_streams.next, struct watch_stream, link), status);
}

static void on_opened(struct upstream_stream *stream)
{
    list_each (item, &watch_upstream_of(stream)->broadcasts)
        request(CONTAINER_OF(item, struct watch_broadcast, link), 0);
}

static enum rc take_response(struct watch_upstream *l, struct buf *message)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_watch_response r;
    enum rc rc = client_call_next(l->stream.call, message);
    if (rc != RC_OK)
        return rc;
    if (wire_decode(&wire_watch_response, buf_slice(message), &arena, &r) != RC_OK ||
        !is_sound(l, &r))
        return RC_MALFORMED;
    l->stream.failures = 0;
    dispatch(l, &r);
    return RC_OK;
}

static void on_changed(struct upstream_stream *stream)
{
    struct watch_upstream *l = watch_upstream_of(stream);
    AUTO(buf_fini) struct buf message = {0};
    AUTO(client_status_fini) struct client_status status = {0};
    enum rc rc;
    while ((rc = take_response(l, &message)) == RC_OK)
        ;
    if (rc == RC_AGAIN)
        return;
    client_status_copy(&status, client_call_status(stream->call));
    if (rc == RC_MALFORMED)
        client_status_set(&status, GRPC_INTERNAL,
                          "grpc-proxy: the cluster's response is malformed");
    if (rc == RC_END && upstream_stream_retry(stream, true))
        forget_watches(l);
    else
        on_failed(stream, &status);
}

/* Move the watches to the new endpoint. The old member may be partitioned from the cluster and
 * would then deliver no more events. */
static void on_endpoint_changed(struct upstream_stream *stream)
{
    upstream_stream_close(stream);
    forget_watches(watch_upstream_of(stream));
    upstream_stream_open(stream);
}

static void watch_upstream_free(struct watch_upstream *l)
{
    upstream_stream_close(&l->stream);
    forget_watches(l);
    timer_stop(l->proxy->env->timers, &l->progress);
    timer_stop(l->proxy->env->timers, &l->linger);
    map_remove(&l->proxy->watch_upstreams, &l->name.node);
    map_fini(&l->by_id);
    map_fini(&l->current);
    buf_fini(&l->name.key);
    free(l);
}

static void on_linger(struct timer *t)
{
    watch_upstream_free(CONTAINER_OF(t, struct watch_upstream, linger));
}

static struct watch_upstream *watch_upstream_new(struct grpcproxy *p, struct slice key)
{
    static const struct upstream_stream_ops ops = {on_opened, on_changed, on_failed,
                                                   on_endpoint_changed};
    struct watch_upstream *l = mem_zalloc(sizeof(*l));
    struct list *const lists[] = {&l->watch_streams, &l->released,   &l->asking,
                                  &l->waiting,       &l->broadcasts, &l->pending};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        list_init(lists[i]);
    buf_append_slice(&l->name.key, key);
    keyed_add(&p->watch_upstreams, &l->name);
    l->proxy = p;
    l->stream = (struct upstream_stream){.up = &p->up,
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

void watch_upstream_join(struct grpcproxy *p, struct watch_stream *a)
{
    AUTO(buf_fini) struct buf key = {0};
    const struct caller who = caller_of(a->call);
    caller_write(&who, &key);
    struct keyed *found = keyed_find(&p->watch_upstreams, buf_slice(&key));
    a->upstream = found ? CONTAINER_OF(found, struct watch_upstream, name)
                        : watch_upstream_new(p, buf_slice(&key));
    timer_stop(p->env->timers, &a->upstream->linger);
    list_add_tail(&a->upstream->watch_streams, &a->link);
    list_init(&a->released);
    list_init(&a->progress);
}

void watch_upstream_leave(struct watch_stream *a)
{
    struct watch_upstream *l = a->upstream;
    list_remove(&a->link);
    list_remove(&a->released);
    list_remove(&a->progress);
    if (list_empty(&l->watch_streams))
        env_after(l->proxy->env, &l->linger, GRPCPROXY_LINGER_MS * (uint64_t)NS_PER_MS);
}

void watch_upstreams_fini(struct grpcproxy *p)
{
    for (struct map_node *n = map_after(&p->watch_upstreams, NULL), *next; n; n = next) {
        next = map_after(&p->watch_upstreams, n);
        watch_upstream_free(CONTAINER_OF(n, struct watch_upstream, name.node));
    }
    map_fini(&p->watch_upstreams);
}
