#include "core/text/url_split.h"

#include "core/base/mem.h"
#include "core/text/percent.h"

/* Return the text before the first delimiter, or the whole text if it has none. */
static struct slice up_to(struct slice text, const char *delimiters)
{
    size_t n = 0;
    while (n < text.n && !(text.p[n] && strchr(delimiters, text.p[n])))
        n++;
    return slice_of(text.p, n);
}

struct slice url_take_scheme(struct slice *text)
{
    const uint8_t *mark = text->n > 0 ? memmem(text->p, text->n, "://", 3) : NULL;
    if (!mark)
        return (struct slice){0};
    struct slice scheme = slice_of(text->p, (size_t)(mark - text->p));
    *text = slice_skip(*text, scheme.n + 3);
    return scheme;
}

struct url_parts url_split(struct slice text, const char *delimiters)
{
    struct slice authority = up_to(text, delimiters);
    const uint8_t *at = authority.n > 0 ? memrchr(authority.p, '@', authority.n) : NULL;
    struct slice userinfo = slice_of(text.p, at ? (size_t)(at - text.p) : 0);
    struct slice user = up_to(userinfo, ":");
    return (struct url_parts){.authority = authority,
                              .has_userinfo = at,
                              .user = user,
                              .password = slice_skip(userinfo, user.n + (user.n < userinfo.n)),
                              .host_port = slice_skip(authority, at ? userinfo.n + 1 : 0),
                              .rest = slice_skip(text, authority.n)};
}

struct url_host url_split_host(struct slice host_port)
{
    size_t end = up_to(host_port, "]").n;
    if (end < host_port.n && host_port.p[0] == '[')
        return (struct url_host){slice_of(host_port.p + 1, end - 1), true,
                                 slice_skip(host_port, end + 1)};
    struct slice name = up_to(host_port, ":");
    return (struct url_host){name, false, slice_skip(host_port, name.n)};
}

struct slice url_socket_path(struct slice text, bool *tls)
{
    *tls = slice_has_prefix(text, SLICE_LIT("unixs:"));
    if (!*tls && !slice_has_prefix(text, SLICE_LIT("unix:")))
        return (struct slice){0};
    text = slice_skip(text, strlen("unix:") + *tls);
    return slice_skip(text, slice_has_prefix(text, SLICE_LIT("//")) ? 2 : 0);
}

char *url_copy_host(struct slice host)
{
    char *copy = mem_printf("%.*s", (int)host.n, (const char *)host.p);
    char *to = strchr(copy, '%');
    if (!to || strncmp(to, "%25", 3) != 0 || to[3] == '\0')
        return copy;
    for (struct slice from = slice_str(to); from.n > 0; to++) {
        int byte = percent_escape_value(from);
        *to = (char)(byte > ' ' ? byte : from.p[0]);
        from = slice_skip(from, byte > ' ' ? 3 : 1);
    }
    *to = '\0';
    return copy;
}
