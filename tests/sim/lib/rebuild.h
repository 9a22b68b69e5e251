/* rebuild - compares a state that was loaded with a checkpoint of the index with the state that a
 * full scan of the same storage gives. */
#ifndef MOAT_SIM_LIB_REBUILD_H
#define MOAT_SIM_LIB_REBUILD_H

#include "db/state/state.h"

/* Return true if both have the same keys, leases and readable history. `loaded` must not have
 * changed since state_restore. */
bool rebuild_matches(struct state *loaded, const struct env *env, struct storage *storage);

#endif
