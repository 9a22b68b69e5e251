/* tcp - one direction of a simulated TCP connection, on a link with a rate, a delay and packet
 * loss.
 *
 * Bytes arrive in order, and none is lost. A lost packet delays everything after it until it is
 * retransmitted: one round trip after a later packet has arrived, or else after a timeout, which
 * doubles with each further loss. The congestion window doubles in each round trip that fills it,
 * and a loss halves it. The round trip is twice the delay; acknowledgements are never lost. */
#ifndef MOAT_SIM_LIB_TCP_H
#define MOAT_SIM_LIB_TCP_H

#include "core/base/buf.h"
#include "core/env/env.h"

#define TCP_PACKET_BYTES 1448u
#define TCP_UNSENT_BYTES (64u << 10) /* the sender should not write while this much is unsent */
#define TCP_TIMEOUT_MS   200u        /* the first retransmission timeout, without the round trip */

struct tcp_link {         /* {0} is a perfect link */
    uint64_t bytes_per_s; /* 0 means no limit */
    uint64_t delay_ns;
    uint32_t loss_ppm;
};

static inline bool tcp_link_is_perfect(const struct tcp_link *l)
{
    return l->bytes_per_s == 0 && l->delay_ns == 0 && l->loss_ppm == 0;
}

struct tcp {
    struct tcp_link link;
    struct tcp_packet {
        uint64_t sent_ns;
        uint64_t due_ns;
        size_t bytes;
        bool lost_once; /* a later packet can speed up the retransmission */
    } * packets;
    size_t first; /* the packets before this one have been read */
    size_t n;
    size_t cap;
    struct buf data;
    size_t data_at;
    uint64_t sent_ns; /* when the last packet leaves */
    size_t window_bytes;
    size_t round_bytes; /* sent in the round trip that ends at round_end_ns */
    uint64_t round_end_ns;
};

/* Drop everything in flight, and free the memory. The link stays, for the next connection. */
void tcp_reset(struct tcp *t);
/* Change the link. Packets that have not arrived by now_ns are sent again. */
void tcp_set_link(struct tcp *t, struct tcp_link link, struct rng *rng, uint64_t now_ns);

/* Send bytes, which arrive extra_ns later than the link alone would deliver them. */
void tcp_write(struct tcp *t, struct slice bytes, struct rng *rng, uint64_t now_ns,
               uint64_t extra_ns);
/* Return the time from which less than TCP_UNSENT_BYTES is unsent; it may be in the past. */
uint64_t tcp_writable_ns(const struct tcp *t);

/* Return when the next packet arrives, or UINT64_MAX if there is none. */
static inline uint64_t tcp_due_ns(const struct tcp *t)
{
    return t->first < t->n ? t->packets[t->first].due_ns : UINT64_MAX;
}

/* Append the next packet, which must exist, to out. */
void tcp_read(struct tcp *t, struct buf *out);

#endif
