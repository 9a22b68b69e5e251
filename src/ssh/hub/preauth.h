/* preauth - limits the connections that have not logged in yet (MaxStartups, PerSourceMaxStartups).
 * Does no I/O.
 *
 * At the limit sshd drops new connections, so a hundred stalled connections lock everyone out. The
 * hub instead accepts the new connection and evicts the one that has gone longest without progress
 * towards its login. Each connection has a grace period for its next step, so that a flood cannot
 * evict a client that is making progress. The period begins with the hub's last reply, and does not
 * end while the client waits for the hub. Beyond `hard_max` connections there is no grace period.
 */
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
    uint32_t per_source; /* 0 means no limit */
    /* maximum connections even during their grace periods; one source address may use half */
    uint32_t hard_max;
    uint32_t bits4, bits6; /* IPv4 and IPv6 prefix lengths that define one source */
};

struct preauth_slot { /* One pre-authentication connection. A zeroed struct is not being tracked. */
    struct preauth_source *source;
    struct list in_all, in_source;
    uint64_t until_ns; /* end of the current grace period */
};

enum preauth_wait {
    PREAUTH_FOR_CLIENT,
    PREAUTH_FOR_HUB,
    PREAUTH_FOR_ACCOUNT, /* also the hub's turn, but the cause may concern only one account */
};

struct preauth {
    struct env *env;
    struct preauth_limits limits; /* may be changed at any time */
    /* Called when a pre-authentication connection is evicted. `limit` is the name of the setting
     * that was exceeded. */
    void (*evicted)(struct preauth_slot *slot, const char *limit);
    enum preauth_wait (*waits)(struct preauth_slot *slot);
    /* the pre-authentication connections, ordered by last progress, oldest first */
    struct list slots;
    uint32_t n;
    struct map sources;
    struct timer timer;
};

void preauth_init(struct preauth *l, struct env *env,
                  void (*evicted)(struct preauth_slot *slot, const char *limit),
                  enum preauth_wait (*waits)(struct preauth_slot *slot));
/* Remove all connections with preauth_leave before this call. */
void preauth_fini(struct preauth *l);

/* Return true if one more connection would evict a client that is waiting for the hub. Neither
 * silent connections, nor one source, nor one slow account can cause this. */
bool preauth_is_full(const struct preauth *l);
void preauth_enter(struct preauth *l, struct preauth_slot *slot, const char *address);
/* preauth_step records a connection's progress towards the login, and preauth_leave stops tracking
 * the connection. Both do nothing if the connection is not being tracked. */
void preauth_step(struct preauth *l, struct preauth_slot *slot);
void preauth_leave(struct preauth *l, struct preauth_slot *slot);

#endif
