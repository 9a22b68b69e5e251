/* promises - checks that no lease expires earlier than its client was promised.
 *
 * Once a grant or a renewal is acknowledged, the client has the lease for a full TTL, whatever
 * happens to the server. Only a revocation may end the lease earlier. */
#ifndef MOAT_SIM_LIB_PROMISES_H
#define MOAT_SIM_LIB_PROMISES_H

#include "db/state/lessor.h"
#include "db/state/state.h"
#include "db/wal/wal.h"
#include "sim/lib/client.h"

#define PROMISES_RENEWALS_MAX 4u /* maximum concurrent renewals */

struct promises {
    const uint64_t *now_ns; /* points to the simulation's clock */
    uint64_t renewed;       /* number of answered renewals */
    struct renewing {
        struct lessor_renewal renewal;
        struct promises *promises;
        int64_t id;
        bool waiting;
    } renewals[PROMISES_RENEWALS_MAX];
    struct promise {
        int64_t id; /* 0 marks a free slot */
        uint64_t until_ns;
        uint64_t granted; /* index of the entry that granted the lease */
        int64_t ttl;
    } v[CLIENT_LEASES];
};

/* Make a client renew a random lease. */
void promises_renew(struct promises *p, struct rng *rng, struct lessor *l);
/* Cancel all pending renewals, because the server is going down. */
void promises_end(struct promises *p);

/* Check an entry that was applied, for the first time or again. Set `told` if the client receives
 * its response now. Returns NULL, or a description of the violation. */
const char *promises_judge(struct promises *p, const struct wal_entry *e,
                           const struct state_reply *reply, bool told);

/* Record that a lease is promised for one TTL from asked_ns, provided that it is still the lease
 * that the entry `granted` created. The cluster simulation uses this because its clients get their
 * responses later than an entry is first applied. */
void promises_hold(struct promises *p, int64_t id, uint64_t granted, uint64_t asked_ns);
/* Return the index of the entry that granted the lease, or 0 if there is no such lease. */
uint64_t promises_granted(const struct promises *p, int64_t id);

#endif
