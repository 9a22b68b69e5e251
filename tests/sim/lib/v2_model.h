/* v2_model - the expected v2 store, in the simplest possible form: a list of paths in the order in
 * which they were made, which is walked for every question. Of src/db/v2store it uses the request
 * alone. */
#ifndef MOAT_SIM_LIB_V2_MODEL_H
#define MOAT_SIM_LIB_V2_MODEL_H

#include "db/v2store/store.h"

#define V2_MODEL_PPM 80000u /* of the clients' writes */
/* What a node's wall clock shows at time 0: in 2025, since earlier ones give no node a TTL. */
#define V2_MODEL_WALL_NS 1735732800000000000u

/* {0} is a new store. */
struct v2_model {
    struct buf nodes;
    uint64_t changes;
    uint64_t expired;
};

void v2_model_fini(struct v2_model *m);

/* Generate a client's request, encoded; returns its cost. */
size_t v2_model_write(const struct v2_model *m, struct rng *rng, int64_t now_ns, struct buf *out);

/* These return NULL, or a text that says what is wrong. */

/* Apply an encoded request, which had this outcome in the store. */
const char *v2_model_judge(struct v2_model *m, struct slice request, const struct v2_outcome *got);
/* The store must have the same nodes, and no others. */
const char *v2_model_check(const struct v2_model *m, struct v2_store *s);
/* Is there a node that should have expired well before that time? */
bool v2_model_is_overdue(const struct v2_model *m, int64_t now_ns);

#endif
