/* splice - copies data in both directions between two streams.
 *
 * A splice has two ends. Each end is a layer (core/env/layer.h) on a socket or an SSH channel, and
 * sends what the other end receives. An end stops reading while the other end has too much unsent
 * data. A half-close is forwarded. When one end closes, the other end sends its remaining data and
 * closes too.
 *
 * The ends may be attached to their streams at different times. The owner must call ops->close on
 * an end that is never attached. The splice frees itself when both ends are closed. An idle splice
 * holds no buffers. */
#ifndef MOAT_NET_STREAM_SPLICE_H
#define MOAT_NET_STREAM_SPLICE_H

#include "core/env/env.h"
#include "core/env/layer.h"

/* Reading pauses when this many bytes are buffered in one direction. The limit must exceed what a
 * socket delivers in one event loop iteration. Otherwise an SSH channel's backlog would never
 * shrink, and every byte would be copied through that backlog. */
#define SPLICE_WAITING_MAX (256u << 10)
/* When an SSH session closes, it delivers all its buffered data, even to a splice that has paused
 * reading. The splice may then hold more than twice SPLICE_WAITING_MAX. In that case, the data is
 * discarded if the receiving peer reads nothing for this long. */
#define SPLICE_DRAIN_MS 60000u

struct splice;

/* A bandwidth limit for each direction. Any number of splices (two-way copies between streams) can
 * share one limit, which must outlive them. A splice enforces the limit by pausing reads; SSH flow
 * control then slows the sender. */
struct splice_rate {
    uint64_t bytes_per_s; /* 0 means no limit */
    /* the time at which receiving [0] and sending [1] are within the limit again */
    uint64_t within_limit_ns[2];
};

struct splice_options {
    struct env *env;
    struct splice_rate *rates[2]; /* the bandwidth limit of each end, or NULL */
    void *arg;
    /* Optional. Called when both ends are closed, just before the splice is freed. why is the
     * reason for which the first end closed. */
    void (*done)(void *arg, const struct splice *s, enum rc why);
    /* Pause reading as soon as one byte is buffered. This suits sockets, which have their own
     * buffers. */
    bool pause_early;
};

struct splice *splice_new(const struct splice_options *opt);
struct layer *splice_end(struct splice *s, unsigned end); /* end is 0 or 1 */

/* Queue extra bytes to send on one of the two streams, for example a proxy's greeting. The bytes do
 * not count towards splice_received or a bandwidth limit. */
void splice_inject(struct splice *s, unsigned end, struct slice bytes);
/* Discard the buffered data and close both ends. */
void splice_cut(struct splice *s);

/* Return the total bytes read from one of the two streams. */
uint64_t splice_received(const struct splice *s, unsigned end);
size_t splice_waiting(const struct splice *s); /* bytes buffered in both directions */

#endif
