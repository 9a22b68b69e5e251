#include "etcd/client/watch.h"

#include "core/base/mem.h"

#include <stdlib.h>

struct client_watch {
    struct client *client;
    struct client_watch_options opt;
    struct buf key;
    struct buf range_end;
    int64_t next_revision; /* the revision at which to resume; 0 if not known yet */
    int64_t server_revision;
    struct client_call *call;
    struct client_status status;
    struct buf message;
    struct timer again; /* delay before the stream is reopened */
    bool renewing;      /* the token must be renewed before the stream is reopened */
    bool renewed;       /* the token was renewed, but no server has accepted it yet */
    /* client_logins() when the stream was opened; shows if a login has happened since */
    unsigned logins;
    size_t learners; /* rejections by learners since the last response */
    bool over;
};

/* Only wake the caller, which then calls client_watch_next to reopen the stream. */
static void on_again(struct timer *t)
{
    client_changed(CONTAINER_OF(t, struct client_watch, again)->client);
}

struct client_watch *client_watch_new(struct client *c, const struct client_watch_options *opt)
{
    struct client_watch *w = mem_zalloc(sizeof(*w));
    w->client = c;
    w->opt = *opt;
    buf_append_slice(&w->key, opt->key);
    buf_append_slice(&w->range_end, opt->range_end);
    w->next_revision = opt->revision;
    w->again.fire = on_again;
    return w;
}

void client_watch_free(struct client_watch *w)
{
    if (!w)
        return;
    timer_stop(client_loop_of(w->client)->timers, &w->again);
    client_call_free(w->call);
    client_status_fini(&w->status);
    buf_fini(&w->key);
    buf_fini(&w->range_end);
    buf_fini(&w->message);
    free(w);
}

static void open_stream(struct client_watch *w)
{
    if (client_ready(w->client, METHOD_WATCH) != RC_OK)
        return;
    w->call = client_open(w->client, METHOD_WATCH, BLOCKING_FOREVER, true, &w->status);
    if (!w->call)
        return;
    w->logins = client_logins(w->client);
    struct pb_watch_create_request create = {
        .key = buf_slice(&w->key),
        .range_end = buf_slice(&w->range_end),
        .start_revision = w->next_revision,
        .prev_kv = w->opt.prev_kv,
        .progress_notify = w->opt.progress_notify,
    };
    /* etcd rejects an empty key, so ask for the lowest key, as etcd's client does. */
    if (create.key.n == 0)
        create.key = SLICE_LIT("\0");
    const struct pb_watch_request request = {.request_union_case = PB_WATCH_CREATE,
                                             .create_request = &create};
    client_send(w->call, METHOD_WATCH, &request);
}

void client_watch_request_progress(struct client_watch *w)
{
    struct pb_watch_progress_request progress = {0};
    const struct pb_watch_request request = {.request_union_case = PB_WATCH_PROGRESS,
                                             .progress_request = &progress};
    if (w->call)
        client_send(w->call, METHOD_WATCH, &request);
}

int64_t client_watch_server_revision(const struct client_watch *w)
{
    return w->server_revision;
}

static void open_again(struct client_watch *w, uint64_t at_ns)
{
    client_call_free(w->call);
    w->call = NULL;
    timer_start(client_loop_of(w->client)->timers, &w->again, at_ns);
}

/* If the watch was canceled because of a stale token, schedule a token renewal and return true. A
 * token that was just renewed is not renewed again. */
static bool renew(struct client_watch *w, struct slice reason)
{
    if (w->renewed || !client_status_is_stale(reason))
        return false;
    w->renewing = w->renewed = true;
    open_again(w, blocking_now_ns());
    return true;
}

/* End the watch, and return a canceled response with the text of w->status. */
static enum rc give_up(struct client_watch *w, struct pb_watch_response *out, struct arena *arena)
{
    struct buf text = {0};
    client_status_print(&w->status, &text);
    *out = (struct pb_watch_response){.canceled = true,
                                      .cancel_reason = arena_copy(arena, buf_slice(&text))};
    buf_fini(&text);
    w->over = true;
    return RC_OK;
}

/* Return true if a learner has rejected the watch and there is another endpoint to try, which may
 * be a voting member.
 *
 * etcd's client retries other calls that a learner rejects. It retries a watch only if the gRPC
 * code is UNAVAILABLE, which is the code that etcd 3.4 sends. */
static bool may_find_voter(struct client_watch *w)
{
    return client_status_is(&w->status, ETCD_NOT_SUPPORTED_FOR_LEARNER) &&
           ++w->learners < client_endpoint_count(w->client);
}

/* The watch stream has ended. Reopen it unless the error is permanent. The gRPC code INTERNAL
 * counts as permanent only if it comes from a non-gRPC response, such as a proxy's HTTP 400. */
static enum rc stream_over(struct client_watch *w, struct pb_watch_response *out,
                           struct arena *arena)
{
    client_status_copy(&w->status, client_call_status(w->call));
    if (w->status.code == GRPC_UNAVAILABLE ||
        (w->status.code == GRPC_INTERNAL && !w->status.http) || may_find_voter(w)) {
        open_again(w, client_call_lost(w->client, w->call));
        return RC_AGAIN;
    }
    return renew(w, buf_slice(&w->status.text)) ? RC_AGAIN : give_up(w, out, arena);
}

static void note(struct client_watch *w, const struct pb_watch_response *r)
{
    int64_t revision = r->header ? r->header->revision : 0;
    if (revision > w->server_revision)
        w->server_revision = revision;
    if (r->created && w->next_revision == 0)
        w->next_revision = revision + 1;
    for (size_t i = 0; i < r->events_n; i++) {
        if (r->events[i].kv && r->events[i].kv->mod_revision >= w->next_revision)
            w->next_revision = r->events[i].kv->mod_revision + 1;
    }
    if (r->events_n == 0 && !r->created && revision >= w->next_revision)
        /* a progress notification: all events up to `revision` have been received */
        w->next_revision = revision + 1;
    w->learners = 0;
    w->over |= r->canceled;
    w->renewed &= r->canceled;
}

enum rc client_watch_next(struct client_watch *w, struct arena *arena,
                          struct pb_watch_response *out)
{
    for (;;) {
        if (w->over)
            return RC_END;
        if (timer_active(&w->again))
            return RC_AGAIN;
        if (w->renewing) {
            enum rc login = client_renew_next(w->client, w->logins, &w->status);
            if (login == RC_AGAIN)
                return login;
            w->renewing = false;
            if (login != RC_OK)
                return give_up(w, out, arena);
        }
        if (!w->call)
            open_stream(w);
        if (!w->call)
            return RC_AGAIN;
        enum rc rc = client_call_next(w->call, &w->message);
        if (rc == RC_END)
            rc = stream_over(w, out, arena);
        else if (rc == RC_OK)
            rc = wire_decode(&wire_watch_response, arena_copy(arena, buf_slice(&w->message)), arena,
                             out);
        if (rc == RC_OK && out->canceled && !w->over && renew(w, out->cancel_reason))
            return RC_AGAIN;
        if (rc != RC_OK)
            return rc;
        note(w, out);
        if (!out->created || out->canceled)
            return RC_OK;
    }
}

void client_watch_reason(const struct pb_watch_response *r, struct buf *out)
{
    if (r->compact_revision != 0)
        buf_append_str(out, etcd_error_text(ETCD_COMPACTED));
    else if (r->cancel_reason.n > 0)
        buf_append_slice(out, r->cancel_reason);
    else
        buf_append_str(out, etcd_error_text(ETCD_FUTURE_REV));
}

enum rc client_watch_await(struct client_watch *w, int fd, struct arena *arena,
                           struct pb_watch_response *out)
{
    for (;;) {
        enum rc rc = client_watch_next(w, arena, out);
        if (rc != RC_AGAIN)
            return rc;
        if (blocking_loop_wait(client_loop_of(w->client), BLOCKING_FOREVER, fd))
            return RC_CANCELED;
    }
}
