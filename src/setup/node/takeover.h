/* takeover - clears a member's directories for a new plan, and stores that plan.
 *
 * `moat init` and `moat join` call this after all of their checks (preflight.h). Nothing else
 * deletes or renames what an earlier attempt or member has left. */
#ifndef MOAT_SETUP_NODE_TAKEOVER_H
#define MOAT_SETUP_NODE_TAKEOVER_H

#include "setup/node/node.h"

struct takeover {
    struct dir_decision decision;
    const char *earlier_name; /* the member whose data DATA_SET_ASIDE keeps */
    const char *retired_ca;   /* a CA directory to set aside, or NULL */
    bool ca_may_stay;         /* ignore a failure to rename retired_ca, such as a mount point */
    bool sets_recovery_key_aside;
};

/* Install the services if they are needed and missing. takeover_run includes this. */
MUST_USE enum rc takeover_install(struct node *n);

/* Delete data that no client has written to, and refuse any other. */
MUST_USE enum rc takeover_clear_data(struct node *n);

/* n->plan is the new plan, which is stored with steps_commit. */
MUST_USE enum rc takeover_run(struct node *n, const struct takeover *t);

#endif
