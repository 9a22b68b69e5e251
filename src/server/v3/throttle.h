/* throttle - enforces each user's limits on rates, watches and connections on this member.
 *
 * A request that exceeds a rate or connection limit waits in a per-user queue. If it cannot pass
 * within THROTTLE_DELAY_MS, it fails with "too many requests". A refusal therefore takes time, so a
 * client that retries immediately cannot keep the event loop busy. Waiting requests do not block
 * their connection, and a large request waits before its body is received (etcd/rpc/gate.h).
 *
 * The other limits refuse a request immediately. A user who is refused very often is slowed down as
 * well. */
#ifndef MOAT_SERVER_V3_THROTTLE_H
#define MOAT_SERVER_V3_THROTTLE_H

#include "etcd/rpc/gate.h"
#include "server/v3/user_load.h"

#define THROTTLE_DELAY_MS 1000u /* how long a request waits for one limit */
/* Maximum number of one user's waiting requests that time out per second, so that they do not all
 * fail in one iteration of the event loop. */
#define THROTTLE_EXPIRIES_PER_S 5000u
/* Maximum number and size of one user's waiting requests. Further requests are refused at once, and
 * their connection is not read for up to THROTTLE_PAUSE_MS_MAX. */
#define THROTTLE_WAITING_MAX       8192u
#define THROTTLE_WAITING_BYTES_MAX (16u << 20)
#define THROTTLE_PAUSE_MS_MAX      500u
/* A connection that also renews leases or serves other users is never paused, so only queueing can
 * slow its client down. Its requests may fill the queues up to this multiple of the two maximums
 * above. */
#define THROTTLE_UNPAUSED_FACTOR 4u
/* Replaces THROTTLE_WAITING_MAX while more than half of the memory budget is in use. */
#define THROTTLE_WAITING_SHORT 16u
/* A large response is charged one extra read for every THROTTLE_READ_BYTES bytes. */
#define THROTTLE_READ_BYTES (256u << 10)
/* If the limits on bytes, keys, leases or watches refuse a user this many times in one second,
 * similar requests are slowed down until the refusals stop. One request then passes per
 * THROTTLE_RETRY_MS, plus one millisecond per THROTTLE_RETRY_BYTES_PER_MS bytes. */
#define THROTTLE_REFUSALS_PER_S     100u
#define THROTTLE_RETRY_MS           2u
#define THROTTLE_RETRY_BYTES_PER_MS (8u << 10)

struct api;

struct throttle {
    struct rpc_gate gate;
    struct api *api;
    struct user_loads users;
    uint64_t anonymous_held; /* bytes of memory held by calls without a user */
    bool counting;           /* authentication is enabled */
    bool by_user;            /* limits or tenants are set, so the fair queues are keyed by user */
};

void throttle_init(struct throttle *t, struct api *a);
void throttle_fini(struct throttle *t); /* all calls must have ended */
/* Call after each applied entry. Returns true if the entry changed limits, users or roles. */
bool throttle_applied(struct throttle *t);

/* Count a new watch of the call's user. Returns true and sets *user, which must later be passed to
 * throttle_watch_end. If a limit refuses the watch, returns false and writes the explanation. */
MUST_USE bool throttle_watch_begin(struct throttle *t, struct rpc_call *call,
                                   struct user_load **user, char explain[USER_LOAD_TEXT_MAX]);
/* Stop counting a watch, and set *user to NULL. Does nothing if *user is NULL. */
void throttle_watch_end(struct user_load **user);

#endif
