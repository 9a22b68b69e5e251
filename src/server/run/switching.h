/* switching - runs the server on etcd's data directory, until the switch from etcd has finished
 * (src/switch/README.md).
 *
 * Unless switching_begin has found such a directory, all functions do nothing. */
#ifndef MOAT_SERVER_RUN_SWITCHING_H
#define MOAT_SERVER_RUN_SWITCHING_H

#include "switch/transport/rafthttp.h"

struct server;

struct switching {
    struct switch_dir *dir; /* NULL unless a switch is in progress */
    struct switch_engine *engine;
    struct rafthttp *transport;
    struct rafthttp_port port;
    struct probes *probes; /* exists together with the transport */
    struct switch_checkpoints *checkpoints;
    bool reopens;   /* the member must be closed and opened again */
    bool suspended; /* its clients have been disconnected for that reason */
    bool rebuilt;   /* a damaged database has been discarded */
};

/* If the data directory is being switched, or is to be, check it and build moat's database. */
MUST_USE enum rc switching_begin(struct server *s, struct err *err);
void switching_fini(struct switching *w);

/* Return the value for member_options.delegate. */
struct member_delegate *switching_new_delegate(struct server *s);
/* Start etcd's protocol for the member that has been opened. */
MUST_USE enum rc switching_start(struct server *s, struct err *err);
/* Call these two in each event loop iteration, before and after member_turn. The first returns
 * false if the member has failed, and must not run any more. */
bool switching_before_turn(struct server *s);
void switching_after_turn(struct server *s);
/* Briefly run the event loop, so that a stopping member's last messages reach its peers. */
void switching_flush(struct server *s);
void switching_disconnect(struct switching *w);
/* Call this before member_free. */
void switching_release_member(struct switching *w);

/* Read the data directory again while the member is closed. `damage` describes the damage of moat's
 * database, or is NULL. After the takeover, this ends the switch, so that a repair can follow. */
MUST_USE enum rc switching_reopen(struct server *s, const char *damage, struct err *err);

#endif
