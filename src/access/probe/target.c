/* target - checks that the argument of `moat probe` names exactly one server. */
#include "access/probe/target.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/url_split.h"

#define ONE_SERVER  "moat probe checks one server, and accepts no lists, ranges or wildcards"
#define DIGITS      "0123456789"
#define NAME_BYTES  DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_"
#define PORT_DIGITS 5
#define PORT_MAX    65535u

bool probe_target_is_ssh(const char *url)
{
    return slice_has_prefix(slice_str(url), SLICE_LIT("ssh://"));
}

static bool consists_of(struct slice s, const char *bytes)
{
    for (size_t i = 0; i < s.n; i++)
        if (!strchr(bytes, s.p[i]))
            return false;
    return s.n > 0;
}

static bool is_one_host(struct url_host host)
{
    static const uint8_t unspecified[16] = {0};
    AUTO(mem_free_at) char *name = url_copy_host(host.name);
    char plain[IP_TEXT_MAX];
    uint8_t ip[16];
    size_t ip_n = ip_parse(ip_without_zone(name, plain), ip);
    if (ip_n > 0)
        return memcmp(ip, unspecified, ip_n) != 0 && host.bracketed == (ip_n == sizeof(ip)) &&
               consists_of(host.name, NAME_BYTES ":%");
    /* "10.0.0.1-20" has the syntax of a host name, but means a range. */
    return !host.bracketed && consists_of(host.name, NAME_BYTES) &&
           !consists_of(host.name, DIGITS ".-");
}

static bool is_one_port(struct slice port)
{
    unsigned value = 0;
    if (port.n > PORT_DIGITS || !consists_of(port, DIGITS))
        return false;
    for (size_t i = 0; i < port.n; i++)
        value = value * 10 + (unsigned)(port.p[i] - '0');
    return value > 0 && value <= PORT_MAX;
}

static enum rc check_address(struct url_parts parts, bool ssh, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    struct url_host host = url_split_host(parts.host_port);
    if (!is_one_host(host))
        return err_set(err, RC_INVALID, "%s is not one host: " ONE_SERVER,
                       text_quote(host.name, quoted));
    bool is_pin = ssh && slice_has_prefix(parts.rest, SLICE_LIT("?hostkey="));
    if (parts.rest.n > 0 && !slice_is(parts.rest, "/") && !is_pin)
        return err_set(err, RC_INVALID, "unexpected %s after the address: " ONE_SERVER,
                       text_quote(parts.rest, quoted));
    if (host.tail.n == 0)
        return ssh ? RC_OK
                   : err_set(err, RC_INVALID, "%s has no port: add the client port, such as :2379",
                             text_quote(parts.host_port, quoted));
    if (host.tail.p[0] != ':' || !is_one_port(slice_skip(host.tail, 1)))
        return err_set(err, RC_INVALID, "%s is not one port from 1 to 65535: " ONE_SERVER,
                       text_quote(host.tail, quoted));
    return RC_OK;
}

enum rc probe_target_check(const char *url, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    struct slice text = slice_str(url);
    bool tls;
    struct slice path = url_socket_path(text, &tls);
    if (path.p && path.n == 0)
        return err_set(err, RC_INVALID, "the URL has no socket path: use unix://PATH");
    if (path.p && strpbrk(url, ",*"))
        return err_set(err, RC_INVALID, "%s is not one socket: " ONE_SERVER,
                       text_quote(path, quoted));
    if (path.p)
        return RC_OK;
    bool ssh = probe_target_is_ssh(url);
    struct slice scheme = url_take_scheme(&text);
    if (scheme.p && !ssh && !slice_is(scheme, "http") && !slice_is(scheme, "https"))
        return err_set(err, RC_INVALID, "unknown scheme %s: use https, http, unix, unixs or ssh",
                       text_quote(scheme, quoted));
    struct url_parts parts = url_split(text, "/?#");
    if (ssh && (parts.password.n > 0 || slice_has_byte(parts.user, '@')) &&
        slice_has_byte(parts.authority, ','))
        return err_set(err, RC_INVALID, "the URL is a list: " ONE_SERVER);
    if (ssh && parts.password.n > 0)
        return err_set(err, RC_INVALID, "the URL must not contain a password: use -i KEY");
    if (!ssh && strchr(url, '@'))
        return err_set(err, RC_INVALID, "the URL must not contain a user: use --user NAME");
    return check_address(parts, ssh, err);
}
