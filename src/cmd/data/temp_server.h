/* temp_server - a server that runs on a data directory for the time of a command, in a child
 * process.
 *
 * It has the user's flags, but listens only on Unix sockets in a private directory: no client sees
 * the data half done, and no port is taken from the server that it is to replace. It ends with the
 * command, however that ends. */
#ifndef MOAT_CMD_DATA_TEMP_SERVER_H
#define MOAT_CMD_DATA_TEMP_SERVER_H

#include "etcd/conf/conf.h"

#include <sys/types.h>

struct stand_in { /* {0}: none */
    pid_t pid;
    int go;    /* a pipe to it */
    char *dir; /* of its sockets */
    char *url; /* for clients */
};

/* Make the process, before there are threads or loops. It touches nothing until stand_in_start. */
MUST_USE enum rc stand_in_open(struct stand_in *s, struct conf *conf, struct err *err);
void stand_in_start(struct stand_in *s);
/* If not, it has said why on standard error. */
bool stand_in_is_alive(const struct stand_in *s);
/* Stop it, and wait. RC_IO: it did not end well. */
MUST_USE enum rc stand_in_close(struct stand_in *s, struct err *err);

#endif
