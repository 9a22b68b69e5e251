#include "core/base/ip.h"

#include <arpa/inet.h>

_Static_assert(IP_TEXT_MAX == INET6_ADDRSTRLEN, "IP_TEXT_MAX is the longest address");

size_t ip_parse(const char *text, uint8_t out[16])
{
    if (inet_pton(AF_INET, text, out) == 1)
        return 4;
    return inet_pton(AF_INET6, text, out) == 1 ? 16 : 0;
}

bool ip_is_address(const char *text)
{
    uint8_t any[16];
    return ip_parse(text, any) > 0;
}

const char *ip_without_zone(const char *host, char out[IP_TEXT_MAX])
{
    uint8_t bytes[16];
    size_t n = strcspn(host, "%");
    if (host[n] == '\0' || host[n + 1] == '\0' || n >= IP_TEXT_MAX)
        return host;
    memcpy(out, host, n);
    out[n] = '\0';
    return ip_parse(out, bytes) == sizeof(bytes) ? out : host;
}

bool ip_write(struct slice bytes, char out[IP_TEXT_MAX])
{
    out[0] = '\0';
    if (bytes.n != 4 && bytes.n != 16)
        return false;
    inet_ntop(bytes.n == 4 ? AF_INET : AF_INET6, bytes.p, out, IP_TEXT_MAX);
    return true;
}

bool ip_is_same_host(const char *a, const char *b)
{
    uint8_t x[16];
    uint8_t y[16];
    size_t n = ip_parse(a, x);
    return n > 0 ? ip_parse(b, y) == n && memcmp(x, y, n) == 0 : strcasecmp(a, b) == 0;
}
