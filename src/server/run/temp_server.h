/* temp_server - runs a server on a data directory, in a child process, for the duration of a
 * command.
 *
 * The server uses the user's flags, but listens only on Unix sockets in a private directory. Thus
 * no client sees incomplete data, and no port conflicts with the server being replaced. The child
 * exits when the command exits, for whatever reason. */
#ifndef MOAT_SERVER_RUN_TEMP_SERVER_H
#define MOAT_SERVER_RUN_TEMP_SERVER_H

#include "etcd/conf/conf.h"

#include <sys/types.h>

struct temp_server { /* all zero if there is no server */
    pid_t pid;
    int go;    /* pipe to the child process */
    char *dir; /* directory of the server's sockets */
    char *url; /* the server's client URL */
};

/* Fork the child process. Call this before creating any thread or event loop. The child does
 * nothing until temp_server_start. */
MUST_USE enum rc temp_server_open(struct temp_server *s, struct conf *conf, struct err *err);
void temp_server_start(struct temp_server *s);
/* Return whether the server is still running. If it is not, it has printed the reason on standard
 * error. */
bool temp_server_is_alive(const struct temp_server *s);
/* Stop the server and wait for it to exit. Returns RC_IO if it did not exit cleanly. */
MUST_USE enum rc temp_server_close(struct temp_server *s, struct err *err);

#endif
