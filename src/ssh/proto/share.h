/* share - a budget of event loop time that a group of sessions shares, such as those of one
 * account.
 *
 * When the group has used up a time slice, its further input waits until the loop has served
 * everyone else. Its sessions then resume one after the other. Bulk data is not counted, because
 * channel windows already limit it. */
#ifndef MOAT_SSH_PROTO_SHARE_H
#define MOAT_SSH_PROTO_SHARE_H

#include "core/base/list.h"
#include "core/env/env.h"

#define SSH_SLICE_US 100u /* length of a time slice; a message in progress is always finished */

struct ssh_session;

struct ssh_share { /* A shared time budget. It must outlive the sessions that use it. */
    struct env *env;
    uint64_t used_ns; /* time used in the current slice */
    uint64_t last_ns; /* when time was last charged */
    struct list waiting;
    struct ssh_session *serving;
    struct timer next_slice;
};

void ssh_share_init(struct ssh_share *share, struct env *env);
void ssh_share_fini(struct ssh_share *share);

/* Charge a session's processing time to this shared time budget from now on. With NULL (the
 * default), the session never waits for a time slice. */
void ssh_session_share(struct ssh_session *s, struct ssh_share *share);

#endif
