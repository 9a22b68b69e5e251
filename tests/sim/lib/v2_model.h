/* v2_model - a reference model of the v2 store: a plain list of paths in order of creation,
 * searched linearly for each request. It uses only the request type from src/db/v2store. */
#ifndef MOAT_SIM_LIB_V2_MODEL_H
#define MOAT_SIM_LIB_V2_MODEL_H

#include "db/v2store/store.h"

#define V2_MODEL_PPM 80000u /* v2 requests per million client writes */
/* A node's wall clock at simulated time 0. It is in 2025, because the v2 store ignores
 * expiry times before the year 2000. */
#define V2_MODEL_WALL_NS 1735732800000000000u

/* A zeroed struct is a new, empty store. */
struct v2_model {
    struct buf nodes;
    uint64_t changes;
    uint64_t expired;
};

void v2_model_fini(struct v2_model *m);

/* Generate a random v2 request, append its encoding to out, and return the bytes of storage that it
 * costs. */
size_t v2_model_write(const struct v2_model *m, struct rng *rng, int64_t now_ns, struct buf *out);

/* The next two functions return NULL, or a description of the violation. */

/* Apply an encoded request to the model, and compare the result with the store's outcome, `got`. */
const char *v2_model_judge(struct v2_model *m, struct slice request, const struct v2_outcome *got);
/* Check that the store has exactly the same nodes as the model. */
const char *v2_model_check(const struct v2_model *m, struct v2_store *s);
/* Return whether some node should have expired well before now_ns. */
bool v2_model_is_overdue(const struct v2_model *m, int64_t now_ns);

#endif
