#include "core/text/no_proxy.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/text/url_split.h"

static struct slice without_brackets(struct slice host)
{
    return host.n > 2 && host.p[0] == '[' ? slice_of(host.p + 1, host.n - 2) : host;
}

static size_t parse_ip(struct slice text, uint8_t out[16])
{
    AUTO(mem_free_at) char *copy = url_copy_host(without_brackets(text));
    return ip_parse(copy, out);
}

static bool is_in_network(struct slice host, struct slice network)
{
    uint8_t ip[16];
    uint8_t base[16];
    size_t n = parse_ip(host, ip);
    uint64_t bits = 8 * n;
    if (n == 0 || parse_ip(slice_take_until(&network, '/'), base) != n ||
        (network.n > 0 && value_digits(network, 10, 8 * n, &bits) != RC_OK))
        return false;
    for (size_t i = 0; i < bits; i++)
        if ((ip[i / 8] ^ base[i / 8]) & (0x80 >> i % 8))
            return false;
    return true;
}

static bool is_in_domain(struct slice host, uint16_t port, struct slice entry)
{
    while (entry.n > 0 && (entry.p[0] == '*' || entry.p[0] == '.'))
        entry = slice_skip(entry, 1);
    struct url_host named = url_split_host(entry);
    uint64_t named_port = port;
    size_t n = named.name.n;
    if (named.tail.n > 0 &&
        value_digits(slice_skip(named.tail, 1), 10, UINT16_MAX, &named_port) != RC_OK)
        return false;
    return named_port == port && n > 0 && n <= host.n &&
           slice_eq_fold(slice_skip(host, host.n - n), named.name) &&
           (host.n == n || host.p[host.n - n - 1] == '.');
}

bool no_proxy_matches(struct slice list, const char *host, uint16_t port)
{
    struct slice name = without_brackets(slice_str(host));
    while (list.n > 0) {
        struct slice entry = text_trim_blanks(slice_take_until(&list, ','));
        if (slice_is(entry, "*") || is_in_network(name, entry) || is_in_domain(name, port, entry))
            return true;
    }
    return false;
}
