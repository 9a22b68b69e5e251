#include "proxy/v2/headers.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "net/http/browser.h"
#include "net/http/on_behalf.h"

#define ADDED 4u /* maximum number of headers that the proxy adds to a request */

static bool is_among(struct slice name, const struct slice *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (slice_eq(name, v[i]))
            return true;
    return false;
}

static bool list_has(struct slice list, struct slice token)
{
    while (list.n > 0)
        if (slice_eq_fold(text_trim_blanks(slice_take_until(&list, ',')), token))
            return true;
    return false;
}

/* Return the first Connection header. Further ones are ignored, so that hundreds of them cause no
 * extra work. */
static struct slice connection_of(const struct http_header *v, size_t n)
{
    return http_request_header(&(struct http_request){.headers = v, .header_count = n},
                               "connection");
}

/* Return true for a hop-by-hop header (RFC 9110 7.6.1). Content-Length is included, because the
 * proxy generates it again. */
static bool is_for_one_hop(struct slice name, struct slice connection)
{
    static const struct slice names[] = {SLICE_INIT("connection"),
                                         SLICE_INIT("content-length"),
                                         SLICE_INIT("keep-alive"),
                                         SLICE_INIT("proxy-authenticate"),
                                         SLICE_INIT("proxy-authorization"),
                                         SLICE_INIT("proxy-connection"),
                                         SLICE_INIT("te"),
                                         SLICE_INIT("trailer"),
                                         SLICE_INIT("trailers"),
                                         SLICE_INIT("transfer-encoding"),
                                         SLICE_INIT("upgrade")};
    return is_among(name, names, ARRAY_LEN(names)) || list_has(connection, name);
}

bool headers_path_is_valid(struct slice path)
{
    for (size_t i = 0; i < path.n; i++)
        if (path.p[i] <= ' ' || path.p[i] == 0x7f)
            return false;
    return path.n > 0 && path.p[0] == '/';
}

/* Return the host of an address, without port or brackets. The result is empty for a Unix socket's
 * peer. */
static struct slice host_of(struct slice address)
{
    const uint8_t *colon = address.n ? memrchr(address.p, ':', address.n) : NULL;
    struct slice host = slice_of(address.p, colon ? (size_t)(colon - address.p) : 0);
    return host.n > 2 && host.p[0] == '[' ? slice_of(host.p + 1, host.n - 2) : host;
}

static void add_item(struct buf *list, struct slice item)
{
    if (list->n > 0 && item.n > 0)
        buf_append_str(list, ", ");
    buf_append_slice(list, item);
}

struct http_request headers_of_request(const struct http_request *in,
                                       const struct headers_origin *origin, struct arena *arena)
{
    static const struct slice ours[] = {SLICE_INIT("expect"), SLICE_INIT("host"),
                                        SLICE_INIT(ON_BEHALF_HEADER),
                                        SLICE_INIT("grpc-metadata-" ON_BEHALF_HEADER)};
    const struct slice forwarded = SLICE_LIT("x-forwarded-for");
    const struct slice connection = connection_of(in->headers, in->header_count);
    struct http_header *v = arena_alloc(arena, (in->header_count + ADDED) * sizeof(*v));
    AUTO(buf_fini) struct buf text = {0};
    size_t n = 0;
    for (size_t i = 0; i < in->header_count; i++) {
        const struct http_header *h = &in->headers[i];
        if (slice_eq(h->name, forwarded))
            add_item(&text, h->value);
        else if (slice_eq(h->name, SLICE_LIT("via")) || /* always kept, for loop detection */
                 (!is_for_one_hop(h->name, connection) &&
                  !is_among(h->name, ours, ARRAY_LEN(ours))))
            v[n++] = *h;
    }
    add_item(&text, host_of(origin->client->address));
    if (text.n > 0)
        v[n++] = (struct http_header){forwarded, arena_copy(arena, buf_slice(&text))};
    v[n++] = (struct http_header){SLICE_LIT("via"), origin->via};
    buf_clear(&text);
    if (!http_is_from_browser(in)) /* a member of an earlier release would accept the name */
        on_behalf_encode(origin->client->name, &text);
    v[n++] = (struct http_header){SLICE_LIT(ON_BEHALF_HEADER), arena_copy(arena, buf_slice(&text))};
    if (origin->body_bytes > 0 || !slice_eq(in->method, SLICE_LIT("GET"))) {
        buf_clear(&text);
        buf_printf(&text, "%zu", origin->body_bytes);
        v[n++] =
            (struct http_header){SLICE_LIT("content-length"), arena_copy(arena, buf_slice(&text))};
    }
    return (struct http_request){in->method, in->path, in->authority, v, n, 1};
}

size_t headers_of_answer(const struct http_response *in, bool cors,
                         struct http_header out[HEADERS_ANSWER_MAX], int64_t *length)
{
    const struct slice connection = connection_of(in->headers, in->header_count);
    size_t n = 0;
    *length = -1;
    for (size_t i = 0; i < in->header_count; i++) {
        const struct http_header *h = &in->headers[i];
        uint64_t bytes;
        if (slice_is(h->name, "content-length") &&
            value_digits(h->value, 10, INT64_MAX, &bytes) == RC_OK)
            *length = (int64_t)bytes;
        if (n < HEADERS_ANSWER_MAX && !is_for_one_hop(h->name, connection) &&
            !slice_eq(h->name, SLICE_LIT("date")) && /* the HTTP layer adds its own Date */
            (cors || !slice_has_prefix(h->name, SLICE_LIT("access-control-"))))
            out[n++] = *h;
    }
    return n;
}

bool headers_have_via(const struct http_header *v, size_t n, struct slice via)
{
    for (size_t i = 0; i < n; i++)
        if (slice_eq(v[i].name, SLICE_LIT("via")) && list_has(v[i].value, via))
            return true;
    return false;
}

bool headers_report_loop(const struct http_response *r, struct slice via)
{
    return r->status == HEADERS_LOOP && headers_have_via(r->headers, r->header_count, via);
}
