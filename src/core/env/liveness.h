/* liveness - detects that a server has stopped responding while requests are waiting for it.
 *
 * A slow response does not prove that the server is down, so a health check is sent first. Time is
 * counted in timer ticks, so that a pause of this process does not count against the server. */
#ifndef MOAT_CORE_ENV_LIVENESS_H
#define MOAT_CORE_ENV_LIVENESS_H

#include "core/env/env.h"

#define LIVENESS_TICK_MS   500u
#define LIVENESS_CHECK_MS  1000u /* send a health check after this long without a response */
#define LIVENESS_SILENT_MS 4000u /* call `silent` after this long without a response */
#define LIVENESS_WHY       "no response to requests or health checks for 4 s"

struct liveness { /* Set the first three fields, and zero the others. */
    struct env *env;
    /* Send a health check, unless one is in progress. Return false to stop watching instead. */
    bool (*check)(struct liveness *l);
    void (*silent)(struct liveness *l); /* monitoring continues until liveness_stop */
    struct timer tick;
    uint32_t quiet_ms;
};

void liveness_watch(struct liveness *l); /* does nothing if the server is already watched */
void liveness_heard(struct liveness *l);
void liveness_stop(struct liveness *l);

#endif
