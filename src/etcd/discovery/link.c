#include "etcd/discovery/link.h"

#include "core/base/buf.h"
#include "core/base/mem.h"
#include "core/text/url.h"

static struct slice unescape(struct slice text, struct arena *arena)
{
    uint8_t *to = arena_zalloc(arena, text.n + 1);
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        int high = text.p[i] == '%' && i + 2 < text.n ? hex_digit(text.p[i + 1]) : -1;
        int low = high >= 0 ? hex_digit(text.p[i + 2]) : -1;
        to[n++] = low >= 0 ? (uint8_t)(high * 16 + low) : text.p[i];
        i += low >= 0 ? 2 : 0;
    }
    return slice_of(to, n);
}

/* Take off what stands before the first c, or all. */
static struct slice take_until(struct slice *rest, char c)
{
    const uint8_t *at = rest->n ? memchr(rest->p, c, rest->n) : NULL;
    struct slice taken = slice_of(rest->p, at ? (size_t)(at - rest->p) : rest->n);
    *rest = slice_skip(*rest, taken.n);
    return taken;
}

static enum rc read_origin(struct slice authority, struct arena *arena, struct link *link,
                           struct err *err)
{
    struct conf_url url = {0};
    bool port = authority.n > 0 && authority.p[authority.n - 1] != ']' &&
                memchr(authority.p, ':', authority.n);
    AUTO(mem_free_at)
    char *text = mem_printf("http%s://%.*s%s", link->tls ? "s" : "", (int)authority.n,
                            (const char *)authority.p, port ? "" : ":80");
    bool good = conf_url_parse(slice_str(text), &url, NULL) == RC_OK && *url.host && url.port;
    conf_url_fini(&url);
    if (!good)
        return err_set(err, RC_INVALID, "the URL has no host or host:port after the scheme");
    size_t n = strlen(text) - (port ? 0 : strlen(":80"));
    text[n] = 0;
    link->origin = slice_of(arena_copy(arena, slice_of(text, n + 1)).p, n);
    return RC_OK;
}

enum rc link_parse(struct slice text, bool bare, struct arena *arena, struct link *out,
                   struct err *err)
{
    struct link link = {.tls = slice_has_prefix_fold(text, SLICE_LIT("https://"))};
    struct slice login = SLICE_LIT("");
    if (link.tls || slice_has_prefix_fold(text, SLICE_LIT("http://")))
        text = slice_skip(text, strlen("http://") + link.tls);
    else if (!bare || text.n == 0 || memmem(text.p, text.n, "://", 3))
        return err_set(err, RC_INVALID, "the URL does not begin with http:// or https://");
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] >= 0x7f || text.p[i] == '?' || text.p[i] == '#')
            return err_set(err, RC_INVALID,
                           "the URL contains a query, a space or another character that must be "
                           "written as %%XX");
    struct slice authority = take_until(&text, '/');
    const uint8_t *at = memrchr(authority.p, '@', authority.n);
    if (at) {
        login = slice_of(authority.p, (size_t)(at - authority.p));
        authority = slice_skip(authority, login.n + 1);
    }
    link.user = unescape(take_until(&login, ':'), arena);
    link.password = unescape(slice_skip(login, login.n > 0), arena);
    while (text.n > 0 && text.p[text.n - 1] == '/')
        text.n--;
    link.path = unescape(text, arena);
    enum rc rc = read_origin(authority, arena, &link, err);
    if (rc == RC_OK)
        *out = link;
    return rc;
}
