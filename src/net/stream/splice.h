/* splice - joins two streams: two layers (core/env/layer.h), each of which emits what the other is
 * fed.
 *
 * Either may stand on a socket or on a channel. An end is paused while the other has not taken
 * enough. A half-close is passed on; when one end closes, the other sends the rest and finishes. An
 * end may be put on its stream later than the other; one that never gets a stream is closed by its
 * owner (ops->close). The splice is freed when both are closed. An idle one has no buffers. */
#ifndef MOAT_NET_STREAM_SPLICE_H
#define MOAT_NET_STREAM_SPLICE_H

#include "core/env/env.h"
#include "core/env/layer.h"

/* Bytes that wait in one direction before it pauses. More than a socket feeds in a turn: else a
 * channel's backlog would never shrink, and each byte be copied through it. */
#define SPLICE_WAITING_MAX (256u << 10)
/* A session that ends feeds all that it has, pause or not. So much is dropped when nobody has taken
 * any of it for so long. */
#define SPLICE_DRAIN_MS 60000u

struct splice;

/* Bytes a second in each direction, shared by any number of splices, which it outlives. It holds
 * them back by pausing, and so a channel's peer by its window. */
struct splice_rate {
    uint64_t bytes_per_s; /* 0: any number */
    uint64_t even_ns[2];  /* then it allows for all that has come from its ends, and gone to them */
};

struct splice_options {
    struct env *env;
    struct splice_rate *rates[2]; /* of each end; NULL: none */
    void *arg;
    /* Both ends are closed; the last call. why: of the end that was first. May be NULL. */
    void (*done)(void *arg, const struct splice *s, enum rc why);
    bool lean; /* pause as soon as a byte waits: between sockets, which have buffers of their own */
};

struct splice *splice_new(const struct splice_options *opt);
struct layer *splice_end(struct splice *s, unsigned end); /* 0 or 1 */

/* Have an end emit these bytes next, such as a proxy's greeting. They are not counted. */
void splice_inject(struct splice *s, unsigned end, struct slice bytes);
/* Drop what waits, and finish both ends. */
void splice_cut(struct splice *s);

uint64_t splice_received(const struct splice *s, unsigned end); /* bytes */
size_t splice_waiting(const struct splice *s);                  /* bytes, in both directions */

#endif
