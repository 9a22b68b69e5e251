/* share - the part of the loop's time that the sessions of one owner have together.
 *
 * Once they have worked for a slice, their further input waits until the loop has served everybody
 * else. They then go on one after the other. Bulk data is not counted: windows bound that. */
#ifndef MOAT_SSH_PROTO_SHARE_H
#define MOAT_SSH_PROTO_SHARE_H

#include "core/base/list.h"
#include "core/env/env.h"

#define SSH_SLICE_US 100u /* a message that has been begun is always finished */

struct ssh_session;

struct ssh_share { /* to be embedded; it outlives its sessions */
    struct env *env;
    uint64_t used_ns; /* of the current slice */
    uint64_t last_ns; /* when it was last charged */
    struct list waiting;
    struct ssh_session *serving;
    struct timer next_slice;
};

void ssh_share_init(struct ssh_share *share, struct env *env);
void ssh_share_fini(struct ssh_share *share);

/* Charge a session to this share from now on. NULL, as at its start: it never waits. */
void ssh_session_share(struct ssh_session *s, struct ssh_share *share);

#endif
