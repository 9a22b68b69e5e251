/* sessions - tries what a session channel offers (RFC 4254 6). Private to this folder. */
#ifndef MOAT_ACCESS_SSHPROBE_SESSIONS_H
#define MOAT_ACCESS_SSHPROBE_SESSIONS_H

#include "access/sshprobe/connection.h"

enum session_right {
    SESSION_OPEN, /* the channel itself, which gives no access */
    SESSION_EXEC,
    SESSION_SHELL,
    SESSION_SFTP,
    SESSION_PTY,
    SESSION_AGENT,
    SESSION_X11,
    SESSION_RIGHT_COUNT
};

/* A command, a shell and SFTP count as allowed only if their output proves that they ran. */
void sessions_try(struct connection *c, struct outcome out[SESSION_RIGHT_COUNT]);

#endif
