/* sandbox - restricts the hub's processes after startup (SECURITY.md).
 *
 * Each restriction is applied if the kernel supports it. A denied system call fails with ENOSYS. */
#ifndef MOAT_SSH_PRIVSEP_SANDBOX_H
#define MOAT_SSH_PRIVSEP_SANDBOX_H

#include "core/base/log.h"

struct sandbox { /* The restrictions that are in effect. */
    bool no_new_privs, landlock, seccomp;
};

/* Deny io_uring; call this before the hub creates its loop. libuv 1.45 and later uses io_uring if
 * it is available, and aborts if it is denied later. Allowing io_uring would bypass the seccomp
 * filter. */
void sandbox_prepare(void);

/* Sandbox the hub's main process. It keeps its descriptors, network access, name lookups and the
 * files under state_fd (-1 for none). Call this after privileges_drop and while there is only one
 * thread, because Landlock applies only to threads that start later. Logs one line that lists the
 * restrictions in effect. */
struct sandbox sandbox_hub(int state_fd, struct log *log);

/* Sandbox a helper process. The monitor keeps access to files and Unix sockets, and can write files
 * only in the directory `enrolled` (NULL for none). The signer keeps only its open descriptors. */
struct sandbox sandbox_monitor(const char *enrolled);
struct sandbox sandbox_signer(void);

#endif
