/* preauth - limits the connections that have not logged in yet (MaxStartups, PerSourceMaxStartups).
 * Does no I/O.
 *
 * At the limit sshd drops new connections, so a hundred stalled connections lock everyone out. The
 * hub instead accepts the new connection and evicts the one that has gone longest without progress
 * towards its login. Each connection has a grace period for its next step, so that a flood cannot
 * evict a client that is making progress. Beyond `hard_max` connections there is no grace
 * period. */
#ifndef MOAT_SSH_HUB_PREAUTH_H
#define MOAT_SSH_HUB_PREAUTH_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/env/env.h"

#define PREAUTH_HARD_MAX      4096u
#define PREAUTH_FIRST_BYTE_MS 200u  /* grace period for a connection's first byte */
#define PREAUTH_STEP_MS       1000u /* grace period for each further step of the login */

struct preauth_limits {
    uint32_t all;
    uint32_t per_source;   /* 0 means no limit */
    uint32_t hard_max;     /* limit regardless of grace periods; one source may use half of it */
    uint32_t bits4, bits6; /* IPv4 and IPv6 prefix lengths that define one source */
};

struct preauth_slot { /* One pre-authentication connection. A zeroed slot is not registered. */
    struct preauth_source *source;
    struct list in_all, in_source;
    uint64_t until_ns; /* end of the current grace period */
};

struct preauth {
    struct env *env;
    struct preauth_limits limits; /* may be changed at any time */
    /* Called after a slot was evicted. `limit` is the name of the setting that was exceeded. */
    void (*evicted)(struct preauth_slot *slot, const char *limit);
    struct list slots; /* ordered by last progress, oldest first */
    uint32_t n;
    struct map sources;
    struct timer timer;
};

void preauth_init(struct preauth *l, struct env *env,
                  void (*evicted)(struct preauth_slot *slot, const char *limit));
void preauth_fini(struct preauth *l); /* All slots must have left. */

void preauth_enter(struct preauth *l, struct preauth_slot *slot, const char *address);
/* Record progress towards the login, or remove the slot. Both do nothing if the slot has already
 * left. */
void preauth_step(struct preauth *l, struct preauth_slot *slot);
void preauth_leave(struct preauth *l, struct preauth_slot *slot);

#endif
