/* services - assembles everything that clients can call on a member: the v3 API, the v2 API and the
 * plain HTTP endpoints. */
#ifndef MOAT_SERVER_RUN_SERVICES_H
#define MOAT_SERVER_RUN_SERVICES_H

#include "server/run/learner_lag.h"
#include "server/web/web.h"

struct services_options {
    struct api_options api; /* services_open fills in the routes */
    unsigned v2_listeners;  /* set of enum v2_listeners on which the v2 API is enabled */
    struct web_options web;
};

struct services {
    struct api *api; /* NULL while the services are closed */
    struct v2_api v2;
    struct web web;
    struct learner_lag lag;
};

/* Create the services. s must not move until services_close. */
void services_open(struct services *s, const struct services_options *opt);
/* Call this in every iteration of the event loop, while the services are open. */
void services_turn(struct services *s);
/* Fail the requests that are still waiting, then free the services. Call it after the client
 * connections are closed and the member has stopped. Does nothing if s is zeroed or closed. */
void services_close(struct services *s);

#endif
