#include "server/v3/watch.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "db/mvcc/watch.h"
#include "server/v3/access.h"
#include "wire/kv_codec.h"
#include "wire/scan.h"

#include <stdio.h>
#include <stdlib.h>

#define RETRY_MS 100u
/* watch_id of responses that concern no watch, or all watches of a stream. */
#define NO_WATCH (-1)

struct watch {
    /* If compaction cancels the watch, `watcher` is closed but `id` stays in use. */
    struct watcher watcher;
    struct watch_stream *stream;
    struct user_load *user; /* whose watch limit this watch counts against; may be NULL */
    int64_t id;
    int64_t start;   /* the requested start revision */
    int64_t created; /* the store's revision when the watch was created */
    int64_t sent;    /* all events up to this revision have been sent */
    bool scan_paid;
    struct user_share_charge charged;
    /* limits_generation() at the last permission check. It changes when users or roles change. */
    uint64_t authorized;
    bool denied; /* its user has lost the permission, and the watch is about to be canceled */
    bool progress_notify;
    bool told; /* events were sent since the last progress interval */
    bool fragment;
};

struct watch_stream {
    struct api *api;
    struct rpc_call *call;
    struct watch **v; /* sorted by ID */
    size_t n;
    size_t cap;
    int64_t next_id;
    int64_t current_at;         /* revision at which all watches were last found caught up, or 0 */
    const struct watch *behind; /* a watch that was last found lagging, or NULL */
    struct timer progress;
    struct timer
        /* Resumes paused watches and cancels denied ones, in cases where the stream's `drained`
         * callback will not run to do that. */
        retry;
    bool stopped; /* some watches are paused or denied, so resume_watches has work to do */
    uint64_t interval_ns;
    struct buf user; /* the user who opened the stream; the token may have expired since */
    bool on_learner; /* the member was a learner when a watch was created */
};

/* ---- Responses ---- */

static void respond_with(struct watch_stream *s, struct pb_response_header header,
                         struct pb_watch_response *msg)
{
    struct buf body = {0};
    msg->header = &header;
    rpc_body_begin(&body);
    wire_encode(&wire_watch_response, msg, &body);
    msg->header = NULL; /* do not keep a pointer to the local variable */
    rpc_send(s->call, &body);
}

static void respond(struct watch_stream *s, struct pb_watch_response *msg)
{
    respond_with(s, api_header(s->api), msg);
}

/* Answer a failed create request with both `created` and `canceled` set. If the `tenants` setting
 * (db/state/limits.h) is on, an unauthenticated caller gets an empty header. Anyone can open a
 * watch stream, and the header would reveal the revision and the cluster's IDs. */
static void send_refusal(struct watch_stream *s, const char *reason)
{
    bool stranger = limits_has_tenants(s->api->state) &&
                    !access_may(s->api, s->call, AUTH_LOGIN, (struct slice){0}, (struct slice){0});
    respond_with(s, stranger ? (struct pb_response_header){0} : api_header(s->api),
                 &(struct pb_watch_response){.watch_id = NO_WATCH,
                                             .created = true,
                                             .canceled = true,
                                             .cancel_reason = slice_str(reason)});
}

/* Send a cancel response. The header's revision is the one up to which the client has received all
 * events. */
static void send_canceled(struct watch *w, struct slice reason)
{
    struct pb_response_header header = api_header(w->stream->api);
    header.revision = w->sent < header.revision ? w->sent : header.revision;
    respond_with(
        w->stream, header,
        &(struct pb_watch_response){.watch_id = w->id, .canceled = true, .cancel_reason = reason});
}

/* Append an encoded WatchResponse without its events. */
static void append_head(const struct watch *w, int64_t revision, bool fragment, struct buf *out)
{
    struct pb_response_header header = api_header(w->stream->api);
    const struct pb_watch_response head = {.watch_id = w->id, .fragment = fragment};
    header.revision = revision;
    codec_header(&header, out);
    wire_encode(&wire_watch_response, &head, out);
}

/* ---- Fragments ---- */

/* Remove the first encoded event from *events and return it. */
static struct slice next_event(struct slice *events)
{
    struct slice rest = *events;
    uint64_t n = 0;
    bool fine = scan_varint(&rest, &n); /* skip the tag; the length follows */
    fine = fine && scan_varint(&rest, &n) && n <= rest.n;
    must(fine); /* cannot fail: this server encoded the events itself */
    size_t len = events->n - rest.n + (size_t)n;
    struct slice event = {events->p, len};
    *events = slice_skip(*events, len);
    return event;
}

/* Split the events into fragments as etcd does. Each fragment has as many events as fit below the
 * limit, but at least one. All fragments except the last have `fragment` set. */
static void send_fragments(struct watch *w, const struct watch_events *e, size_t limit)
{
    struct slice events = blob_slice(e->encoded);
    while (events.n > 0) {
        struct buf body = {0};
        rpc_body_begin(&body);
        append_head(w, e->revision, true, &body);
        size_t head = body.n - RPC_FRAME_LEN;
        struct slice part = next_event(&events);
        for (struct slice rest = events; rest.n > 0; events = rest) {
            struct slice event = next_event(&rest);
            if (head + part.n + event.n >= limit)
                break;
            part.n += event.n;
        }
        if (events.n == 0) {
            body.n = RPC_FRAME_LEN;
            append_head(w, e->revision, false, &body);
        }
        buf_append_slice(&body, part);
        rpc_send(w->stream->call, &body);
    }
}

/* ---- Watchers ---- */

static struct watch *watch_of(struct watcher *w)
{
    return CONTAINER_OF(w, struct watch, watcher);
}

/* Check the watch's permission again if users or roles have changed. etcd checks it only when the
 * watch is created.
 *
 * A lagging learner may accept an anonymous watch long after the cluster has enabled
 * authentication. So on a learner, anonymous watches are denied as soon as authentication is on. */
static bool is_authorized(struct watch *w)
{
    struct watch_stream *s = w->stream;
    uint64_t generation = limits_generation(s->api->state);
    if (w->denied || w->authorized == generation)
        return !w->denied;
    const struct interval *keys = w->watcher.interval;
    w->authorized = generation;
    w->denied = (s->on_learner && s->user.n == 0 && access_has_users(s->api)) ||
                !access_still_allows(s->api, buf_slice(&s->user), AUTH_READ, keys->from,
                                     keys->open_end ? SLICE_LIT("\0") : keys->to);
    /* Cancel the watch from a timer, because a watcher cannot be closed from its own callback. */
    if (w->denied) {
        s->stopped = true;
        env_after(s->api->opt.env, &s->retry, 0);
    }
    return !w->denied;
}

/* Charge the user for a watch that replays past events: one read per batch of events. With the
 * first batch, also charge for scanning all the past revisions. Return false if the watch must
 * wait. */
static bool pay_for_history(struct watch *w)
{
    int64_t revisions = w->created + 1 - w->watcher.at.main;
    if (revisions <= 0 || !w->user || watcher_is_synced(&w->watcher))
        return true;
    uint64_t scan = w->scan_paid ? 0 : (uint64_t)revisions / SHARE_READ_VISITS;
    bool paid = user_share_pay_replay(w->user, 1 + scan);
    w->scan_paid |= paid;
    return paid;
}

static bool can_accept_events(struct watcher *watcher)
{
    struct watch_stream *s = watch_of(watcher)->stream;
    if (!is_authorized(watch_of(watcher)))
        return false;
    const struct http_budget *budget = s->api->opt.budget;
    size_t max = API_WATCH_QUEUE_MAX;
    if (budget && budget->used > budget->max / 2)
        max = budget->used > http_budget_large_max(budget) ? 0 : API_WATCH_QUEUE_MIN;
    bool fits = rpc_queued(s->call) <= max;
    if (fits && user_share_room(s->api, s->call, SHARE_EVENTS) > 0 &&
        pay_for_history(watch_of(watcher)))
        return true;
    s->stopped = true;
    if ((max == 0 || fits) && !timer_active(&s->retry))
        env_after(s->api->opt.env, &s->retry, (uint64_t)RETRY_MS * NS_PER_MS);
    return false;
}

static void events(struct watcher *watcher, const struct watch_events *e)
{
    struct watch *w = watch_of(watcher);
    struct buf head = {0};
    size_t limit = w->stream->api->opt.request_bytes_max + RPC_MESSAGE_OVERHEAD;
    if (!is_authorized(w)) /* the permission may have been revoked while past events were read */
        return;
    w->told = true;
    w->sent = e->revision;
    append_head(w, e->revision, false, &head);
    if (w->fragment && head.n + e->encoded->n >= limit)
        send_fragments(w, e, limit);
    else
        rpc_send_shared(w->stream->call, buf_slice(&head), e->encoded);
    buf_fini(&head);
}

/* Cancel a watch whose revision was compacted. As in etcd, the header has revision 0. */
static void lost(struct watcher *watcher, int64_t compacted)
{
    struct watch *w = watch_of(watcher);
    struct buf body = {0};
    struct pb_response_header header = api_header(w->stream->api);
    header.revision = 0;
    throttle_watch_end(&w->user);
    log_debug(w->stream->api->opt.env->log, "api.watch_compacted", "watch", I64(w->id), "at",
              I64(watcher->at.main), "compacted", I64(compacted));
    rpc_body_begin(&body);
    wire_encode(
        &wire_watch_response,
        &(struct pb_watch_response){
            .header = &header, .watch_id = w->id, .canceled = true, .compact_revision = compacted},
        &body);
    rpc_send(w->stream->call, &body);
}

static void failed(struct watcher *watcher, enum rc rc)
{
    struct watch *w = watch_of(watcher);
    const char *reason = rc == RC_LIMIT ? "etcdserver: too many events in one revision"
                                        : etcd_error_text(ETCD_CORRUPT);
    throttle_watch_end(&w->user);
    send_canceled(w, slice_str(reason));
}

static const struct watcher_ops watcher_ops = {can_accept_events, events, lost, failed};

void watch_describe(struct watcher *watcher, struct pb_slow_watcher *out)
{
    const struct watch *w = watch_of(watcher);
    const struct interval *interval = watcher->interval;
    must(watcher->ops == &watcher_ops);
    *out = (struct pb_slow_watcher){
        .key = interval->from,
        .range_end = interval->open_end ? SLICE_LIT("\0") : interval->to,
        .watch_id = w->id,
        .revision = watcher->at.main - 1,
        .behind = kv_revision(watcher->kv) - (watcher->at.main - 1),
        .stopped = watcher->state == WATCHER_PAUSED,
        .queued_bytes = (int64_t)rpc_queued(w->stream->call),
        .client = rpc_call_peer(w->stream->call),
    };
}

/* ---- The watches of a stream ---- */

/* Return the index in s->v at which the ID is, or would be inserted. */
static size_t find_watch(const struct watch_stream *s, int64_t id)
{
    size_t lo = 0;
    size_t hi = s->n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        if (s->v[mid]->id < id)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

static bool is_taken(const struct watch_stream *s, int64_t id)
{
    size_t at = find_watch(s, id);
    return at < s->n && s->v[at]->id == id;
}

static struct watch *add(struct watch_stream *s, int64_t id)
{
    struct watch *w = mem_zalloc(sizeof(*w));
    size_t at = find_watch(s, id);
    if (s->n == s->cap) {
        s->cap = s->cap ? s->cap * 2 : 4;
        s->v = mem_realloc(s->v, s->cap * sizeof(struct watch *));
    }
    memmove(s->v + at + 1, s->v + at, (s->n - at) * sizeof(struct watch *));
    s->v[at] = w;
    s->n++;
    s->current_at = 0;
    w->stream = s;
    w->id = id;
    w->watcher.ops = &watcher_ops;
    return w;
}

static void drop(struct watch *w)
{
    watcher_close(&w->watcher);
    throttle_watch_end(&w->user);
    user_share_release(w->stream->api, &w->charged);
    free(w);
}

/* ---- Requests ---- */

/* Return the reason why the stream accepts no more watches, or NULL if it does. */
static const char *refusal(const struct watch_stream *s)
{
    const struct http_budget *budget = s->api->opt.budget;
    if (s->n >= API_WATCHES_PER_STREAM || (budget && budget->used > budget->max))
        return etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS);
    return NULL;
}

static unsigned kind_of(const struct pb_watch_create_request *r)
{
    unsigned kind = r->prev_kv ? WATCH_PREV_KV : 0;
    for (size_t i = 0; i < r->filters_n; i++) {
        if (r->filters[i] == PB_FILTER_TYPE_NOPUT)
            kind |= WATCH_NO_PUT;
        else if (r->filters[i] == PB_FILTER_TYPE_NODELETE)
            kind |= WATCH_NO_DELETE;
    }
    return kind;
}

static const char *describe_error(enum etcd_error e, char text[ERR_TEXT_MAX])
{
    snprintf(text, ERR_TEXT_MAX, "rpc error: code = %s desc = %s",
             grpc_code_name(etcd_error_code(e)), etcd_error_text(e));
    return text;
}

/* Validate a create request in etcd's order: user, range, ID. Return the reason for rejecting it,
 * or NULL if it is valid. */
static const char *validate_create(struct watch_stream *s, const struct pb_watch_create_request *r,
                                   char text[ERR_TEXT_MAX])
{
    bool open_end = kv_range_is_open(r->range_end);
    if (r->start_revision < 0)
        return etcd_error_text(ETCD_COMPACTED);
    enum etcd_error e = access_to_keys(s->api, s->call, AUTH_READ, r->key, r->range_end);
    if (e != ETCD_OK)
        return describe_error(e, text);
    if (r->range_end.n > 0 && !open_end && slice_cmp(r->key, r->range_end) >= 0)
        return "mvcc: watcher range is empty";
    if (r->watch_id != 0 && is_taken(s, r->watch_id))
        return "mvcc: duplicate watch ID provided on the WatchStream";
    return refusal(s);
}

/* Count the new watch towards the user's limits, or refuse it. The reason for a refusal is appended
 * to etcd's error text, because the stream stays open and no gRPC trailer can carry it. */
static bool count_watch(struct watch_stream *s, struct user_load **user)
{
    char explain[USER_LOAD_TEXT_MAX];
    if (throttle_watch_begin(&s->api->throttle, s->call, user, explain))
        return true;
    AUTO(mem_free_at)
    char *reason = mem_printf("%s: %s", etcd_error_text(ETCD_REQUEST_TOO_MANY_REQUESTS), explain);
    send_refusal(s, reason);
    return false;
}

static void create(struct watch_stream *s, struct pb_watch_create_request *r)
{
    char text[ERR_TEXT_MAX];
    /* An empty key means the smallest possible key. */
    if (r->key.n == 0)
        r->key = SLICE_LIT("\0");
    const char *why = validate_create(s, r, text);
    if (why) {
        send_refusal(s, why);
        return;
    }
    struct user_load *user;
    if (!count_watch(s, &user))
        return;
    int64_t id = r->watch_id;
    if (id == 0) {
        while (is_taken(s, s->next_id))
            s->next_id++;
        id = s->next_id++;
    }
    s->on_learner |= api_is_learner(s->api);
    access_note_user(s->api, s->call, &s->user);
    struct watch *w = add(s, id);
    w->user = user;
    w->start = r->start_revision;
    w->created = kv_revision(state_kv(s->api->state));
    w->sent = w->start != 0 ? w->start - 1 : w->created;
    w->progress_notify = r->progress_notify;
    w->fragment = r->fragment;
    user_share_hold(s->api, s->call, &w->charged,
                    sizeof(*w) + sizeof(struct interval) + r->key.n + r->range_end.n);
    watcher_open(&w->watcher, state_kv(s->api->state), r->key, r->range_end, kind_of(r), w->start);
    respond(s, &(struct pb_watch_response){.watch_id = id, .created = true});
}

/* Report whether all events up to the current revision have been sent. A progress notification must
 * not overtake events (etcd#15220). */
static bool is_current(const struct watch *w)
{
    return !w->denied && watcher_is_synced(&w->watcher) &&
           w->start <= kv_revision(state_kv(w->stream->api->state));
}

static bool is_over(const struct watch *w)
{
    return w->watcher.state == WATCHER_CLOSED;
}

static void cancel(struct watch_stream *s, int64_t id)
{
    size_t at = find_watch(s, id);
    /* Like etcd, ignore an unknown watch ID. */
    if (at == s->n || s->v[at]->id != id)
        return;
    struct watch *w = s->v[at];
    if (is_current(w) || is_over(w))
        respond(s, &(struct pb_watch_response){.watch_id = id, .canceled = true});
    else
        send_canceled(w, (struct slice){0});
    drop(w);
    s->current_at = 0;
    s->behind = NULL;
    s->n--;
    memmove(s->v + at, s->v + at + 1, (s->n - at) * sizeof(struct watch *));
}

static bool are_current(struct watch_stream *s)
{
    size_t alive = 0;
    if (s->behind && !is_over(s->behind) && !is_current(s->behind))
        return false;
    for (size_t i = 0; i < s->n; i++) {
        if (!is_over(s->v[i]) && !is_current(s->v[i])) {
            s->behind = s->v[i];
            return false;
        }
        alive += !is_over(s->v[i]);
    }
    return alive > 0;
}

/* Send one progress notification for the whole stream if all its watches have caught up. A stream
 * may have 100,000 watches and thousands of progress requests at once, so the result is cached
 * until the revision or the set of watches changes. */
static void send_progress(struct watch_stream *s)
{
    int64_t revision = kv_revision(state_kv(s->api->state));
    if (s->current_at != revision && are_current(s))
        s->current_at = revision;
    struct pb_watch_response msg = {.watch_id = NO_WATCH};
    if (s->current_at == revision)
        respond(s, &msg);
}

/* Send a progress notification to each watch that requested them and had no events in the last
 * interval. */
static void progress_due(struct timer *t)
{
    struct watch_stream *s = CONTAINER_OF(t, struct watch_stream, progress);
    for (size_t i = 0; i < s->n; i++) {
        struct watch *w = s->v[i];
        if (w->progress_notify && !w->told && is_current(w) && can_accept_events(&w->watcher))
            respond(s, &(struct pb_watch_response){.watch_id = w->id});
        w->told = false;
    }
    env_after(s->api->opt.env, t, s->interval_ns);
}

/* ---- The stream ---- */

/* Cancel a watch whose user has lost the permission. The watch ID stays in use, as it does when
 * compaction cancels a watch. */
static void revoke(struct watch *w)
{
    char text[ERR_TEXT_MAX];
    const char *reason = describe_error(ETCD_PERMISSION_DENIED, text);
    watcher_close(&w->watcher);
    throttle_watch_end(&w->user);
    send_canceled(w, slice_str(reason));
}

static void resume_watches(struct watch_stream *s)
{
    if (!s->stopped)
        return;
    s->stopped = false;
    for (size_t i = 0; i < s->n; i++) {
        if (!is_over(s->v[i]) && !is_authorized(s->v[i]))
            revoke(s->v[i]);
        watcher_resume(&s->v[i]->watcher);
    }
}

void watch_recheck_user(struct rpc_call *call)
{
    struct watch_stream *s = call->user;
    if (s->user.n == 0 || auth_has_user(state_auth(s->api->state), buf_slice(&s->user)))
        return;
    for (size_t i = 0; i < s->n; i++)
        if (!is_over(s->v[i]))
            (void)is_authorized(s->v[i]);
}

static void retry_due(struct timer *t)
{
    resume_watches(CONTAINER_OF(t, struct watch_stream, retry));
}

static void watch_open(void *arg, struct rpc_call *call)
{
    struct api *a = arg;
    struct watch_stream *s = mem_zalloc(sizeof(*s));
    call->user = s;
    s->api = a;
    s->call = call;
    s->progress.fire = progress_due;
    s->retry.fire = retry_due;
    /* Add up to 10% of jitter, so that streams that were opened together are not notified
     * together. */
    s->interval_ns =
        a->opt.watch_progress_ns + rng_below(a->opt.env->rng, a->opt.watch_progress_ns / 10 + 1);
    env_after(a->opt.env, &s->progress, s->interval_ns);
}

static void watch_closed(void *arg, struct rpc_call *call)
{
    struct watch_stream *s = call->user;
    (void)arg;
    timer_stop(s->api->opt.env->timers, &s->progress);
    timer_stop(s->api->opt.env->timers, &s->retry);
    for (size_t i = 0; i < s->n; i++)
        drop(s->v[i]);
    buf_fini(&s->user);
    free(s->v);
    free(s);
}

static void watch_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct watch_stream *s = call->user;
    struct pb_watch_request r;
    enum rc rc = wire_decode(&wire_watch_request, message, &call->arena, &r);
    if (rc != RC_OK) {
        watch_closed(arg, call);
        api_bad_message(call, rc);
        return;
    }
    if (r.create_request)
        create(s, r.create_request);
    else if (r.cancel_request)
        cancel(s, r.cancel_request->watch_id);
    else if (r.progress_request)
        send_progress(s);
}

static void watch_drained(void *arg, struct rpc_call *call)
{
    struct watch_stream *s = call->user;
    (void)arg;
    resume_watches(s);
}

const struct rpc_stream_ops watch_ops = {
    .open = watch_open,
    .message = watch_message,
    .drained = watch_drained,
    .closed = watch_closed,
    .urgent = true,
};
