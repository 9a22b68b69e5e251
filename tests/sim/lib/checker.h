/* checker - checks everything that a node does against its earlier actions and against the
 * reference models. */
#ifndef MOAT_SIM_LIB_CHECKER_H
#define MOAT_SIM_LIB_CHECKER_H

#include "core/base/map.h"
#include "db/state/state.h"
#include "sim/lib/auth_model.h"
#include "sim/lib/limits_model.h"
#include "sim/lib/model.h"
#include "sim/lib/roster.h"
#include "sim/lib/v2_model.h"

struct checker {
    struct model model;
    struct auth_model auth;
    struct limits_model limits;
    struct roster roster;
    struct v2_model v2;
    uint64_t v2_entry;     /* index of the last entry applied to the v2 model */
    uint64_t applied;      /* index of the last entry applied to the model */
    uint64_t acknowledged; /* index of the last entry acknowledged to a client */
    int64_t acknowledged_revision;
    uint64_t *ids;    /* request ID for each entry index; 0 if there is none */
    uint64_t *hashes; /* state hash after each entry index */
    size_t cap;
    struct map seen; /* requests that were applied, by ID */
    struct arena seen_arena;
    struct arena arena;
    struct buf expected;
};

void checker_init(struct checker *j);
void checker_fini(struct checker *j);

/* The functions below that return a string return NULL if the check passes, or else a description
 * of the violation. */

/* Check an applied entry, given its reply and the resulting state hash. The first time, the reply
 * must match the model's. When the same index is applied again, the entry and the resulting state
 * must be the same as before. */
const char *checker_entry(struct checker *j, uint64_t index, struct slice body,
                          const struct state_reply *reply, uint64_t hash);
/* If the entry changed the v2 store, compare the store's nodes with the model. Call this directly
 * after checker_entry. */
const char *checker_v2(const struct checker *j, uint64_t index, struct state *s);
/* If the entry is the newest one, compare usage and lease owners with the model. */
const char *checker_limits(const struct checker *j, uint64_t index, struct state *s);
/* Record that an entry, and the revision after it, has been acknowledged to a client. */
void checker_acknowledge(struct checker *j, uint64_t index, int64_t revision);
/* Check the state that storage held when the node started. */
const char *checker_state(const struct checker *j, uint64_t index, uint64_t hash);
/* Read a range of the live key space, and compare it with the model's. */
const char *checker_range(struct checker *j, struct kv *kv, const struct pb_range_request *r);

#endif
