/* limits_inner - struct limits. Private to this folder. */
#ifndef MOAT_DB_STATE_LIMITS_INNER_H
#define MOAT_DB_STATE_LIMITS_INNER_H

#include "core/env/log_limit.h"
#include "db/state/account.h"
#include "db/state/path.h"
#include "db/state/state.h"
#include "wire/raft_request.h"

struct limits {
    struct buf row; /* as stored; empty while the document is empty */
    struct arena arena;
    struct pb_limits_document document; /* points into row and arena */
    uint64_t version;
    uint64_t changes; /* number of documents loaded since startup */
    /* Upper bound of the total growth from writes that may have affected another user's key ranges.
     * The value never decreases. */
    struct space shared;
    uint64_t weighings;       /* exact usage measurements since weighed_at was set */
    uint64_t weighed_at;      /* the limits_generation that `weighings` refers to */
    struct log_limit logs[2]; /* indexed by limit_excess.refused */
    void (*observer)(void *arg, const struct limit_excess *e);
    void *observer_arg;
};

/* ---- limits.c ---- */
void limits_init(struct state *s);
void limits_fini(struct state *s);
MUST_USE enum rc limits_restore(struct state *s, struct err *err);
MUST_USE enum rc limits_dispatch(struct state *s, const struct raft_request *r,
                                 struct state_reply *reply);
/* Return true if the document is not empty and authentication is enabled. */
bool limits_are_active(const struct state *s);

/* These functions are in account.c. Each checks a write against the limits of the current entry's
 * user, and returns false if the write is refused. It sets reply->error and reply->excess. */
MUST_USE bool account_admit_put(struct state *s, const struct pb_put_request *r,
                                struct state_reply *reply);
MUST_USE bool account_admit_txn(struct state *s, const struct pb_txn_request *r, struct path *path,
                                struct state_reply *reply);
MUST_USE bool account_admit_grant(struct state *s, struct state_reply *reply);

#endif
