#include "core/os/route.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

/* 255.255.255.254 is reserved by RFC 1112, so only a default route matches it. */
#define UNASSIGNED_ADDRESS 0xfffffffeu
#define DISCARD_PORT       9

/* Connecting a UDP socket selects a route without sending anything. Unlike netlink, this also works
 * in the sandbox of moat.service. */
bool route_default_source(char out[ROUTE_ADDRESS_MAX])
{
    const struct sockaddr_in to = {.sin_family = AF_INET,
                                   .sin_port = htons(DISCARD_PORT),
                                   .sin_addr.s_addr = htonl(UNASSIGNED_ADDRESS)};
    struct sockaddr_in from = {0};
    socklen_t size = sizeof(from);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool found = connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
                 getsockname(fd, (struct sockaddr *)&from, &size) == 0 &&
                 from.sin_addr.s_addr != htonl(INADDR_ANY);
    close(fd);
    return found && inet_ntop(AF_INET, &from.sin_addr, out, ROUTE_ADDRESS_MAX);
}
