/* service - runs a device's tunnel, and the hub of `moat share`: as system units, as user units, or
 * else in the foreground. */
#ifndef MOAT_SETUP_TUNNEL_SERVICE_H
#define MOAT_SETUP_TUNNEL_SERVICE_H

#include "setup/service/service.h"
#include "setup/tunnel/device.h"

enum service_kind tunnel_service_choose(const struct device *d);

/* Start the tunnel, or restart it if d->s->changed is set, and call `ready` once its forwards
 * listen. In the foreground, this returns only when the tunnel is stopped. */
MUST_USE enum rc tunnel_service_run(struct device *d, enum service_kind kind,
                                    void (*ready)(void *arg), void *arg);

/* Stop and disable whatever runs the device. */
MUST_USE enum rc tunnel_service_stop(const struct device *d);

#endif
