#include "doctor/status/site.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/random.h"
#include "doctor/status/page.h"
#include "doctor/status/style.h"
#include "net/http/fixed_page.h"
#include "net/http/http.h"
#include "net/io/listener.h"

#include <stdlib.h>

struct site {
    struct http_handler handler;
    struct io_loop *loop;
    struct io_listener *listener;
    const struct view *view;
    struct buf path;   /* "/SECRET" */
    struct buf policy; /* the Content-Security-Policy header */
};

static bool is_loopback_host(struct slice authority)
{
    static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};
    size_t n = authority.n;
    while (n > 0 && authority.p[n - 1] >= '0' && authority.p[n - 1] <= '9')
        n--;
    if (n > 0 && authority.p[n - 1] == ':')
        authority.n = n - 1;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (slice_eq_fold(authority, slice_str(names[i])))
            return true;
    return false;
}

static unsigned refuse(unsigned status, const char *why, struct buf *body)
{
    buf_printf(body, "%s\n", why);
    return status;
}

/* Append the response body, and return the status. */
static unsigned answer(const struct site *s, const struct http_request *r, struct buf *body)
{
    static const char not_found[] =
        "Not found. Open the URL that `moat ctl web` printed; the URL changes at each start.";
    if (!is_loopback_host(r->authority))
        return refuse(403, "Forbidden. Open this page as 127.0.0.1 or localhost.", body);
    if (!slice_is(r->method, "GET"))
        return refuse(405, "Method not allowed. This page accepts only GET.", body);
    if (r->path.n < s->path.n || !secret_eq(slice_of(r->path.p, s->path.n), buf_slice(&s->path)))
        return refuse(404, not_found, body);
    const struct slice rest = slice_skip(r->path, s->path.n);
    const struct slice file = slice_before(rest, '?');
    if (file.n == 0)
        return refuse(308, "The URL ends with a slash.", body);
    if (!slice_is(file, "/"))
        return refuse(404, not_found, body);
    struct clock *clock = io_loop_env(s->loop)->clock;
    page_render(s->view, slice_is(rest, "/" PAGE_PAUSED_QUERY) ? PAGE_PAUSED : PAGE_LIVE,
                (int64_t)(clock->wall_ns(clock) / NS_PER_S), body);
    return 200;
}

static void *on_request(struct http_handler *h, struct http_stream *stream,
                        const struct http_request *r)
{
    const struct site *s = CONTAINER_OF(h, struct site, handler);
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf location = {0};
    unsigned status = answer(s, r, &body);
    struct http_header headers[] = {
        {SLICE_LIT("content-type"), status == 200 ? SLICE_LIT("text/html; charset=utf-8")
                                                  : SLICE_LIT("text/plain; charset=utf-8")},
        {SLICE_LIT("content-security-policy"), buf_slice(&s->policy)},
        {SLICE_LIT("cache-control"), SLICE_LIT("no-store")},
        {SLICE_LIT("referrer-policy"), SLICE_LIT("no-referrer")},
        {SLICE_LIT("x-content-type-options"), SLICE_LIT("nosniff")},
        {SLICE_LIT("cross-origin-resource-policy"), SLICE_LIT("same-origin")},
        {SLICE_LIT("allow"), SLICE_LIT("GET")},
        {SLICE_LIT("location"), {0}}, /* last, because only a redirect may reveal the secret */
    };
    size_t n = ARRAY_LEN(headers) - 1;
    if (status == 308) {
        buf_append_slice(&location, buf_slice(&s->path));
        buf_append_u8(&location, '/');
        headers[n++].value = buf_slice(&location);
    }
    http_stream_headers(stream, status, headers, n, (int64_t)body.n);
    http_stream_give(stream, &body);
    return stream;
}

static struct layer *on_accept(void *arg, struct io_conn *conn, struct slice peer)
{
    struct site *s = arg;
    (void)conn;
    return http_conn_new(
        &(struct http_options){.env = io_loop_env(s->loop),
                               .handler = &s->handler,
                               .limits = {.streams = SITE_STREAMS_MAX, .idle_ms = SITE_IDLE_MS},
                               .peer.address = peer});
}

enum rc site_open(struct io_loop *loop, uint16_t port, const struct view *view, struct site **out,
                  struct err *err)
{
    static const struct http_handler_ops ops = {on_request, fixed_page_on_data, fixed_page_on_end,
                                                fixed_page_on_close, NULL};
    uint8_t secret[SITE_SECRET_BYTES];
    struct site *s = mem_alloc(sizeof(*s));
    *s = (struct site){.handler = {&ops}, .loop = loop, .view = view};
    os_random(secret, sizeof(secret));
    buf_append_u8(&s->path, '/');
    for (size_t i = 0; i < sizeof(secret); i++)
        buf_printf(&s->path, "%02x", secret[i]);
    style_policy(&s->policy);
    buf_append_str(&s->policy, "; frame-ancestors 'none'");
    const struct io_listener_options options = {
        .address = {.kind = IO_ADDRESS_TCP, .host = "127.0.0.1", .port = port},
        .limits = {.connections = SITE_CONNECTIONS_MAX, .write_stall_ms = SITE_IDLE_MS},
        .arg = s,
        .on_accept = on_accept,
    };
    enum rc rc = io_listener_bind(loop, &options, &s->listener, err);
    if (rc == RC_OK)
        rc = io_listener_begin(s->listener, err);
    if (rc == RC_OK)
        *out = s;
    else
        site_close(s);
    return rc;
}

void site_close(struct site *s)
{
    if (!s)
        return;
    if (s->listener) {
        io_listener_close(s->listener);
        io_loop_close_conns(s->loop);
    }
    secret_buf_fini(&s->path);
    buf_fini(&s->policy);
    free(s);
}

void site_url(const struct site *s, struct buf *out)
{
    buf_printf(out, "http://127.0.0.1:%u%.*s/", io_listener_port(s->listener), (int)s->path.n,
               (const char *)s->path.p);
}
