/* status - queries the user's running tunnels through their status sockets, which only that user
 * can access.
 *
 * A tunnel probes its hosts before it replies, because a dead session can look alive for a long
 * time. */
#ifndef MOAT_SSH_CLIENT_STATUS_H
#define MOAT_SSH_CLIENT_STATUS_H

#include "core/base/buf.h"
#include "core/base/err.h"

#include <sys/types.h>

/* a host that takes longer to answer a probe is reported as "silent" */
#define TUNNEL_PROBE_MS   2000u
#define TUNNEL_STATUS_MS  10000u      /* timeout for a tunnel's status response */
#define TUNNEL_STATUS_MAX (16u << 20) /* maximum size of a tunnel's status response */

/* Append the report of the tunnel at the socket `control`, or of all tunnels found if `control` is
 * NULL. *well is set to true if every host replies and every forward is listening and, with
 * `strict`, not failing. If one tunnel does not respond, `out` still has the reports of the others.
 */
MUST_USE enum rc tunnel_status(const char *control, bool json, bool strict, struct buf *out,
                               bool *well, struct err *err);
/* Return a process's default socket, or NULL if it has none. `runtime` is its XDG_RUNTIME_DIR, or
 * NULL. The caller frees the path. */
char *tunnel_status_socket(pid_t pid, uid_t uid, const char *runtime);
/* Append whatever fails the strict check of one tunnel, as untrusted lines of text. */
void tunnel_status_problems(const char *control, struct buf *out);

#endif
