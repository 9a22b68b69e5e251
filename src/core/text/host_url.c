#include "core/text/host_url.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/percent.h"
#include "core/text/url_split.h"

#include <stdlib.h>

static enum rc parse_address(struct slice text, struct address *out, struct err *err)
{
    AUTO(mem_free_at) char *both = mem_printf("%.*s", (int)text.n, (const char *)text.p);
    size_t n = strcspn(both, "/");
    if (n + 1 < text.n)
        return err_set(err, RC_INVALID, "the URL must not have a path");
    both[n] = '\0';
    struct url_host host = url_split_host(slice_str(both));
    if (ip_is_address(both)) /* an IPv6 address without a port needs no brackets */
        host.name.n = n;
    else if (host.tail.n > 0 && host.tail.p[0] != ':')
        /* Text other than ":PORT" follows the closing bracket. Leave the brackets in the host name,
         * so that the name is rejected later. */
        host = (struct url_host){.name = slice_of(both, strcspn(both, ":"))};
    const char *port = both + host.name.n + (host.bracketed ? 2 : 0);
    port += *port == ':';
    unsigned long number = strtoul(port, NULL, 10);
    if (*port && (port[strspn(port, "0123456789")] || number == 0 || number > UINT16_MAX))
        return err_set(err, RC_INVALID, "invalid port: expected a number from 1 to 65535");
    if (host.name.n == 0)
        return err_set(err, RC_INVALID, "empty hostname");
    if (!address_set(host.name, (uint32_t)number, false, out) || out->name[0] == '-' ||
        strpbrk(out->name, "[] "))
        return err_set(err, RC_INVALID, "invalid hostname");
    return RC_OK;
}

enum rc host_url_parse(const char *text, struct arena *arena, struct host_url *out, struct err *err)
{
    struct slice query = text_trim(slice_str(text));
    struct slice rest = slice_take_until(&query, '?');
    struct slice scheme = url_take_scheme(&rest);
    char *lower = arena_zalloc(arena, scheme.n + 1);
    for (size_t i = 0; i < scheme.n; i++)
        lower[i] = (char)(scheme.p[i] | (scheme.p[i] >= 'A' && scheme.p[i] <= 'Z' ? 0x20 : 0));
    /* Pass an empty set of delimiters, so that url_split does not stop at a slash. The password in
     * "user:password@host" may contain a slash. */
    struct url_parts parts = url_split(rest, "");
    struct host_url url = {.scheme = lower,
                           .user = (const char *)percent_copy(parts.user, arena).p,
                           .password = (const char *)percent_copy(parts.password, arena).p,
                           .query = (const char *)percent_copy(query, arena).p};
    enum rc rc = parse_address(parts.host_port, &url.addr, err);
    if (rc == RC_OK)
        *out = url;
    return rc;
}
