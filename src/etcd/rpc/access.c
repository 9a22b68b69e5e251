#include "etcd/rpc/access.h"

#include "core/text/url_split.h"
#include "net/http/browser.h"
#include "net/http/on_behalf.h"

#include "core/text/utf8.h"

/* Return the host without its port, like Go's net.SplitHostPort. If the split fails, return the
 * whole authority, as etcd does. */
static struct slice host_of(struct slice authority)
{
    const uint8_t *colon = authority.n ? memrchr(authority.p, ':', authority.n) : NULL;
    if (!colon)
        return authority;
    struct slice host = slice_of(authority.p, (size_t)(colon - authority.p));
    if (host.n >= 2 && host.p[0] == '[' && host.p[host.n - 1] == ']')
        return slice_of(host.p + 1, host.n - 2);
    bool plain = host.n == 0 || (!memchr(host.p, ':', host.n) && !memchr(host.p, '[', host.n) &&
                                 !memchr(host.p, ']', host.n));
    return plain ? host : authority;
}

static bool is_listed(const char *const *v, size_t n, struct slice what)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(v[i], "*") == 0 || slice_eq_fold(slice_str(v[i]), what))
            return true;
    return n == 0;
}

struct slice access_foreign_host(const struct rpc_access *a, const struct http_request *request)
{
    struct slice host = host_of(request->authority);
    if (is_listed(a->hosts, a->host_count, host))
        return (struct slice){0};
    return host.p ? host : SLICE_LIT("");
}

void access_explain_host(struct slice host, struct buf *out)
{
    buf_append_str(out, "\netcd received your request, but the Host header was unrecognized.\n\n"
                        "To fix this, choose one of the following options:\n"
                        "- Enable TLS, then any HTTPS request will be allowed.\n"
                        "- Add the hostname you want to use to the whitelist in settings.\n"
                        "  - e.g. etcd --host-whitelist \"");
    bool text = utf8_valid(host);
    for (size_t i = 0; i < host.n; i++) { /* escape the host like Go's %q */
        uint8_t c = host.p[i];
        if (c == '"' || c == '\\')
            buf_printf(out, "\\%c", c);
        else if (c < ' ' || c == 0x7f || (c > 0x7f && !text))
            buf_printf(out, "\\x%02x", c);
        else
            buf_append_u8(out, c);
    }
    buf_append_str(out, "\"\n\nThis requirement has been added to help prevent \"DNS Rebinding\" "
                        "attacks (CVE-2018-5702).\n\n");
}

size_t access_headers(const struct rpc_access *a, const struct http_request *request,
                      struct http_header *out)
{
    struct slice origin = http_request_header(request, "origin");
    if (!a->cors)
        return 0;
    if (is_listed(a->origins, a->origin_count, SLICE_LIT("*")))
        origin = SLICE_LIT("*");
    else if (!is_listed(a->origins, a->origin_count, origin))
        return 0;
    out[0] = (struct http_header){SLICE_LIT("access-control-allow-headers"),
                                  SLICE_LIT("accept, content-type, authorization")};
    out[1] = (struct http_header){SLICE_LIT("access-control-allow-methods"),
                                  SLICE_LIT("POST, GET, OPTIONS, PUT, DELETE")};
    out[2] = (struct http_header){SLICE_LIT("access-control-allow-origin"), origin};
    return ACCESS_HEADERS_MAX;
}

bool access_origin_may_act(const struct rpc_access *a, const struct http_request *request)
{
    struct slice origin = http_request_header(request, "origin");
    if (!origin.p || is_listed(a->origins, a->origin_count, origin))
        return true;
    /* Allow same-origin requests: the Origin header has the same host and port as the request. */
    struct slice scheme = url_take_scheme(&origin);
    return scheme.p && http_same_authority(origin, request->authority,
                                           slice_eq_fold(scheme, SLICE_LIT("https")));
}

bool access_trusts(const struct rpc_access *a, const struct http_peer *peer)
{
    for (size_t i = 0; peer->name.n > 0 && i < a->proxy_count; i++)
        if (slice_eq(peer->name, slice_str(a->proxies[i])))
            return true;
    return false;
}

static struct slice certified_name(const struct rpc_access *a, const struct http_peer *peer,
                                   const struct http_request *request, struct buf *scratch)
{
    return access_trusts(a, peer) && on_behalf_decode(request, scratch) ? buf_slice(scratch)
                                                                        : peer->name;
}

bool access_has_name(const struct rpc_access *a, const struct http_peer *peer,
                     const struct http_request *request)
{
    AUTO(buf_fini) struct buf scratch = {0};
    return certified_name(a, peer, request, &scratch).n > 0;
}

struct slice access_user(const struct rpc_access *a, const struct http_peer *peer,
                         const struct http_request *request, struct buf *scratch)
{
    struct slice name = certified_name(a, peer, request, scratch);
    return name.n > 0 && http_is_from_browser(request) ? (struct slice){0} : name;
}

struct slice access_json_user(const struct rpc_access *a, const struct http_peer *peer,
                              const struct http_request *request, struct buf *scratch)
{
    return a->json_as_name ? access_user(a, peer, request, scratch) : (struct slice){0};
}
