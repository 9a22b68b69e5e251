#include "etcd/discovery/service_url.h"

#include "core/base/buf.h"
#include "core/base/mem.h"
#include "core/text/percent.h"
#include "core/text/url.h"
#include "core/text/url_split.h"

static enum rc read_origin(struct slice authority, struct arena *arena,
                           struct service_url *service_url, struct err *err)
{
    struct conf_url url = {0};
    bool port = authority.n > 0 && authority.p[authority.n - 1] != ']' &&
                memchr(authority.p, ':', authority.n);
    AUTO(mem_free_at)
    char *text = mem_printf("http%s://%.*s%s", service_url->tls ? "s" : "", (int)authority.n,
                            (const char *)authority.p, port ? "" : ":80");
    bool good = conf_url_parse(slice_str(text), &url, NULL) == RC_OK && *url.host && url.port;
    conf_url_fini(&url);
    if (!good)
        return err_set(err, RC_INVALID, "the URL has no host or host:port after the scheme");
    size_t n = strlen(text) - (port ? 0 : strlen(":80"));
    text[n] = 0;
    service_url->origin = slice_of(arena_copy(arena, slice_of(text, n + 1)).p, n);
    return RC_OK;
}

enum rc service_url_parse(struct slice text, bool bare, struct arena *arena,
                          struct service_url *out, struct err *err)
{
    struct slice scheme = url_take_scheme(&text);
    struct service_url service_url = {.tls = slice_eq_fold(scheme, SLICE_LIT("https"))};
    if (scheme.p ? !service_url.tls && !slice_eq_fold(scheme, SLICE_LIT("http"))
                 : !bare || text.n == 0)
        return err_set(err, RC_INVALID, "the URL does not begin with http:// or https://");
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] >= 0x7f || text.p[i] == '?' || text.p[i] == '#')
            return err_set(err, RC_INVALID,
                           "the URL contains a query, a space or another character that must be "
                           "written as %%XX");
    struct url_parts parts = url_split(text, "/");
    while (parts.rest.n > 0 && parts.rest.p[parts.rest.n - 1] == '/')
        parts.rest.n--;
    service_url.user = percent_copy(parts.user, arena);
    service_url.password = percent_copy(parts.password, arena);
    service_url.path = percent_copy(parts.rest, arena);
    enum rc rc = read_origin(parts.host_port, arena, &service_url, err);
    if (rc == RC_OK)
        *out = service_url;
    return rc;
}
