/* notify - reports the server's state to the service manager, as etcd does (systemd's
 * Type=notify). */
#ifndef MOAT_CORE_OS_NOTIFY_H
#define MOAT_CORE_OS_NOTIFY_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#define NOTIFY_READY    "READY=1"
#define NOTIFY_STOPPING "STOPPING=1"

/* Send the state to $NOTIFY_SOCKET (sd_notify(3)). Returns RC_OK if that variable is not set. */
MUST_USE enum rc notify_send(const char *state);

#endif
