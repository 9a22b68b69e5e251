#include "net/stream/proxy_connect.h"

#include "core/base/base64.h"
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/rd.h"
#include "core/base/secret.h"
#include "core/text/host_url.h"

#include <stdio.h>
#include <stdlib.h>

#define HTTP_PORT  3128u
#define SOCKS_PORT 1080u
#define LOGIN_HINT "write USER:PASSWORD@ before the host in ProxyURL"

enum { SOCKS_VERSION = 5, SOCKS_LOGIN_VERSION = 1, SOCKS_CONNECT = 1 };
enum { METHOD_NONE = 0, METHOD_PASSWORD = 2 };
enum { ADDRESS_V4 = 1, ADDRESS_NAME = 3, ADDRESS_V6 = 4 };

struct proxy_connect {
    struct layer layer;
    struct proxy_connect_callbacks callbacks;
    struct proxy_connect_url proxy; /* SOCKS5 only */
    struct address to;              /* SOCKS5 only */
    /* Parses the proxy's next response, and returns RC_AGAIN if that is incomplete. The pointer is
     * NULL once no more responses are expected. */
    enum rc (*expect)(struct proxy_connect *e, struct rd *r);
    struct layer *above;
    struct buf in;
    struct buf out;
    struct err err;
};

enum rc proxy_connect_parse(const char *url, struct proxy_connect_url *out, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct host_url parts;
    if (host_url_parse(url, &arena, &parts, err) != RC_OK)
        return RC_INVALID;
    bool socks = strcmp(parts.scheme, "socks5") == 0 || strcmp(parts.scheme, "socks5h") == 0;
    if (!socks && strcmp(parts.scheme, "http") != 0)
        return err_set(err, RC_INVALID, "the URL must begin with http:// or socks5://");
    if (strlen(parts.user) > UINT8_MAX || strlen(parts.password) > UINT8_MAX)
        return err_set(err, RC_INVALID,
                       "the user name and the password must each be at most 255 bytes long");
    *out = (struct proxy_connect_url){parts.addr, socks};
    if (parts.addr.port == 0)
        out->addr.port = socks ? SOCKS_PORT : HTTP_PORT;
    snprintf(out->user, sizeof(out->user), "%s", parts.user);
    snprintf(out->password, sizeof(out->password), "%s", parts.password);
    return RC_OK;
}

/* ---- HTTP ---- */

/* Return the printable status code and reason, or an empty slice if the line is not a status
 * line. */
static struct slice status_of(struct slice line)
{
    if (line.n < sizeof("HTTP/1.1") || !slice_has_prefix(line, SLICE_LIT("HTTP/1.")))
        return (struct slice){0};
    struct slice status = slice_skip(line, sizeof("HTTP/1.1"));
    size_t n = 0;
    while (n < status.n && status.p[n] >= ' ' && status.p[n] <= '~')
        n++;
    return slice_of(status.p, n);
}

static enum rc http_response(struct proxy_connect *e, struct rd *r)
{
    struct slice status = {0};
    for (;;) {
        const uint8_t *end = r->in.n > 0 ? memchr(r->in.p, '\n', r->in.n) : NULL;
        if (!end)
            return RC_AGAIN;
        struct slice line = rd_bytes(r, (size_t)(end - r->in.p) + 1);
        line.n -= line.n > 1 && end[-1] == '\r' ? 2 : 1;
        status = status.n > 0 ? status : status_of(line);
        if (status.n == 0)
            return err_set(&e->err, RC_PROTOCOL, "the proxy's response is not HTTP");
        if (line.n == 0)
            break;
    }
    if (status.p[0] == '2')
        e->expect = NULL;
    else if (slice_has_prefix(status, SLICE_LIT("407")))
        return err_set(&e->err, RC_PERMISSION, "%.*s; " LOGIN_HINT, (int)status.n,
                       (const char *)status.p);
    else if (status.p[0] != '1') /* a final response follows a 1xx (RFC 9110 15.2) */
        return err_set(&e->err, RC_CLOSED, "%.*s", (int)status.n, (const char *)status.p);
    return RC_OK;
}

/* Parse the proxy's response to a CONNECT request made by proxy_connect_new_https. Unlike
 * http_response, read the whole header before checking the status. */
static enum rc https_response(struct proxy_connect *e, struct rd *r)
{
    const char *head = (const char *)r->in.p;
    size_t n = 0;
    while (!(n >= 2 && memcmp(head + n - 2, "\n\n", 2) == 0) &&
           !(n >= 3 && memcmp(head + n - 3, "\n\r\n", 3) == 0)) {
        if (n == r->in.n)
            return RC_AGAIN;
        if (n++ == PROXY_CONNECT_RESPONSE_MAX)
            return err_set(&e->err, RC_CLOSED, "the proxy's response header is too long");
    }
    struct slice line = slice_of(rd_bytes(r, n).p, 0);
    while (line.p[line.n] != '\r' && line.p[line.n] != '\n')
        line.n++;
    struct slice status = status_of(line);
    if (status.n < 3)
        return err_set(&e->err, RC_CLOSED, "the proxy's response is not HTTP");
    if (status.p[0] != '2')
        return err_set(&e->err, RC_CLOSED, "the proxy rejected the request: %.*s", (int)status.n,
                       (const char *)status.p);
    e->expect = NULL;
    return RC_OK;
}

static void http_request(struct proxy_connect *e, const char *to, struct slice authorization)
{
    buf_printf(&e->out, "CONNECT %s HTTP/1.1\r\nHost: %s\r\n", to, to);
    if (authorization.n > 0)
        buf_printf(&e->out, "Proxy-Authorization: %.*s\r\n", (int)authorization.n,
                   (const char *)authorization.p);
    buf_append_str(&e->out, "\r\n");
}

/* ---- SOCKS5 (the steps are in reverse order) ---- */

static void append_counted(struct buf *out, const char *text)
{
    buf_append_u8(out, (uint8_t)strlen(text));
    buf_append_str(out, text);
}

static enum rc socks_reply(struct proxy_connect *e, struct rd *r)
{
    static const char *const failures[] = {
        "general SOCKS server failure", "connection not allowed by ruleset",
        "Network unreachable",          "Host unreachable",
        "Connection refused",           "TTL expired",
        "Command not supported",        "Address type not supported"};
    (void)rd_u8(r);
    uint8_t code = rd_u8(r);
    if (code != 0)
        return err_set(&e->err, RC_CLOSED, "%s",
                       failures[code <= ARRAY_LEN(failures) ? code - 1 : 0]);
    (void)rd_u8(r);
    uint8_t type = rd_u8(r);
    size_t fixed = type == ADDRESS_V6 ? 16 : 4;
    (void)rd_bytes(r, (type == ADDRESS_NAME ? rd_u8(r) : fixed) + 2);
    if (r->failed)
        return RC_AGAIN;
    e->expect = NULL;
    return RC_OK;
}

static enum rc socks_connect(struct proxy_connect *e)
{
    uint8_t ip[16];
    size_t n = ip_parse(e->to.name, ip);
    buf_append(&e->out, (uint8_t[]){SOCKS_VERSION, SOCKS_CONNECT, 0}, 3);
    if (n > 0) {
        buf_append_u8(&e->out, n == 4 ? ADDRESS_V4 : ADDRESS_V6);
        buf_append(&e->out, ip, n);
    } else {
        buf_append_u8(&e->out, ADDRESS_NAME);
        append_counted(&e->out, e->to.name);
    }
    buf_append(&e->out, (uint8_t[]){(uint8_t)(e->to.port >> 8), (uint8_t)e->to.port}, 2);
    e->expect = socks_reply;
    return RC_OK;
}

static enum rc socks_logged_in(struct proxy_connect *e, struct rd *r)
{
    (void)rd_u8(r);
    if (rd_u8(r) != 0)
        return err_set(&e->err, RC_PERMISSION, "the proxy rejected the user name and password");
    return r->failed ? RC_AGAIN : socks_connect(e);
}

static enum rc socks_method(struct proxy_connect *e, struct rd *r)
{
    uint8_t version = rd_u8(r);
    uint8_t method = rd_u8(r);
    if (r->failed)
        return RC_AGAIN;
    if (version != SOCKS_VERSION)
        return err_set(&e->err, RC_PROTOCOL, "the proxy's response is not SOCKS5");
    if (method == METHOD_NONE)
        return socks_connect(e);
    if (method != METHOD_PASSWORD || !*e->proxy.user)
        return err_set(&e->err, RC_PERMISSION,
                       "the proxy accepts none of the offered authentication methods; " LOGIN_HINT);
    buf_append_u8(&e->out, SOCKS_LOGIN_VERSION);
    append_counted(&e->out, e->proxy.user);
    append_counted(&e->out, e->proxy.password);
    e->expect = socks_logged_in;
    return RC_OK;
}

static void socks_greet(struct proxy_connect *e)
{
    uint8_t n = *e->proxy.user ? 2 : 1;
    buf_append(&e->out, (uint8_t[]){SOCKS_VERSION, n, METHOD_NONE, METHOD_PASSWORD}, 2u + n);
    e->expect = socks_method;
}

/* ---- The layer ---- */

static struct proxy_connect *from_layer(struct layer *l)
{
    return CONTAINER_OF(l, struct proxy_connect, layer);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct proxy_connect *e = from_layer(l);
    if (e->above)
        return e->above->ops->feed(e->above, in);
    buf_append_slice(&e->in, in);
    l->below->wake(l->below);
    while (e->expect) {
        struct rd r = {.in = buf_slice(&e->in)};
        enum rc rc = e->expect(e, &r);
        if (rc == RC_AGAIN && e->in.n > PROXY_CONNECT_RESPONSE_MAX)
            return err_set(&e->err, RC_LIMIT, "the proxy's response is too long");
        if (rc != RC_OK)
            return rc == RC_AGAIN ? RC_OK : rc;
        buf_consume(&e->in, e->in.n - r.in.n);
    }
    e->above = e->callbacks.opened(e->callbacks.arg);
    e->above->below = l->below;
    return e->in.n > 0 ? e->above->ops->feed(e->above, buf_slice(&e->in)) : RC_OK;
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct proxy_connect *e = from_layer(l);
    buf_append_slice(out, buf_slice(&e->out));
    secret_buf_fini(&e->out);
    return e->above ? e->above->ops->emit(e->above, out, max) : RC_OK;
}

static bool layer_pending(const struct layer *l)
{
    const struct proxy_connect *e = (const void *)l;
    return e->out.n > 0 || (e->above && e->above->ops->pending(e->above));
}

static void layer_close(struct layer *l, enum rc why)
{
    struct proxy_connect *e = from_layer(l);
    if (e->above)
        e->above->ops->close(e->above, why);
    else if (e->err.rc != RC_OK)
        e->callbacks.failed(e->callbacks.arg, e->err.rc, e->err.text);
    else
        e->callbacks.failed(e->callbacks.arg, RC_CLOSED, "the proxy closed the connection");
    buf_fini(&e->in);
    secret_buf_fini(&e->out);
    free(e);
}

static struct proxy_connect *layer_new(struct proxy_connect_callbacks callbacks)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close, NULL};
    struct proxy_connect *e = mem_alloc(sizeof(*e));
    *e = (struct proxy_connect){.layer.ops = &ops, .callbacks = callbacks};
    return e;
}

struct layer *proxy_connect_new(const struct proxy_connect_url *proxy, const struct address *to,
                                struct proxy_connect_callbacks callbacks)
{
    struct proxy_connect *e = layer_new(callbacks);
    if (proxy->socks) {
        e->proxy = *proxy;
        e->to = *to;
        socks_greet(e);
        return &e->layer;
    }
    char authority[ADDRESS_TEXT_MAX];
    AUTO(secret_buf_fini) struct buf credentials = {0};
    AUTO(secret_buf_fini) struct buf authorization = {0};
    if (*proxy->user) {
        buf_printf(&credentials, "%s:%s", proxy->user, proxy->password);
        buf_append_str(&authorization, "Basic ");
        base64_encode(buf_slice(&credentials), &authorization);
    }
    http_request(e, address_format(to, authority), buf_slice(&authorization));
    e->expect = http_response;
    return &e->layer;
}

struct layer *proxy_connect_new_https(const char *authority, struct slice authorization,
                                      struct proxy_connect_callbacks callbacks)
{
    struct proxy_connect *e = layer_new(callbacks);
    http_request(e, authority, authorization);
    e->expect = https_response;
    return &e->layer;
}
