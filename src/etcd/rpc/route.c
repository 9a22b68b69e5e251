/* Route lookup, redirects and error pages for plain HTTP requests, which are all requests other
 * than RPC calls. Headers and texts match etcd's Go server. */
#include "core/base/must.h"
#include "core/text/percent.h"
#include "etcd/rpc/access.h"
#include "etcd/rpc/gzip.h"
#include "etcd/rpc/inner.h"

#include <ctype.h>
#include <stdlib.h>

#define HEADERS_MAX (ACCESS_HEADERS_MAX + RPC_HTTP_HEADERS_MAX + 4)
#define ZIP_MIN     1400u /* do not compress a smaller body: it already fits in one packet */

/* Fill `out` with at most HEADERS_MAX response headers, and return their number. The headers point
 * into the request and the reply. */
static size_t headers_of(const struct rpc_server *s, const struct http_request *request,
                         const struct rpc_http_reply *reply, struct http_header *out)
{
    size_t n = reply->refused ? 0 : access_headers(&s->opt.access, request, out);
    if (reply->content_type)
        out[n++] = (struct http_header){SLICE_LIT("content-type"), slice_str(reply->content_type)};
    if (reply->extra_name)
        out[n++] =
            (struct http_header){slice_str(reply->extra_name), slice_str(reply->extra_value)};
    must(reply->header_count <= RPC_HTTP_HEADERS_MAX);
    for (size_t i = 0; i < reply->header_count; i++)
        out[n++] = reply->headers[i];
    if ((reply->status >= 400 && !reply->verbatim) || reply->nosniff)
        out[n++] = (struct http_header){SLICE_LIT("x-content-type-options"), SLICE_LIT("nosniff")};
    return n;
}

void route_head(const struct rpc_server *s, struct http_stream *stream,
                const struct http_request *request, const struct rpc_http_reply *reply)
{
    struct http_header headers[HEADERS_MAX];
    size_t n = headers_of(s, request, reply, headers);
    http_stream_headers(stream, reply->status ? reply->status : 200, headers, n, -1);
}

void route_respond(const struct rpc_server *s, struct http_stream *stream,
                   const struct http_request *request, struct rpc_http_reply *reply)
{
    struct http_header headers[HEADERS_MAX];
    size_t n = headers_of(s, request, reply, headers);
    struct buf *body = &reply->body;
    if (body->n >= ZIP_MIN && !reply->verbatim &&
        gzip_is_accepted(http_request_header(request, "accept-encoding"))) {
        struct buf zipped = {0};
        headers[n++] = (struct http_header){SLICE_LIT("content-encoding"), SLICE_LIT("gzip")};
        gzip_pack(buf_slice(body), &zipped);
        buf_fini(body);
        *body = zipped;
    }
    http_stream_headers(stream, reply->status ? reply->status : 200, headers, n, (int64_t)body->n);
    http_stream_give(stream, body);
}

static void respond_text(const struct rpc_server *s, struct http_stream *stream,
                         const struct http_request *request, unsigned status, const char *text)
{
    struct rpc_http_reply reply = {.status = status, .content_type = "text/plain; charset=utf-8"};
    buf_append_str(&reply.body, text);
    route_respond(s, stream, request, &reply);
}

/* ---- Redirects and rejections before routing ---- */

/* Normalize the path like Go's ServeMux: remove empty and "." elements, and resolve "..". */
static void clean_path(struct slice path, struct buf *out)
{
    size_t n = path.n;
    for (size_t at = 0; at < n;) {
        const uint8_t *slash = at + 1 < n ? memchr(path.p + at + 1, '/', n - at - 1) : NULL;
        size_t end = slash ? (size_t)(slash - path.p) : n;
        struct slice element = slice_of(path.p + at, end - at); /* includes the leading slash */
        bool last = end == n;
        if (slice_eq(element, SLICE_LIT("/..")))
            while (out->n > 0 && out->p[--out->n] != '/')
                ;
        else if (!slice_eq(element, SLICE_LIT("/")) && !slice_eq(element, SLICE_LIT("/.")))
            buf_append_slice(out, element);
        if (last && (out->n == 0 || slice_eq(element, SLICE_LIT("/"))))
            buf_append_u8(out, '/');
        at = end;
    }
}

/* Escape the characters that a URL may not contain (RFC 3986 2). Otherwise a browser would treat
 * "/\host" as "//host". */
static void append_escaped(struct slice url, struct buf *out)
{
    for (size_t i = 0; i < url.n; i++) {
        uint8_t c = url.p[i];
        if (c <= ' ' || c >= 0x7f || strchr("\"<>\\^`{|}", c))
            buf_printf(out, "%%%02X", c);
        else
            buf_append_u8(out, c);
    }
}

/* Send a 301 redirect like Go's http.Redirect. `path` is percent-decoded, and is encoded again
 * here. */
static void move(const struct rpc_server *s, struct http_stream *stream,
                 const struct http_request *request, struct slice path, struct slice query)
{
    AUTO(buf_fini) struct buf to = {0};
    for (size_t i = 0; i < path.n; i++) {
        uint8_t c = path.p[i];
        if (c < 0x80 && (isalnum(c) || (c && strchr("-_.~$&+,/:;=@", c))))
            buf_append_u8(&to, c);
        else
            buf_printf(&to, "%%%02X", c);
    }
    if (query.n > 0)
        buf_append_u8(&to, '?');
    append_escaped(query, &to);
    struct http_header location = {SLICE_LIT("location"), buf_slice(&to)};
    struct rpc_http_reply reply = {
        .status = 301, .headers = &location, .header_count = 1, .verbatim = true};
    bool get = slice_eq(request->method, SLICE_LIT("GET"));
    if (get || slice_eq(request->method, SLICE_LIT("HEAD")))
        reply.content_type = "text/html; charset=utf-8";
    if (get) {
        buf_append_str(&reply.body, "<a href=\"");
        for (size_t i = 0; i < to.n; i++)
            if (to.p[i] == '&' || to.p[i] == '\'')
                buf_append_str(&reply.body, to.p[i] == '&' ? "&amp;" : "&#39;");
            else
                buf_append_u8(&reply.body, to.p[i]);
        buf_append_str(&reply.body, "\">Moved Permanently</a>.\n\n");
    }
    route_respond(s, stream, request, &reply);
}

static bool is_classic(const struct rpc_server *s, struct slice path)
{
    const struct rpc_route *route = route_find(s, path);
    return route && route->classic;
}

static bool redirect_classic(const struct rpc_server *s, struct http_stream *stream,
                             const struct http_request *request)
{
    AUTO(buf_fini) struct buf room = {0};
    AUTO(buf_fini) struct buf clean = {0};
    struct slice query;
    struct slice path = route_split(request->path, &query);
    path = percent_decode(path, PERCENT_KEEP_PLUS, buf_extend(&room, path.n), NULL);
    clean_path(path, &clean);
    if (slice_eq(path, buf_slice(&clean)) ||
        !(is_classic(s, path) || is_classic(s, buf_slice(&clean))))
        return false;
    move(s, stream, request, buf_slice(&clean), query);
    return true;
}

/* Return true if the path may need normalizing. This quick check avoids calling clean_path for most
 * paths. */
static bool may_be_unclean(struct slice path)
{
    for (size_t i = 1; i < path.n; i++)
        if (path.p[i] == '%' || (path.p[i - 1] == '/' && (path.p[i] == '/' || path.p[i] == '.')))
            return true;
    return false;
}

static bool redirect(const struct rpc_server *s, struct http_stream *stream,
                     const struct http_request *request)
{
    struct buf to = {0};
    struct slice query;
    struct slice path = route_split(request->path, &query);
    if (slice_eq(request->path, SLICE_LIT("/v3")) && s->opt.json) {
        buf_append_str(&to, "/v3/");
    } else if (request->path.p[0] == '/' && may_be_unclean(path)) {
        if (redirect_classic(s, stream, request))
            return true;
        clean_path(path, &to);
        buf_append_slice(&to, slice_skip(request->path, path.n));
    }
    bool moved = to.n > 0 && !slice_eq(buf_slice(&to), request->path);
    if (moved) {
        struct http_header headers[ACCESS_HEADERS_MAX + 1];
        size_t n = access_headers(&s->opt.access, request, headers);
        struct buf location = {0};
        append_escaped(buf_slice(&to), &location);
        headers[n++] = (struct http_header){SLICE_LIT("location"), buf_slice(&location)};
        http_stream_headers(stream, 307, headers, n, 0);
        buf_fini(&location);
    }
    buf_fini(&to);
    return moved;
}

/* Return true for a JSON call whose client certificate names a user while authentication is
 * enabled. The gateway would ignore that name, so etcd rejects such a call. */
static bool has_ignored_cert_name(const struct rpc_server *s, const struct http_peer *peer,
                                  const struct http_request *request)
{
    return access_has_name(&s->opt.access, peer, request) && s->opt.json &&
           !s->opt.access.json_with_names && s->opt.has_users && s->opt.has_users(s->opt.arg) &&
           (slice_has_prefix(request->path, SLICE_LIT("/v3/")) ||
            slice_has_prefix(request->path, SLICE_LIT("/v3beta/")));
}

bool route_refuse(const struct rpc_server *s, struct http_stream *stream,
                  const struct http_request *request)
{
    const struct http_peer *peer = http_conn_peer(http_stream_conn(stream));
    struct slice foreign = {0};
    struct rpc_http_reply reply = {.status = 200};
    /* Check the Host header against DNS rebinding. TLS already prevents that attack, so TLS
     * connections need no check. */
    if (!peer->tls)
        foreign = access_foreign_host(&s->opt.access, request);
    if (has_ignored_cert_name(s, peer, request)) {
        reply.status = 400;
        reply.refused = true;
        reply.content_type = "text/plain; charset=utf-8";
        buf_append_str(&reply.body, "CommonName of client sending a request against gateway will "
                                    "be ignored and not used as expected\n");
    } else if (foreign.p) {
        log_debug(s->opt.env->log, "rpc.foreign_host", "host", BYTES(foreign));
        reply.status = 421;
        reply.refused = true;
        reply.content_type = "text/plain; charset=utf-8";
        access_explain_host(foreign, &reply.body);
    } else if (!slice_eq(request->method, SLICE_LIT("OPTIONS"))) {
        return redirect(s, stream, request);
    }
    route_respond(s, stream, request, &reply);
    return true;
}

/* ---- Routes ---- */

bool route_unescape(struct slice path, struct buf *out)
{
    size_t end = slice_before(path, '?').n;
    for (size_t i = 0; i < end; i++) {
        if (path.p[i] != '%') {
            buf_append_u8(out, path.p[i]);
            continue;
        }
        int c = percent_escape_value(slice_of(path.p + i, end - i));
        if (c < 0)
            return false;
        if (c == '?') /* keep '?' escaped, so that it does not start a query */
            buf_append_str(out, "%3F");
        else
            buf_append_u8(out, (uint8_t)c);
        i += 2;
    }
    buf_append_slice(out, slice_skip(path, end));
    return true;
}

struct slice route_split(struct slice target, struct slice *query)
{
    const uint8_t *mark = memchr(target.p, '?', target.n);
    size_t n = mark ? (size_t)(mark - target.p) : target.n;
    *query = mark ? slice_skip(target, n + 1) : (struct slice){0};
    return slice_of(target.p, n);
}

void route_bad_path(struct rpc_server *s, struct http_stream *stream,
                    const struct http_request *request)
{
    respond_text(s, stream, request, 400, "400 Bad Request: malformed escape in the path\n");
}

/* An exact match wins. Otherwise use a route that ends in '/' and is a prefix of the path; if there
 * are several, the last one in opt.routes. */
const struct rpc_route *route_find(const struct rpc_server *s, struct slice path)
{
    const struct rpc_route *above = NULL;
    for (size_t i = 0; i < s->opt.route_count; i++) {
        const char *at = s->opt.routes[i].path;
        size_t n = 0;
        while (n < path.n && at[n] && path.p[n] == (uint8_t)at[n])
            n++;
        if (!at[n] && n == path.n)
            return &s->opt.routes[i];
        if (!at[n] && at[n - 1] == '/')
            above = &s->opt.routes[i];
    }
    return above;
}

void route_not_found(struct rpc_server *s, struct http_stream *stream,
                     const struct http_request *request)
{
    respond_text(s, stream, request, 404, "404 page not found\n");
}

void route_refuse_handshake(const struct rpc_server *s, struct http_stream *stream,
                            const struct http_request *request, unsigned status)
{
    struct rpc_http_reply reply = {.status = status,
                                   .content_type = "text/plain; charset=utf-8",
                                   .extra_name = "sec-websocket-version",
                                   .extra_value = "13"};
    buf_printf(&reply.body, "%s\n", http_reason(status));
    route_respond(s, stream, request, &reply);
}
