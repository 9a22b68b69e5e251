/* share - a budget of event loop time that a group of sessions shares, such as those of one
 * account.
 *
 * When the group has used up a time slice, its further input waits until the loop has served
 * everyone else. Its sessions then resume one after the other. Bulk data is not counted, because
 * channel windows already limit it.
 *
 * Logins whose key exchange has been computed go first, so that an overloaded server finishes them
 * before it begins others. */
#ifndef MOAT_SSH_PROTO_SHARE_H
#define MOAT_SSH_PROTO_SHARE_H

#include "core/base/list.h"
#include "core/env/env.h"

#define SSH_SLICE_US 100u /* length of a time slice; a message in progress is always finished */
/* A login needs fewer packets than this. A client that sends more loses its precedence. */
#define SSH_LOGIN_TURNS 64u

struct ssh_session;

struct ssh_share { /* A shared time budget. It must outlive the sessions that use it. */
    struct env *env;
    uint64_t used_ns;   /* time used in the current slice */
    uint64_t last_ns;   /* when time was last charged */
    struct list logins; /* served before `waiting` */
    struct list waiting;
    struct ssh_session *serving;
    struct timer next_slice;
};

void ssh_share_init(struct ssh_share *share, struct env *env);
void ssh_share_fini(struct ssh_share *share);

/* Charge a session's processing time to this shared time budget from now on. With NULL (the
 * default), the session never waits for a time slice. */
void ssh_session_share(struct ssh_session *s, struct ssh_share *share);

/* Return true if the peer's login is waiting for this end: for a time slice, a callback's answer or
 * unsent output. `has_unread` says that the socket has input. False after SSH_LOGIN_TURNS. */
bool ssh_session_delays_login(const struct ssh_session *s, bool has_unread);

#endif
