/* switching - runs the server on etcd's data directory, until the switch from etcd has finished
 * (src/switch/README.md).
 *
 * Unless switching_begin has found such a directory, the functions that are not lifecycle actions
 * do nothing. */
#ifndef MOAT_SERVER_RUN_SWITCHING_H
#define MOAT_SERVER_RUN_SWITCHING_H

#include "server/life/life.h"
#include "switch/transport/rafthttp.h"

struct server;

struct switching {
    struct switch_dir *dir; /* NULL unless a switch is in progress */
    struct switch_engine *engine;
    struct rafthttp *transport;
    struct rafthttp_port port;
    struct probes *probes; /* exists together with the transport */
    struct switch_checkpoints *checkpoints;
    bool suspended; /* the member is suspended, and its clients have been disconnected */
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

enum life_switch switching_progress(const struct server *s);
/* These execute the lifecycle's actions. Only switching_end may be called with an open member. */
MUST_USE enum rc switching_reread(struct server *s, struct err *err);
MUST_USE enum rc switching_discard_cache(struct server *s, struct err *err);
MUST_USE enum rc switching_end(struct server *s, struct err *err);
MUST_USE enum rc switching_give_up(struct server *s, struct err *err);

#endif
