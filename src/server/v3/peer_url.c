#include "server/v3/peer_url.h"

#include "core/base/text.h"
#include "core/text/url_split.h"

static bool all_print(struct slice s)
{
    for (size_t i = 0; i < s.n; i++)
        if (s.p[i] <= ' ' || s.p[i] >= 0x7f)
            return false;
    return true;
}

/* Return true for a colon that is followed by any number of digits. */
static bool is_port(struct slice s)
{
    for (size_t i = 1; i < s.n; i++)
        if (s.p[i] < '0' || s.p[i] > '9')
            return false;
    return s.n > 0 && s.p[0] == ':';
}

/* Validate the text between the brackets: an IPv6 address, optionally followed by a zone ("%25" and
 * a name). */
static bool is_bracketed(struct slice s)
{
    size_t colons = 0;
    struct slice address = slice_before(s, '%');
    for (size_t i = 0; i < address.n; i++) {
        uint8_t c = address.p[i] | 0x20;
        colons += c == ':';
        if (c != ':' && c != '.' && !(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f'))
            return false;
    }
    struct slice zone = slice_skip(s, address.n);
    return colons >= 2 && (zone.n == 0 || (zone.n > 3 && slice_has_prefix(zone, SLICE_LIT("%25"))));
}

/* Validate the text after "http://" or "https://". */
static bool is_host_port(struct slice s)
{
    struct url_parts parts = url_split(s, "/?#");
    struct url_host host = url_split_host(parts.host_port);
    for (size_t i = 0; !host.bracketed && i < host.name.n; i++)
        if (strchr("\\^`{|}%[]", host.name.p[i]))
            return false;
    return (!host.bracketed || is_bracketed(host.name)) && is_port(host.tail) &&
           !slice_has_prefix(parts.rest, SLICE_LIT("/"));
}

struct slice peer_url_parse(struct slice in, struct arena *arena)
{
    struct slice given = text_trim_space(in);
    if (given.n == 0 || !all_print(given))
        return (struct slice){0};
    uint8_t *p = memcpy(arena_alloc(arena, given.n), given.p, given.n);
    for (size_t i = 0; i < given.n && p[i] != ':'; i++)
        if (p[i] >= 'A' && p[i] <= 'Z')
            p[i] |= 0x20;
    struct slice url = slice_of(p, given.n);
    struct slice rest = url;
    struct slice scheme = url_take_scheme(&rest);
    bool tls;
    bool is_web = slice_is(scheme, "http") || slice_is(scheme, "https");
    return url_socket_path(url, &tls).p || (is_web && is_host_port(rest)) ? url : (struct slice){0};
}
