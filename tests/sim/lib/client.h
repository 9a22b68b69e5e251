/* client - generates random requests, encoded as a client sends them. */
#ifndef MOAT_SIM_LIB_CLIENT_H
#define MOAT_SIM_LIB_CLIENT_H

#include "core/base/arena.h"
#include "core/base/rng.h"
#include "wire/etcd.h"

#define CLIENT_LEASES 6

/* Return one of a few lease IDs, at random. */
int64_t client_lease(struct rng *rng);

/* Like client_write, but the request grants or revokes a lease. */
uint32_t client_lease_write(struct rng *rng, struct buf *out);

/* Generate a random write: append its encoding to out, and return its field number (enum
 * raft_request_field). `next` makes each value unique. revision and compacted are the store's
 * current values, so that generated compactions are meaningful. */
uint32_t client_write(struct rng *rng, uint64_t next, int64_t revision, int64_t compacted,
                      struct arena *a, struct buf *out);

/* Generate a read in key order. */
void client_range(struct rng *rng, int64_t revision, int64_t compacted, struct arena *a,
                  struct pb_range_request *out);

#endif
