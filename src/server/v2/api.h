/* api - the state of etcd's v2 API on one member.
 *
 * The v2 API is built on top of the v3 API (server/v3/api.h), which notifies it through struct
 * api_hooks. Requests enter through server/v2/gate.h. */
#ifndef MOAT_SERVER_V2_API_H
#define MOAT_SERVER_V2_API_H

#include "server/v2/counts.h"
#include "server/v3/api.h"

/* Kinds of client listener on which the v2 API can be enabled. The values are bits of a set. */
enum v2_listeners {
    V2_ON_LOCAL = 1, /* loopback addresses and Unix sockets */
    V2_ON_TLS = 2,   /* non-loopback addresses with TLS */
    V2_ON_PLAIN = 4  /* non-loopback addresses without TLS */
};

struct v2_api {
    struct api *api;
    struct api_hooks hooks;
    unsigned listeners;  /* set of enum v2_listeners on which the v2 API is enabled */
    struct list streams; /* open wait=true requests (server/v2/stream.h) */
    struct v2_counts counts;
    bool caught_up; /* a linearizable read has succeeded since the last leader change */
    /* cache of verified passwords; NULL until the first password arrives */
    struct v2_logins *logins;
    /* Queue of changes to users and roles (server/v2/change.h). */
    struct {
        struct list waiting;
        size_t n;
        bool proposed; /* one change has been proposed and has not finished */
        bool running;  /* a function further up the call stack is processing the queue */
    } changes;
    /* Versions of the v2 and v3 permissions at the last call of v2_rights_changed. */
    struct {
        uint64_t v2, v3;
    } rights_seen;
};

/* Initialize v2 and register it with api. v2 must not move afterwards. */
void v2_api_init(struct v2_api *v2, struct api *api, unsigned listeners);
/* Release v2's memory. Call it after api_free, which still fails v2 requests that are waiting for a
 * password check. No v2 request may be open. */
void v2_api_fini(struct v2_api *v2);

#endif
