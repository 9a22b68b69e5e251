#include "net/fetch/endpoint.h"

#include "core/base/mem.h"
#include "core/text/url_split.h"

#include <stdlib.h>

static char *copy(struct slice s)
{
    return mem_printf("%.*s", (int)s.n, (const char *)s.p);
}

/* Find the last colon outside brackets. Unlike url_split_host, this accepts "::1:2379". */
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
    struct slice path = url_socket_path(text, &out->tls);
    if (path.p) {
        /* As in etcd's client, the client's settings decide whether a unix: endpoint uses TLS. */
        out->bare = !out->tls;
        out->path = copy(path);
        return;
    }
    struct slice rest = text;
    struct slice scheme = url_take_scheme(&rest);
    out->tls = slice_is(scheme, "https");
    out->bare = !out->tls && !slice_is(scheme, "http");
    text = url_split(out->bare ? text : rest, "/").authority;
    size_t colon = port_at(text);
    struct slice host = slice_of(text.p, colon);
    if (host.n >= 2 && host.p[0] == '[' && host.p[host.n - 1] == ']')
        host = slice_of(host.p + 1, host.n - 2);
    out->host = url_copy_host(host);
    out->port = copy(colon < text.n ? slice_skip(text, colon + 1) : SLICE_LIT(""));
}

struct fetch_endpoint fetch_endpoint_copy(const struct fetch_endpoint *e)
{
    struct fetch_endpoint to = *e;
    char **texts[] = {&to.text, &to.host, &to.port, &to.path};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        *texts[i] = *texts[i] ? mem_strdup(*texts[i]) : NULL;
    return to;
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
