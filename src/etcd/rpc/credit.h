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

/* A call with at least this many unreported bytes is notified in the next loop iteration. */
#define CREDIT_URGENT_BYTES (16u << 10)

struct credits { /* the pending reports of one server */
    struct env *env;
    struct list due;
    struct timer timer;
    bool urgent; /* a call has reached CREDIT_URGENT_BYTES, so report in the next loop iteration */
};

struct credit { /* the unreported bytes of one call; zeroed if there are none */
    struct list link;
    size_t bytes;
    /* Receives the report. It may call credit_drop for any call. */
    void (*report)(struct credit *c, size_t bytes);
};

void credits_init(struct credits *all, struct env *env);
/* Deliver the urgent reports. Call it at the start of a loop iteration. */
void credits_turn(struct credits *all);
void credit_add(struct credits *all, struct credit *c, size_t bytes);
/* Discard a pending report. Does nothing if there is none. */
void credit_drop(struct credits *all, struct credit *c);

#endif
