/* limits_model - a reference model of the limits on bytes, keys and leases. It applies a write to
 * the model of the key space, weighs every key before and after, and takes the write back if a
 * limit refuses it. It also generates random limits documents. */
#ifndef MOAT_SIM_LIB_LIMITS_MODEL_H
#define MOAT_SIM_LIB_LIMITS_MODEL_H

#include "db/state/state.h"
#include "sim/lib/auth_model.h"
#include "sim/lib/model.h"

struct limits_model {
    uint64_t version;
    struct buf entry; /* the body of the entry that set the document */
    uint64_t refused; /* number of entries that a limit has refused */
};

void limits_model_fini(struct limits_model *l);

/* Generate a request that sets a random document, or that first raises the feature level if it is
 * too low in s. Append its encoding to out, and return its field number. */
uint32_t limits_model_write(const struct limits_model *l, struct rng *rng, const struct state *s,
                            struct buf *out);
/* Apply a RAFT_REQUEST_LIMITS_SET entry, and return its expected outcome. */
enum etcd_error limits_model_set(struct limits_model *l, struct auth_model *p, struct slice body,
                                 uint64_t index);

/* Call this after a successful put, transaction or grant was applied to m, whose revision was
 * `before`. If the user's limits refuse it, take it back and return ETCD_NO_SPACE. A new lease gets
 * its owner here. */
enum etcd_error limits_model_admit(struct limits_model *l, const struct auth_model *p,
                                   struct model *m, const struct raft_request *r, int64_t before);

/* Compare every user's usage and every lease's owner with the model. Returns NULL, or a description
 * of the difference. */
const char *limits_model_check(const struct limits_model *l, const struct auth_model *p,
                               const struct model *m, struct state *s);

#endif
