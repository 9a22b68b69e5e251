/* Requests to a peer: the choice of the URL, etcd's headers, and the timeout. No request is ever
 * sent twice. */
#include "db/member/address.h"
#include "switch/entries/entries.h"
#include "switch/transport/inner.h"

#include <inttypes.h>
#include <stdio.h>

#define RESPONSE_BYTES_MAX 1024u
#define DIAL_MS            2000u

static struct call *call_of(struct fetch_pool_call *fetch)
{
    return CONTAINER_OF(fetch, struct call, fetch);
}

void call_next_url(struct peer *p)
{
    fetch_pool_release(p->pool);
    p->pool = NULL;
    p->attempt++;
}

bool call_is_active(const struct call *c)
{
    return c->link.next && !list_empty(&c->link);
}

void call_end(struct call *c, const char *failure)
{
    AUTO(buf_fini) struct buf response = c->response; /* `done` may free c, or send it again */
    fetch_pool_cancel(&c->fetch);
    timer_stop(c->peer->transport->env->timers, &c->timer);
    list_remove(&c->link);
    arena_fini(&c->arena);
    buf_fini(&c->body);
    if ((failure || (c->on_piece && c->status != 200)) && c->attempt == c->peer->attempt)
        call_next_url(c->peer);
    c->done(c, failure, buf_slice(&response));
}

static void on_timeout(struct timer *timer)
{
    struct call *c = CONTAINER_OF(timer, struct call, timer);
    c->timed_out = true;
    call_end(c,
             c->fetch.conn
                 ? "the peer does not respond"
                 : "no peer URL of that member fits this member's TLS settings: https needs "
                   "--peer-cert-file "
                   "or --peer-auto-tls, and http is not used if peers must present certificates");
}

static void await_bytes(struct call *c)
{
    start_timer_ms(c->peer->transport, &c->timer, c->silent_ms ? c->silent_ms : RAFTHTTP_SILENT_MS);
}

static void on_response(struct fetch_pool_call *fetch, const struct http_response *r)
{
    struct call *c = call_of(fetch);
    struct rafthttp *t = c->peer->transport;
    const struct http_request head = {.headers = r->headers, .header_count = r->header_count};
    /* A proxy or another program on the peer's port must not stop this member. */
    c->from_cluster = slice_is(http_request_header(&head, HEADER_CLUSTER), t->cluster_text);
    c->from_moat = http_request_header(&head, HEADER_MOAT).p;
    if (c->from_cluster && !c->from_moat && uses_etcd_protocol(t))
        entries_note_release(t->state, http_request_header(&head, "x-server-version"));
    c->status = r->status;
    if (c->from_cluster && (r->status == 403 || r->status == 410))
        t->opt.on_removed(t->opt.arg);
    if (c->on_piece && r->status == 200 && !c->from_cluster)
        call_end(c, "the server at the peer URL is not a member of this cluster");
    else if (c->on_piece && r->status == 200)
        c->on_piece(c, (struct slice){0});
}

static void on_data(struct fetch_pool_call *fetch, struct slice piece)
{
    struct call *c = call_of(fetch);
    fetch_pool_consumed(fetch, piece.n);
    await_bytes(c);
    if (c->on_piece && c->status == 200)
        c->on_piece(c, piece);
    else if (c->response.n + piece.n > RESPONSE_BYTES_MAX)
        call_end(c, "the response is too long to come from etcd or moat");
    else
        buf_append_slice(&c->response, piece);
}

static void on_over(struct fetch_pool_call *fetch, const struct fetch_pool_result *end)
{
    const char *why = end->tls_error ? end->tls_error : end->why;
    call_end(call_of(fetch), end->outcome == FETCH_POOL_DONE ? NULL : why);
}

static void open_pool(struct peer *p, struct arena *arena)
{
    const struct rafthttp_options *opt = &p->transport->opt;
    struct fetch_pool_options pool = {.loop = opt->loop,
                                      .tls = opt->tls,
                                      .dial_ms = DIAL_MS,
                                      .write_ms = RAFTHTTP_SILENT_MS,
                                      .mode = FETCH_POOL_CLIENT};
    size_t n;
    const struct slice *urls = address_split(p->urls, arena, &n);
    for (size_t i = 0; i < n && !p->pool; i++) {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(urls[(p->attempt + i) % n], &at);
        pool.server_name = at.path ? "localhost" : NULL;
        if (at.tls ? opt->tls != NULL : !opt->tls_only)
            p->pool = fetch_pool_new_at(&pool, &at);
    }
}

static void set_headers(struct call *c)
{
    const struct rafthttp *t = c->peer->transport;
    char to[ID_TEXT_SIZE];
    char length[24];
    snprintf(to, sizeof(to), "%" PRIx64, c->peer->id);
    snprintf(length, sizeof(length), "%zu", c->body.n);
    const char *const texts[][2] = {{HEADER_CLUSTER, t->cluster_text},
                                    {HEADER_MOAT, "1"},
                                    {"x-server-from", t->self_text},
                                    {"x-raft-to", to},
                                    {"x-server-version", t->version},
                                    {"x-min-cluster-version", "3.0.0"},
                                    {"x-peerurls", t->urls ? t->urls : ""},
                                    {"content-type", TYPE_PROTOBUF},
                                    {"content-length", length}};
    struct http_header *h = arena_alloc(&c->arena, ARRAY_LEN(texts) * sizeof(*h));
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        h[i] = (struct http_header){slice_str(texts[i][0]),
                                    arena_copy(&c->arena, slice_str(texts[i][1]))};
    c->fetch.request.headers = h;
    c->fetch.request.header_count = ARRAY_LEN(texts);
}

void call_send(struct call *c, struct peer *p, const char *method, const char *path)
{
    static const struct fetch_pool_call_ops ops = {on_response, on_data, on_over, NULL};
    c->peer = p;
    c->attempt = p->attempt;
    c->status = 0;
    c->timed_out = false;
    c->response = (struct buf){0};
    c->timer.fire = on_timeout;
    c->fetch = (struct fetch_pool_call){
        .ops = &ops,
        .body = buf_slice(&c->body),
        .request = {slice_str(method), arena_copy(&c->arena, slice_str(path))}};
    set_headers(c);
    list_add_tail(&p->calls, &c->link);
    open_pool(p, &c->arena);
    if (!p->pool) {
        start_timer_ms(p->transport, &c->timer, 0);
        return;
    }
    await_bytes(c);
    fetch_pool_send(p->pool, &c->fetch);
}
