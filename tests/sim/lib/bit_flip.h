/* bit_flip - a flipped bit in one row of a simulated database. The member notices it when it reads
 * or verifies that row. */
#ifndef MOAT_SIM_LIB_BIT_FLIP_H
#define MOAT_SIM_LIB_BIT_FLIP_H

#include "db/state/state.h"

struct bit_flip {              /* {0} if no bit is flipped */
    struct storage_view *view; /* keeps the damaged row in memory */
    uint8_t *byte;
    uint8_t bit;
};

/* Flip a bit in a random row. Returns false if there is no row, or the storage cannot commit. */
bool bit_flip_inject(struct bit_flip *f, struct storage *storage, struct rng *rng);
/* Flip the bit back, if there is one. Call this before the storage is closed. */
void bit_flip_undo(struct bit_flip *f, struct storage *storage);
/* Undo the flip if a compaction or a power loss has removed the row before anything has read it. */
void bit_flip_undo_if_gone(struct bit_flip *f, struct storage *storage);
/* Return the state's hash without letting the member find its damage. */
uint64_t bit_flip_intact_hash(const struct bit_flip *f, struct state *state);
/* Verify all rows, as a member does before it sends a snapshot. Returns true if they are intact. */
bool bit_flip_verify(struct storage *storage);

#endif
