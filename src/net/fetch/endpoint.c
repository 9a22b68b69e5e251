#include "net/fetch/endpoint.h"

#include "core/base/ip.h"
#include "core/base/mem.h"

#include <stdlib.h>

static char *copy(struct slice s)
{
    return mem_printf("%.*s", (int)s.n, (const char *)s.p);
}

/* Remove the scheme from the front; false if it is another one. */
static bool take(struct slice *text, const char *scheme)
{
    struct slice s = slice_str(scheme);
    if (!slice_has_prefix(*text, s))
        return false;
    *text = slice_skip(*text, s.n);
    return true;
}

static struct slice until(struct slice s, uint8_t end)
{
    const uint8_t *at = s.n ? memchr(s.p, end, s.n) : NULL;
    return at ? slice_of(s.p, (size_t)(at - s.p)) : s;
}

/* The colon before the port: the last one, outside brackets. */
static size_t port_at(struct slice s)
{
    for (size_t i = s.n; i > 0 && s.p[i - 1] != ']'; i--) {
        if (s.p[i - 1] == ':')
            return i - 1;
    }
    return s.n;
}

void fetch_endpoint_parse(struct slice text, struct fetch_endpoint *out)
{
    *out = (struct fetch_endpoint){.text = copy(text)};
    out->tls = take(&text, "unixs:");
    if (out->tls || take(&text, "unix:")) {
        out->bare = !out->tls; /* as etcd's client has it */
        (void)take(&text, "//");
        out->path = copy(text);
        return;
    }
    out->tls = take(&text, "https://");
    out->bare = !out->tls && !take(&text, "http://");
    text = until(text, '/');
    size_t colon = port_at(text);
    struct slice host = slice_of(text.p, colon);
    if (host.n >= 2 && host.p[0] == '[' && host.p[host.n - 1] == ']')
        host = slice_of(host.p + 1, host.n - 2);
    out->host = copy(host);
    ip_decode_zone(out->host);
    out->port = copy(colon < text.n ? slice_skip(text, colon + 1) : SLICE_LIT(""));
}

void fetch_endpoint_fini(struct fetch_endpoint *e)
{
    free(e->text);
    free(e->host);
    free(e->port);
    free(e->path);
    *e = (struct fetch_endpoint){0};
}

char *fetch_endpoint_authority(const struct fetch_endpoint *e)
{
    if (!e->host)
        return mem_strdup("localhost");
    if (strchr(e->host, ':'))
        return mem_printf("[%s]:%s", e->host, e->port);
    return mem_printf("%s:%s", e->host, e->port);
}
