/* sandbox - what the hub's processes give up once they have started (SECURITY.md).
 *
 * Each measure is taken where the kernel has it. A system call that is not allowed fails with
 * ENOSYS. */
#ifndef MOAT_SSH_PRIVSEP_SANDBOX_H
#define MOAT_SSH_PRIVSEP_SANDBOX_H

#include "core/base/log.h"

struct sandbox { /* what is in force */
    bool no_new_privs, landlock, seccomp;
};

/* Before the hub makes its loop. From 1.45 on libuv takes an io_uring if it can get one, and aborts
 * if that is denied later. To allow it would open a way around the filter. */
void sandbox_prepare(void);

/* The hub keeps its descriptors, the network, name lookups and the files in state_fd (-1: none).
 * Call it after privileges_drop and while there is only one thread, since Landlock binds only
 * the threads that start later. One line in the log says what is in force. */
struct sandbox sandbox_hub(int state_fd, struct log *log);

/* The keeper keeps files and Unix sockets, the signer nothing but its descriptors. */
struct sandbox sandbox_monitor(void);
struct sandbox sandbox_signer(void);

#endif
