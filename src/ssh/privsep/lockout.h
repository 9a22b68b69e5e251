/* lockout - after a reload, notifies the hub if nobody can log in (ssh/policy/lockout.h). The check
 * may block, so it runs as a task and the reload does not wait for it. Private to this folder. */
#ifndef MOAT_SSH_PRIVSEP_LOCKOUT_H
#define MOAT_SSH_PRIVSEP_LOCKOUT_H

#include "ssh/config/server.h"
#include "ssh/privsep/task.h"

struct lockout { /* A zeroed struct is idle. No cleanup is needed once its task has completed. */
    struct task task;
    struct tasks *tasks;
    int socket;
    struct sshconf_server *server; /* the configuration being checked, or NULL */
    struct sshconf_server *next;   /* a newer configuration to check afterwards */
    struct sshconf_at at;
    struct err err;
};

/* Start the check. If nobody can log in, MESSAGE_LOCKOUT is sent to the socket later, unless
 * another call has replaced the configuration by then. */
void lockout_check(struct lockout *l, const struct sshconf_server *server, struct tasks *tasks,
                   int socket);

#endif
