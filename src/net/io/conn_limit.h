/* conn_limit - limits the number of connections, in total and per source address.
 *
 * A source is an IPv4 address, an IPv6 /64 (one customer has at least that many addresses, RFC
 * 6177), or all Unix peers together. A source is kept only while it has connections, so memory is
 * bounded by their number. The hash is seeded: nobody can fill one chain on purpose.
 *
 * Proxies and pools open connections before they need them, and such a connection costs little. So
 * a connection may stay silent for long, but when places run out it is closed to make room. */
#ifndef MOAT_NET_IO_CONN_LIMIT_H
#define MOAT_NET_IO_CONN_LIMIT_H

#include "core/base/list.h"
#include "core/base/rng.h"
#include "net/io/address.h"

#define CONN_LIMIT_CHAINS 1024u /* a power of two */
/* A connection that was silent for less is not closed to make room. */
#define IO_SILENT_MS_MIN 5000u

/* For a connection that has not sent a byte yet; else empty. */
struct conn_limit_silent {
    struct list in_all;
    struct list in_source;
    uint64_t since_ns;
};

struct conn_limit_source {
    struct conn_limit_source *next;
    uint64_t key[2];
    uint32_t count;
    struct list silent;
};

struct conn_limit {
    uint32_t total_max;      /* 0: off */
    uint32_t per_source_max; /* 0: off */
    uint32_t total;
    struct list silent; /* the longest silent first */
    uint64_t seed;
    struct conn_limit_source *chains[CONN_LIMIT_CHAINS];
};

/* The reason to refuse a connection. */
enum conn_limit_result { CONN_LIMIT_OK, CONN_LIMIT_TOTAL, CONN_LIMIT_PER_SOURCE };

void conn_limit_init(struct conn_limit *a, uint32_t total_max, uint32_t per_source_max,
                     struct rng *rng);
/* CONN_LIMIT_OK counts the connection; *out goes to conn_limit_leave. With CONN_LIMIT_PER_SOURCE it
 * is the source that has too many. */
enum conn_limit_result conn_limit_enter(struct conn_limit *a, const struct io_sockaddr *peer,
                                        struct conn_limit_source **out);
/* Every connection must have left at the end. */
void conn_limit_leave(struct conn_limit *a, struct conn_limit_source *s);

/* A connection of s begins, silent, … */
void conn_limit_mark_silent(struct conn_limit *a, struct conn_limit_source *s,
                            struct conn_limit_silent *c, uint64_t now_ns);
/* … and has sent something, or is gone; may be repeated */
void conn_limit_mark_active(struct conn_limit_silent *c);
/* The connection to close to make room, among all (s NULL) or those of a source. NULL: none. */
struct conn_limit_silent *conn_limit_oldest_silent(struct conn_limit *a,
                                                   struct conn_limit_source *s, uint64_t now_ns);

#endif
