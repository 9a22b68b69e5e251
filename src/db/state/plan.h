/* plan - prepares deletes of very many keys before their entry takes effect.
 *
 * The preparation takes several turns. Meanwhile others are served, and see the state before the
 * entry. Then the entry is applied again, and everything is ready (kv_plan_delete). */
#ifndef MOAT_DB_STATE_PLAN_H
#define MOAT_DB_STATE_PLAN_H

#include "db/state/path.h"
#include "db/state/state.h"

/* The pairs that a planned delete must return (prev_kv), read a few in each turn. */
struct previous {
    bool wanted;
    bool reading;     /* there are more, … */
    struct buf from;  /* … from this key … */
    struct buf end;   /* … up to the request's range_end */
    size_t left;      /* to be read in this turn */
    struct buf pairs; /* encoded as in the response; incomplete if they exceed any limit */
    enum rc rc;
};

/* True: the request's deletes were planned just now, and the entry must wait for them. */
bool plan_delete(struct state *s, const struct pb_delete_range_request *r, bool with_body);
bool plan_txn(struct state *s, struct path *path, const struct pb_txn_request *r);
/* Work on the plan for one turn. True: all is ready, or nothing is planned. */
bool plan_resume(struct state *s);
void plan_fini(struct state *s); /* the plan was carried out, or never will be */

#endif
