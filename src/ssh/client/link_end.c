#include "ssh/client/link_end.h"

#include "core/base/mem.h"

#include <string.h>

char *link_end_describe(const struct link_end *end, enum rc rc, const char *why)
{
    const char *name = end->addr->name;
    unsigned port = end->addr->port;
    const char *detail = strstr(why, ": ");
    if (rc == RC_PERMISSION)
        return mem_printf("%s@%s: %s.", end->host->user, name, why);
    if (rc == RC_UNSUPPORTED)
        return mem_printf("Unable to negotiate with %s port %u: %s", name, port, why);
    if (rc == RC_END && detail)
        return mem_printf("Received disconnect from %s port %u:%s", name, port, detail + 2);
    if (rc == RC_TIMEOUT)
        return mem_printf("Timeout, server %s not responding.", name);
    if (rc != RC_CLOSED || detail)
        return mem_printf("Connection to %s port %u: %s", name, port, why);
    if (end->ready)
        return mem_printf("Connection to %s closed by remote host.", name);
    if (end->greeted)
        return mem_printf("Connection closed by %s port %u", name, port);
    if (end->host->proxy_command)
        return mem_printf("kex_exchange_identification: %s\n"
                          "The ProxyCommand for %s exited.",
                          why, name);
    return mem_printf("kex_exchange_identification: %s\nConnection closed by %s port %u", why, name,
                      port);
}

/* At MaxAuthTries, sshd disconnects as for a protocol error,
 * so only the message text identifies that case. */
bool link_end_is_denial(enum rc rc, const char *why)
{
    return rc == RC_PERMISSION || (rc == RC_END && strstr(why, "Too many authentication failures"));
}

/* systemd writes these texts to /run/nologin, and pam_nologin sends them. */
bool link_end_is_boot_notice(const char *line)
{
    return strstr(line, "System is booting up") || strstr(line, "System is going down");
}
