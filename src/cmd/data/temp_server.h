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

struct temp_server { /* {0}: none */
    pid_t pid;
    int go;    /* a pipe to it */
    char *dir; /* of its sockets */
    char *url; /* for clients */
};

/* Make the process, before there are threads or loops. It touches nothing until temp_server_start.
 */
MUST_USE enum rc temp_server_open(struct temp_server *s, struct conf *conf, struct err *err);
void temp_server_start(struct temp_server *s);
/* If not, it has said why on standard error. */
bool temp_server_is_alive(const struct temp_server *s);
/* Stop it, and wait. RC_IO: it did not end well. */
MUST_USE enum rc temp_server_close(struct temp_server *s, struct err *err);

#endif
