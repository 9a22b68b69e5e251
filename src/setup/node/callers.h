/* callers - finds out whether the members can connect to a newcomer, before its server starts.
 *
 * Each member dials a learner as soon as the cluster has added it. The newcomer looks for these
 * connections in the kernel's table of sockets, so the test needs no connection or login of its
 * own, and a stranger at the same address cannot pass it. */
#ifndef MOAT_SETUP_NODE_CALLERS_H
#define MOAT_SETUP_NODE_CALLERS_H

#include "core/text/fields.h"

/* The wait covers three SYN packets. It is longer for a member that probably has no NAT between it
 * and this machine, and then also covers the pause between two SSH logins, and the time until the
 * cluster notices that a member has died. */
#define CALLERS_WAIT_MS      4000u
#define CALLERS_LONG_WAIT_MS 13000u

struct callers {
    const char *address; /* this machine's IP address */
    unsigned port;       /* the peer port, or sshd's port */
    bool listens;        /* nothing else listens on the port, so callers_await does */
    bool waits_long;     /* the members may still pause after failed logins to this address */
    struct texts before; /* set by callers_begin */
    /* Asks the cluster whether the member with this peer host still runs. */
    bool (*is_running)(void *arg, const char *host);
    void *arg;
};

/* Note the connections that exist before the cluster knows the newcomer. */
void callers_begin(struct callers *c, struct arena *arena);

/* Wait until the members with these peer hosts have connected. Returns the host of a member that
 * has not, or NULL if all have or if this machine cannot tell. */
const char *callers_await(const struct callers *c, struct texts hosts);

#endif
