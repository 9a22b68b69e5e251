/* credit - tells calls how much of their answers the clients have taken.
 *
 * Reports are gathered: small amounts go out once a millisecond, large ones in the next turn of the
 * loop. So nobody produces more of an answer while a socket is being written to. */
#ifndef MOAT_ETCD_RPC_CREDIT_H
#define MOAT_ETCD_RPC_CREDIT_H

#include "core/base/list.h"
#include "core/env/env.h"

/* A call that has this many bytes to hear of is told in the next turn */
#define CREDIT_MUCH (16u << 10)

struct credits { /* all of a server */
    struct env *env;
    struct list due;
    struct timer timer;
    bool much; /* some client took much: report in the next turn */
};

struct credit { /* {0}: none */
    struct list link;
    size_t bytes;
    void (*tell)(struct credit *c, size_t bytes); /* may call credit_drop for any call */
};

void credits_init(struct credits *all, struct env *env);
void credits_turn(struct credits *all); /* at the start of a turn: report what is urgent */
void credit_add(struct credits *all, struct credit *c, size_t bytes);
void credit_drop(struct credits *all, struct credit *c); /* harmless when there is none */

#endif
