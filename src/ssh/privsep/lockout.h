/* lockout - after a reload, tell the hub if nobody can log in (ssh/policy/lockout.h). The check may
 * block, so it is a task, and the reload does not wait for it. Only for this folder. */
#ifndef MOAT_SSH_PRIVSEP_LOCKOUT_H
#define MOAT_SSH_PRIVSEP_LOCKOUT_H

#include "ssh/config/server.h"
#include "ssh/privsep/task.h"

struct lockout { /* {0} is idle; it needs no cleanup once its task has completed */
    struct task task;
    struct tasks *tasks;
    int socket;
    struct sshconf_server *server; /* that is being checked; NULL: none */
    struct sshconf_server *next;   /* that has replaced it meanwhile */
    struct sshconf_at at;
    struct err err;
};

/* Sends MESSAGE_LOCKOUT to the socket later, unless somebody can log in or it is called again. */
void lockout_check(struct lockout *l, const struct sshconf_server *server, struct tasks *tasks,
                   int socket);

#endif
