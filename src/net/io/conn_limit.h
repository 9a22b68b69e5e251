/* conn_limit - limits the number of connections, in total and per source address.
 *
 * A source is an IPv4 address, an IPv6 /64 (the least that one customer gets, RFC 6177), or all
 * Unix socket peers together. A source is stored only while it has connections, which bounds
 * memory. The hash is seeded, so an attacker cannot force collisions.
 *
 * Proxies and pools open connections before they need them, and such connections cost little. A
 * connection may therefore stay silent for a long time, but it is closed if its slot is needed. */
#ifndef MOAT_NET_IO_CONN_LIMIT_H
#define MOAT_NET_IO_CONN_LIMIT_H

#include "core/base/list.h"
#include "core/base/rng.h"
#include "net/io/address.h"

#define CONN_LIMIT_CHAINS 1024u /* hash buckets; a power of two */
/* At the connection limit, a connection that has never sent data may be closed to make room for a
 * new one, but only after it has been open this long. */
#define IO_SILENT_MS_MIN 5000u

/* The entries that link a connection into the lists of silent connections, until it first sends
 * data. */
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
    uint32_t total_max;      /* 0 means no limit */
    uint32_t per_source_max; /* 0 means no limit */
    uint32_t total;
    struct list silent; /* silent connections, oldest first */
    uint64_t seed;
    struct conn_limit_source *chains[CONN_LIMIT_CHAINS];
};

/* Whether a connection is accepted, or which limit rejects it. */
enum conn_limit_result { CONN_LIMIT_OK, CONN_LIMIT_TOTAL, CONN_LIMIT_PER_SOURCE };

void conn_limit_init(struct conn_limit *a, uint32_t total_max, uint32_t per_source_max,
                     struct rng *rng);
/* Check the limits for a new connection. On CONN_LIMIT_OK the connection is counted, and *out must
 * later be passed to conn_limit_leave. On CONN_LIMIT_PER_SOURCE, *out is the source address that
 * has reached its limit. */
enum conn_limit_result conn_limit_enter(struct conn_limit *a, const struct io_sockaddr *peer,
                                        struct conn_limit_source **out);
/* Stop counting a connection. Every counted connection must be released in this way. */
void conn_limit_leave(struct conn_limit *a, struct conn_limit_source *s);

/* Record that a new connection from source s has not sent any data yet. */
void conn_limit_mark_silent(struct conn_limit *a, struct conn_limit_source *s,
                            struct conn_limit_silent *c, uint64_t now_ns);
/* Record that a connection has sent data or has closed. May be called more than once. */
void conn_limit_mark_active(struct conn_limit_silent *c);
/* Return the oldest connection that has sent no data and may be closed to make room for a new one,
 * or NULL if there is none. The search covers the source address s, or all addresses if s is
 * NULL. */
struct conn_limit_silent *conn_limit_oldest_silent(struct conn_limit *a,
                                                   struct conn_limit_source *s, uint64_t now_ns);

#endif
