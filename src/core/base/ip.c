#include "core/base/ip.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>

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

void ip_decode_zone(char *host)
{
    char *to = strchr(host, '%');
    if (!to || strncmp(to, "%25", 3) != 0 || to[3] == '\0')
        return;
    for (const char *from = to; *from; to++) {
        bool escape = from[0] == '%' && isxdigit((uint8_t)from[1]) && isxdigit((uint8_t)from[2]);
        long byte = escape ? strtol((const char[]){from[1], from[2], '\0'}, NULL, 16) : 0;
        *to = (char)(byte > ' ' ? byte : *from);
        from += byte > ' ' ? 3 : 1;
    }
    *to = '\0';
}

bool ip_write(struct slice bytes, char out[IP_TEXT_MAX])
{
    out[0] = '\0';
    if (bytes.n != 4 && bytes.n != 16)
        return false;
    inet_ntop(bytes.n == 4 ? AF_INET : AF_INET6, bytes.p, out, IP_TEXT_MAX);
    return true;
}
