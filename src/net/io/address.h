/* address - listen addresses and peer addresses.
 *
 * No name service is used. A TCP host is an IP address, a wildcard or localhost. localhost always
 * means the loopback addresses, regardless of /etc/hosts. etcd also requires an IP address in
 * listen URLs. */
#ifndef MOAT_NET_IO_ADDRESS_H
#define MOAT_NET_IO_ADDRESS_H

#include "core/base/err.h"
#include "core/base/slice.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/un.h>

#define IO_HOST_MAX      256 /* bytes, terminating zero included */
#define IO_PATH_MAX      108 /* size of sun_path on Linux */
#define IO_PEER_TEXT_MAX 64  /* buffer size for "[ipv6%scope]:port" */
#define IO_SOCKADDRS_MAX 2   /* localhost has two: 127.0.0.1 and ::1 */

enum io_address_kind { IO_ADDRESS_TCP, IO_ADDRESS_UNIX };

struct io_address {
    enum io_address_kind kind;
    /* For TCP: an IP address or "localhost". The wildcards are "", "0.0.0.0" and "::". */
    char host[IO_HOST_MAX];
    uint16_t port;          /* for TCP; 0 lets the kernel choose */
    char path[IO_PATH_MAX]; /* for a Unix socket */
    bool exact; /* If set, "0.0.0.0" means IPv4 only and "::" IPv6 only. "" still means both. */
};

/* An IPv4, IPv6 or Unix socket address. */
struct io_sockaddr {
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
        struct sockaddr_un un;
    };
    socklen_t len;
};

/* Compute the one or two socket addresses to bind for a. *count is set only on RC_OK. A wildcard of
 * either family yields "::", which is bound for both families, as in Go and etcd. */
MUST_USE enum rc io_address_resolve(const struct io_address *a,
                                    struct io_sockaddr out[IO_SOCKADDRS_MAX], size_t *count,
                                    struct err *err);

/* Return true if the host is a wildcard: 0.0.0.0, :: or empty. */
bool io_address_is_any(const struct io_address *a);

/* Return true if this IP address belongs to the local machine. */
bool io_host_is_own(const char *host);
/* Like io_host_is_own, but accepts only a numeric address, and also works in a sandbox. */
bool io_ip_is_own(const char *host);
/* Return true if the IP address is another machine's, and needs no router. No packet is sent. */
bool io_ip_is_neighbor(const char *host);

/* Return true if a socket that listens on a would receive connections to b. A wildcard address
 * covers every host. localhost covers 127.0.0.1, but not the reverse. An address with port 0 covers
 * nothing. */
bool io_address_covers(const struct io_address *a, const struct io_address *b);

/* Format an address as "127.0.0.1:2379", "[::1]:2379" or "/run/x.sock", truncated to cap bytes. */
void io_address_text(const struct io_address *a, char *out, size_t cap);

/* Format a peer's address and port. An IPv4-mapped address is shown as IPv4, and a Unix peer as
 * "@". */
void io_sockaddr_text(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);

/* Format only the host, without brackets. A Unix socket yields "". */
void io_sockaddr_host(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);
/* Format only the host, with the zone of a link-local address: "fe80::1%eth0". */
void io_sockaddr_host_and_zone(const struct io_sockaddr *sa, char out[IO_PEER_TEXT_MAX]);

/* Return true for "localhost", in any case, with or without a trailing dot. */
bool io_host_is_localhost(const char *host);
/* Return true for ::1 and for 127.0.0.0/8, including IPv4-mapped addresses. */
bool io_sockaddr_is_loopback(const struct io_sockaddr *sa);

uint16_t io_sockaddr_port(const struct io_sockaddr *sa); /* 0 for a Unix socket */
void io_sockaddr_set_port(struct io_sockaddr *sa, uint16_t port);

#endif
