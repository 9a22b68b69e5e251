/* The client side of the gRPC proxy's watches: streams, watch IDs and responses. The events come
 * from proxy/grpc/watch_broadcast.h. */
#include "core/base/mem.h"
#include "proxy/grpc/namespace.h"
#include "proxy/grpc/watch_broadcast.h"
#include "wire/field.h"

#include <stdlib.h>

#define NO_WATCH (-1)
#define HEAD_MAX 64 /* maximum size of an encoded response header plus watch_id */

static uint64_t hash_id(const struct watch_stream *a, int64_t id)
{
    return map_hash(&a->by_id, slice_of(&id, sizeof(id)));
}

static struct subscriber *find_subscriber(const struct watch_stream *a, int64_t id)
{
    for (struct map_node *n = map_find(&a->by_id, hash_id(a, id)); n; n = map_find_next(n))
        if (CONTAINER_OF(n, struct subscriber, node)->id == id)
            return CONTAINER_OF(n, struct subscriber, node);
    return NULL;
}

static void subscriber_free(struct subscriber *s)
{
    broadcast_unsubscribe(s);
    if (s->created)
        map_remove(&s->watch_stream->by_id, &s->node);
    list_remove(&s->sibling);
    grpcproxy_charge(s->watch_stream->upstream->proxy, &s->charged, 0);
    buf_fini(&s->what);
    free(s);
}

static void watch_stream_free(struct watch_stream *a)
{
    list_each (item, &a->subscribers)
        subscriber_free(CONTAINER_OF(item, struct subscriber, sibling));
    watch_upstream_leave(a);
    map_fini(&a->by_id);
    free(a);
}

void watch_stream_fail(struct watch_stream *a, const struct client_status *status)
{
    struct rpc_call *call = a->call;
    watch_stream_free(a);
    grpcproxy_fail(call, status);
}

/* ---- Responses to the client ---- */

static void send_refusal(struct watch_stream *a, struct pb_response_header *header,
                         struct slice reason)
{
    grpcproxy_send(a->call, &(struct pb_watch_response){.header = header,
                                                        .watch_id = NO_WATCH,
                                                        .created = true,
                                                        .canceled = true,
                                                        .cancel_reason = reason});
}

int64_t subscriber_needs(const struct subscriber *s)
{
    return s->progress_sent >= s->next ? s->progress_sent + 1 : s->next;
}

/* Return the header for a cancel response. A client may resume after the header's revision, so that
 * revision must not be ahead of the events that the client has received. */
static struct pb_response_header cancel_header(const struct subscriber *s,
                                               struct pb_response_header header)
{
    if (header.revision >= subscriber_needs(s))
        header.revision = subscriber_needs(s) - 1;
    return header;
}

void subscriber_created(struct subscriber *s, const struct pb_watch_response *r)
{
    struct watch_stream *a = s->watch_stream;
    list_add_tail(&a->upstream->released, &a->released);
    if (s->id != 0 && find_subscriber(a, s->id)) {
        send_refusal(a, r->header,
                     SLICE_LIT("mvcc: duplicate watch ID provided on the WatchStream"));
        subscriber_free(s);
        return;
    }
    if (s->id == 0) {
        while (find_subscriber(a, a->next_id))
            a->next_id++;
        s->id = a->next_id++;
    }
    s->created = true;
    s->next = s->start != 0 ? s->start : r->header->revision + 1;
    s->progress_sent = INT64_MIN;
    map_add(&a->by_id, &s->node, hash_id(a, s->id));
    grpcproxy_send(a->call, &(struct pb_watch_response){
                                .header = r->header, .watch_id = s->id, .created = true});
}

void subscriber_canceled(struct subscriber *s, const struct pb_watch_response *r)
{
    struct watch_stream *a = s->watch_stream;
    if (!s->created) {
        list_add_tail(&a->upstream->released, &a->released);
        send_refusal(a, r->header, r->cancel_reason);
        subscriber_free(s);
        return;
    }
    broadcast_unsubscribe(s);
    s->over = true;
    struct pb_response_header header = cancel_header(s, *r->header);
    grpcproxy_send(a->call, &(struct pb_watch_response){.header = &header,
                                                        .watch_id = s->id,
                                                        .canceled = true,
                                                        .compact_revision = r->compact_revision,
                                                        .cancel_reason = r->cancel_reason});
}

/* Return true if the client reads too slowly to be sent more events. The result is true only if
 * more than RPC_QUEUED_LOW bytes are queued. That condition guarantees that on_drained is called
 * later and resumes the watches. */
static bool is_slow(const struct watch_stream *a)
{
    const struct http_budget *budget = a->upstream->proxy->opt.budget;
    size_t queued = rpc_queued(a->call);
    return queued > RPC_QUEUED_LOW &&
           (queued > SUBSCRIBER_QUEUE_MAX || budget->used > budget->max / 2);
}

/* Encode and send the events from index `first` on, for this subscriber only. The events are split
 * into fragments of less than `limit` bytes, but each fragment has at least one event. */
static void send_own(struct subscriber *s, const struct pb_watch_response *r, size_t first,
                     size_t limit)
{
    while (first < r->events_n) {
        struct pb_watch_response out = {
            .header = r->header, .watch_id = s->id, .events = r->events + first};
        for (size_t bytes = HEAD_MAX; first < r->events_n; first++, out.events_n++) {
            size_t len = wire_encoded_len(&wire_event, &r->events[first]);
            bytes += 1 + varint_len(len) + len;
            if (bytes >= limit && out.events_n > 0)
                break;
        }
        out.fragment = first < r->events_n;
        grpcproxy_send(s->watch_stream->call, &out);
    }
}

void subscriber_events(struct subscriber *s, const struct batch *b)
{
    struct watch_stream *a = s->watch_stream;
    const struct pb_watch_response *r = b->response;
    size_t limit = s->fragment ? a->upstream->proxy->opt.send_max + RPC_MESSAGE_OVERHEAD : SIZE_MAX;
    size_t first = 0;
    while (first < r->events_n && r->events[first].kv->mod_revision < s->next)
        first++;
    if (first == r->events_n)
        return;
    if (is_slow(a)) {
        s->next = r->events[first].kv->mod_revision; /* resume at the first unsent event */
        s->progress_sent = INT64_MIN;
        broadcast_unsubscribe(s);
        list_add_tail(&a->parked, &s->link);
        return;
    }
    s->next = r->events[r->events_n - 1].kv->mod_revision + 1;
    s->progress_sent = INT64_MIN;
    if (first > 0 || HEAD_MAX + b->events->n >= limit) {
        send_own(s, r, first, limit);
        return;
    }
    uint8_t head[HEAD_MAX];
    memcpy(head, b->header.p, b->header.n);
    uint8_t *end = field_u64_store(head + b->header.n, TAG_VARINT(2), (uint64_t)s->id);
    rpc_send_shared(a->call, slice_of(head, (size_t)(end - head)), b->events);
}

/* Return true if a progress notification with this revision may be sent to a client's watch. The
 * revision must not be lower than one already reported, which could happen after a switch to a
 * lagging member. It must also not be lower than the watch's start revision. */
static bool has_reached(const struct subscriber *s, int64_t revision)
{
    return revision + 1 >= s->next && revision >= s->progress_sent && revision >= s->start;
}

void subscriber_progress(struct subscriber *s, const struct pb_watch_response *r)
{
    if (!has_reached(s, r->header->revision))
        return;
    s->next = r->header->revision + 1;
    if (s->progress_notify && !is_slow(s->watch_stream))
        grpcproxy_send(s->watch_stream->call,
                       &(struct pb_watch_response){.header = r->header, .watch_id = s->id});
}

/* Answer a client's progress request. Returns false if the watches have not caught up yet; the
 * request must then be repeated.
 *
 * As a server does, send no answer and return true if:
 * - the stream has no watch, or
 * - a watch is paused because the client reads too slowly, or
 * - a watch starts at a future revision. */
bool watch_stream_progress(struct watch_stream *a, struct pb_response_header *header)
{
    size_t alive = 0;
    bool current = true;
    list_each (item, &a->subscribers) {
        const struct subscriber *s = CONTAINER_OF(item, struct subscriber, sibling);
        if (s->over || !s->created)
            continue;
        if (!s->broadcast || s->start > header->revision)
            return true;
        alive++;
        current = current && has_reached(s, header->revision) &&
                  (broadcast_is_current(s->broadcast) || s->next > header->revision);
    }
    if (alive == 0 || !current)
        return alive == 0;
    list_each (item, &a->subscribers)
        CONTAINER_OF(item, struct subscriber, sibling)->progress_sent = header->revision;
    grpcproxy_send(a->call, &(struct pb_watch_response){.header = header, .watch_id = NO_WATCH});
    return true;
}

/* ---- Requests ---- */

/* Encode the fields that determine a watch's events in a canonical form, so that equivalent watches
 * have identical encodings. */
static void describe(struct watch_stream *a, const struct pb_watch_create_request *r,
                     struct buf *out)
{
    static const int32_t known[] = {PB_FILTER_TYPE_NOPUT, PB_FILTER_TYPE_NODELETE};
    int32_t filters[ARRAY_LEN(known)];
    struct pb_watch_create_request what = {.key = r->key.n > 0 ? r->key : SLICE_LIT("\0"),
                                           .range_end = r->range_end,
                                           .prev_kv = r->prev_kv,
                                           .filters = filters};
    for (size_t k = 0; k < ARRAY_LEN(known); k++) {
        size_t i = 0;
        while (i < r->filters_n && r->filters[i] != known[k])
            i++;
        if (i < r->filters_n)
            filters[what.filters_n++] = known[k];
    }
    namespace_enter(a->upstream->proxy->opt.prefix, &a->call->arena, &what.key, &what.range_end);
    wire_encode(&wire_watch_create_request, &what, out);
}

/* Create a watch. The client's next request is not read until this one is answered, because clients
 * match create responses to requests by their order. */
static void create(struct watch_stream *a, const struct pb_watch_create_request *r)
{
    struct grpcproxy *p = a->upstream->proxy;
    struct buf what = {0};
    /* Reject a negative start revision, as etcd 3.7 does. etcd 3.4 accepts -1, but the proxy needs
     * a definite revision from which it can resume the watch. */
    if (r->start_revision < 0) {
        send_refusal(a, &a->upstream->header, slice_str(etcd_error_text(ETCD_COMPACTED)));
        return;
    }
    describe(a, r, &what);
    /* Reject an oversized request here. The cluster would respond by ending the shared stream,
     * including all other watches on it. */
    bool large = what.n > p->opt.send_max;
    if (large || a->by_id.n >= SUBSCRIBERS_MAX || grpcproxy_is_full(p)) {
        enum etcd_error e = large ? ETCD_REQUEST_TOO_LARGE : ETCD_REQUEST_TOO_MANY_REQUESTS;
        send_refusal(a, &a->upstream->header, slice_str(etcd_error_text(e)));
        buf_fini(&what);
        return;
    }
    struct subscriber *s = mem_alloc(sizeof(*s));
    *s = (struct subscriber){.watch_stream = a,
                             .what = what,
                             .id = r->watch_id,
                             .start = r->start_revision,
                             .progress_notify = r->progress_notify,
                             .fragment = r->fragment};
    list_add_tail(&a->subscribers, &s->sibling);
    grpcproxy_charge(p, &s->charged, sizeof(*s) + what.cap);
    rpc_hold(a->call);
    broadcast_subscribe(s);
}

static void cancel(struct watch_stream *a, int64_t id)
{
    struct subscriber *s = find_subscriber(a, id);
    if (!s)
        return;
    struct pb_response_header header = cancel_header(s, a->upstream->header);
    subscriber_free(s);
    grpcproxy_send(
        a->call, &(struct pb_watch_response){.header = &header, .watch_id = id, .canceled = true});
    if (a->by_id.n == 0)
        list_remove(&a->progress);
}

static void on_open(void *arg, struct rpc_call *call)
{
    struct grpcproxy *p = arg;
    struct watch_stream *a = mem_zalloc(sizeof(*a));
    call->user = a;
    a->call = call;
    list_init(&a->subscribers);
    list_init(&a->parked);
    map_init(&a->by_id, p->env->rng);
    watch_upstream_join(p, a);
}

static void on_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct watch_stream *a = call->user;
    struct pb_watch_request r;
    (void)arg;
    if (wire_decode(&wire_watch_request, message, &call->arena, &r) != RC_OK) {
        watch_stream_free(a);
        grpcproxy_bad_message(call);
    } else if (r.create_request) {
        create(a, r.create_request);
    } else if (r.cancel_request) {
        cancel(a, r.cancel_request->watch_id);
    } else if (r.progress_request && a->by_id.n > 0) {
        watch_upstream_request_progress(a);
    }
}

static void on_drained(void *arg, struct rpc_call *call)
{
    struct watch_stream *a = call->user;
    (void)arg;
    for (struct list *item; (item = list_pop(&a->parked));)
        broadcast_subscribe(CONTAINER_OF(item, struct subscriber, link));
}

static void on_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    watch_stream_free(call->user);
}

const struct rpc_stream_ops grpcproxy_watch_ops = {.open = on_open,
                                                   .message = on_message,
                                                   .drained = on_drained,
                                                   .closed = on_closed,
                                                   .urgent = true};
