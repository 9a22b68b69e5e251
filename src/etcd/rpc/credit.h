/* credit - reports to calls how many bytes of their responses the clients have read, so that they
 * can produce more.
 *
 * Reports are batched: small amounts are reported once a millisecond, large ones in the next
 * iteration of the event loop. No response data is therefore produced while a socket is being
 * written to. */
#ifndef MOAT_ETCD_RPC_CREDIT_H
#define MOAT_ETCD_RPC_CREDIT_H

#include "core/base/list.h"
#include "core/env/env.h"

/* When a client has read this many bytes that are not yet reported to its call, the call is
 * notified in the next event loop iteration. */
#define CREDIT_URGENT_BYTES (16u << 10)

struct credits { /* the calls of one server that have unreported read bytes */
    struct env *env;
    struct list due;
    struct timer timer;
    bool urgent; /* a call has reached CREDIT_URGENT_BYTES, so report in the next loop iteration */
};

struct credit { /* bytes that the client has read, not yet reported to its call; zeroed if none */
    struct list link;
    size_t bytes;
    /* Called with the number of bytes that the client has read. The callback may call credit_drop
     * for any call. */
    void (*report)(struct credit *c, size_t bytes);
};

void credits_init(struct credits *all, struct env *env);
/* Notify the calls whose clients have read at least CREDIT_URGENT_BYTES. Call this at the start of
 * an event loop iteration. */
void credits_turn(struct credits *all);
void credit_add(struct credits *all, struct credit *c, size_t bytes);
/* Discard a call's count of unreported read bytes. Does nothing if there are none. */
void credit_drop(struct credits *all, struct credit *c);

#endif
