/* liveness - decides when a server that requests are waiting for has gone silent.
 *
 * A slow response proves nothing, so a quiet server first gets a health check. Time is counted in
 * timer ticks, so that a pause of this process is not blamed on the server. */
#ifndef MOAT_CORE_ENV_LIVENESS_H
#define MOAT_CORE_ENV_LIVENESS_H

#include "core/env/env.h"

#define LIVENESS_TICK_MS   500u
#define LIVENESS_CHECK_MS  1000u /* a server that is quiet for this long gets a health check */
#define LIVENESS_SILENT_MS 4000u /* a server that is quiet for this long is silent */
#define LIVENESS_WHY       "no response to requests or health checks for 4 s"

struct liveness { /* Set the first three fields, and zero the others. */
    struct env *env;
    /* Send a health check, unless one is in progress. Return false to stop watching instead. */
    bool (*check)(struct liveness *l);
    void (*silent)(struct liveness *l); /* watching continues until it is stopped */
    struct timer tick;
    uint32_t quiet_ms;
};

void liveness_watch(struct liveness *l); /* does nothing if the server is already watched */
void liveness_heard(struct liveness *l);
void liveness_stop(struct liveness *l);

#endif
