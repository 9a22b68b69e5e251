/* preauth - the connections that have not logged in yet (MaxStartups, PerSourceMaxStartups). No
 * I/O.
 *
 * sshd turns the newcomer away when there are too many, so whoever stalls a hundred connections
 * locks everybody out. Here the newcomer gets in, and the connection that has gone longest without
 * a step towards its login must leave. Each has a moment for its next step, so that a flood cannot
 * push out a client that is under way; only beyond `crowd` it has none. */
#ifndef MOAT_SSH_HUB_PREAUTH_H
#define MOAT_SSH_HUB_PREAUTH_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/env/env.h"

#define PREAUTH_HARD_MAX      4096u
#define PREAUTH_FIRST_BYTE_MS 200u  /* the moment for the first byte, … */
#define PREAUTH_STEP_MS       1000u /* … and for each further step */

struct preauth_limits {
    uint32_t all;
    uint32_t per_source;   /* 0: none */
    uint32_t hard_max;     /* one source may have half of it */
    uint32_t bits4, bits6; /* of an address, that make a source */
};

struct preauth_slot { /* {0}: it is not in the lobby */
    struct preauth_source *source;
    struct list in_all, in_source;
    uint64_t until_ns; /* the end of its moment */
};

struct preauth {
    struct env *env;
    struct preauth_limits limits; /* may be changed at any time */
    /* The seat has left. limit is the setting's name. */
    void (*evicted)(struct preauth_slot *slot, const char *limit);
    struct list slots; /* the longest without a step first */
    uint32_t n;
    struct map sources;
    struct timer timer;
};

void preauth_init(struct preauth *l, struct env *env,
                  void (*evicted)(struct preauth_slot *slot, const char *limit));
void preauth_fini(struct preauth *l); /* when all have left */

void preauth_enter(struct preauth *l, struct preauth_slot *slot, const char *address);
/* Both do nothing to a seat that has left. */
void preauth_step(struct preauth *l, struct preauth_slot *slot);
void preauth_leave(struct preauth *l, struct preauth_slot *slot);

#endif
