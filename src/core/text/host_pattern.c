#include "core/text/host_pattern.h"

#include "core/base/buf.h"
#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/text/host_url.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

/* Return the text after the percent sign of an IPv6 address with a zone, or NULL. */
static const char *zone_of(const char *name)
{
    char address[IP_TEXT_MAX] = "";
    uint8_t bytes[16];
    size_t n = strcspn(name, "%");
    if (!name[n] || n >= sizeof(address))
        return NULL;
    memcpy(address, name, n);
    return ip_parse(address, bytes) == sizeof(bytes) ? name + n + 1 : NULL;
}

static bool is_plain_name(const char *name)
{
    return *name && *name != '-' && !name[strspn(name, NAME_LETTERS)];
}

bool host_pattern_has_host(const char *pattern)
{
    if (zone_of(pattern))
        return false;
    for (const char *at = strchr(pattern, '%'); at && at[1]; at = strchr(at + 2, '%'))
        if (at[1] == 'h')
            return true;
    return false;
}

bool host_pattern_in_url(const char *url)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct host_url parts;
    return host_url_parse(url, &arena, &parts, NULL) == RC_OK &&
           host_pattern_has_host(parts.addr.name);
}

static enum rc check_host(const char *host, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    const char *zone = zone_of(host);
    if (is_plain_name(zone ? zone : host) || ip_is_address(host))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s cannot replace %%h: a host must be an IP address, or a name of letters, "
                   "digits, dots, hyphens and underscores",
                   text_quote(slice_str(host), quoted));
}

enum rc host_pattern_expand(const char *pattern, const char *host, char out[ADDRESS_NAME_MAX],
                            struct err *err)
{
    AUTO(buf_fini) struct buf name = {0};
    const char *zone = zone_of(pattern);
    if (check_host(host, err) != RC_OK)
        return RC_INVALID;
    for (const char *at = pattern; *at; at++) {
        if (*at == '%' && at[1] == '%')
            buf_append_u8(&name, (uint8_t)*at++);
        else if (*at != '%' || zone)
            buf_append_u8(&name, (uint8_t)*at);
        else if (*++at == 'h')
            buf_append_str(&name, host);
        else
            return err_set(err, RC_INVALID,
                           "unknown token %%%.1s in the host name: only %%h and %%%% are supported",
                           at);
    }
    buf_append_u8(&name, '\0');
    if (name.n > ADDRESS_NAME_MAX)
        return err_set(err, RC_INVALID, "the host name is longer than %d bytes",
                       ADDRESS_NAME_MAX - 1);
    memcpy(out, name.p, name.n);
    return RC_OK;
}
