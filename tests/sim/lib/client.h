/* client - generates random requests, encoded as a client sends them. */
#ifndef MOAT_SIM_LIB_CLIENT_H
#define MOAT_SIM_LIB_CLIENT_H

#include "core/base/arena.h"
#include "core/base/rng.h"
#include "wire/etcd.h"

#define CLIENT_LEASES 6

/* The ID of one of a few leases. */
int64_t client_lease(struct rng *rng);

/* Generate a write for an entry: returns its field (enum raft_request_field), and the encoded
 * request in out. `next` makes each value unique. revision and compacted are the store's, so that
 * compactions make sense. */
uint32_t client_write(struct rng *rng, uint64_t next, int64_t revision, int64_t compacted,
                      struct arena *a, struct buf *out);

/* Generate a read in key order. */
void client_range(struct rng *rng, int64_t revision, int64_t compacted, struct arena *a,
                  struct pb_range_request *out);

#endif
