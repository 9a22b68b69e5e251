/* address - addresses to listen on, and those of peers.
 *
 * There is no name service here. A TCP host is an IP literal, a wildcard, or localhost, which
 * always means the loopback addresses, whatever /etc/hosts says (etcd, too, requires an IP in
 * listen URLs). */
#ifndef MOAT_NET_IO_ADDRESS_H
#define MOAT_NET_IO_ADDRESS_H

#include "core/base/err.h"
#include "core/base/slice.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/un.h>

#define IO_HOST_MAX      256 /* bytes, terminating zero included */
#define IO_PATH_MAX      108 /* Linux's sun_path */
#define IO_PEER_TEXT_MAX 64  /* "[ipv6%scope]:port" with its zero */
#define IO_SOCKADDRS_MAX 2   /* localhost: 127.0.0.1 and ::1 */

enum io_address_kind { IO_ADDRESS_TCP, IO_ADDRESS_UNIX };

struct io_address {
    enum io_address_kind kind;
    char host[IO_HOST_MAX]; /* TCP: "127.0.0.1", "::1", "localhost"; "", "0.0.0.0", "::" are any */
    uint16_t port;          /* TCP; 0: the kernel picks one */
    char path[IO_PATH_MAX]; /* Unix */
    bool exact;             /* "0.0.0.0" is any of IPv4 only, "::" of IPv6 only; "" is both */
};

/* A socket address of any kind we use. */
struct io_sockaddr {
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
        struct sockaddr_un un;
    };
    socklen_t len;
};

/* The socket addresses to bind for a, 1 or 2; *count is set on RC_OK only. A wildcard of either
 * family gives :: alone, to be bound for both families, as Go's listeners, and so etcd, do. */
MUST_USE enum rc io_address_resolve(const struct io_address *a,
                                    struct io_sockaddr out[IO_SOCKADDRS_MAX], size_t *count,
                                    struct err *err);

/* Is it a wildcard: 0.0.0.0, :: or an empty host? */
bool io_address_is_any(const struct io_address *a);

/* Is this IP address one of the machine's own? */
bool io_host_is_own(const char *host);

/* Does a socket listening on a receive connections to b? localhost covers more than 127.0.0.1, a
 * wildcard covers everything. An address whose port is still open (0) covers nothing. */
bool io_address_covers(const struct io_address *a, const struct io_address *b);

/* As people write it: "127.0.0.1:2379", "[::1]:2379", "/run/x.sock". Cut to cap. */
void io_address_text(const struct io_address *a, char *out, size_t cap);

/* The same for a peer; an IPv4 address mapped into IPv6 is shown as IPv4, a Unix peer as "@". */
void io_sockaddr_text(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);

/* Its host alone, without brackets; "" of a Unix socket. */
void io_sockaddr_host(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);
/* The same, with the zone of a link-local address: "fe80::1%eth0". */
void io_sockaddr_host_and_zone(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);

bool io_host_is_localhost(const char *host); /* that name, in either case, also with a last dot */
bool io_sockaddr_is_loopback(const struct io_sockaddr *sa); /* 127.0.0.0/8, mapped or not; ::1 */

uint16_t io_sockaddr_port(const struct io_sockaddr *sa); /* 0 when it has none */
void io_sockaddr_set_port(struct io_sockaddr *sa, uint16_t port);

#endif
