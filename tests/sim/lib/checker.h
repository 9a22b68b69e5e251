/* checker - checks everything that a node does against its earlier actions and against the model.
 */
#ifndef MOAT_SIM_LIB_CHECKER_H
#define MOAT_SIM_LIB_CHECKER_H

#include "core/base/map.h"
#include "db/state/state.h"
#include "sim/lib/auth_model.h"
#include "sim/lib/model.h"
#include "sim/lib/roster.h"
#include "sim/lib/v2_model.h"

struct checker {
    struct model model;
    struct auth_model auth;
    struct roster roster;
    struct v2_model v2;
    uint64_t v2_entry;     /* the last that the model of the v2 store has seen */
    uint64_t applied;      /* the last entry the model has seen */
    uint64_t acknowledged; /* the last entry a client was told of */
    int64_t acknowledged_revision;
    uint64_t *ids;    /* by entry: the request in it, 0 for none */
    uint64_t *hashes; /* by entry: the state after it */
    size_t cap;
    struct map seen; /* requests that were applied, by ID */
    struct arena seen_arena;
    struct arena arena;
    struct buf expected;
};

void checker_init(struct checker *j);
void checker_fini(struct checker *j);

/* The judge_* functions return NULL, or a text that says what is wrong. */

/* An entry was applied, with this reply and this hash of the state. The first time, the model says
 * what the reply must be. When it is applied again, it must be the same entry and lead to the same
 * state. */
const char *checker_entry(struct checker *j, uint64_t index, struct slice body,
                          const struct state_reply *reply, uint64_t hash);
/* Right after judge_entry: compare the nodes of the v2 store, if that entry was about them. */
const char *checker_v2(const struct checker *j, uint64_t index, struct state *s);
/* A client was told that the entry is applied, and the revision after it. */
void checker_acknowledge(struct checker *j, uint64_t index, int64_t revision);
/* Check the state that storage held when the node started. */
const char *checker_state(const struct checker *j, uint64_t index, uint64_t hash);
/* Read a range of the live key space, and compare it with the model's. */
const char *checker_range(struct checker *j, struct kv *kv, const struct pb_range_request *r);

#endif
