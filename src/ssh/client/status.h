/* status - how the user's running tunnels are, as each tells on a socket that is the user's alone.
 *
 * A tunnel probes its hosts before it answers: a session can look alive long after its end. */
#ifndef MOAT_SSH_CLIENT_STATUS_H
#define MOAT_SSH_CLIENT_STATUS_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define TUNNEL_PROBE_MS   2000u       /* a host that takes longer is called silent */
#define TUNNEL_STATUS_MS  10000u      /* for a tunnel's answer, … */
#define TUNNEL_STATUS_MAX (16u << 20) /* … and its bytes */

/* Append the report of the tunnel at this socket, or (NULL) of all that are found. *well: each
 * host answers and each forward listens. If one does not answer, out still has the others. */
MUST_USE enum rc tunnel_status(const char *control, bool json, struct buf *out, bool *well,
                               struct err *err);

#endif
