/* promises - checks that clients keep their leases as long as they were promised.
 *
 * When a grant or a renewal is answered, the client has the lease for a whole TTL from then on,
 * whatever happens to the server. Only its own revocation may end it earlier. */
#ifndef MOAT_SIM_LIB_PROMISES_H
#define MOAT_SIM_LIB_PROMISES_H

#include "db/state/lessor.h"
#include "db/state/state.h"
#include "db/wal/wal.h"
#include "sim/lib/client.h"

#define PROMISES_RENEWALS_MAX 4u /* in progress at once */

struct promises {
    const uint64_t *now_ns; /* the world's */
    uint64_t renewed;       /* number of answered renewals */
    struct renewing {
        struct lessor_renewal renewal;
        struct promises *promises;
        int64_t id;
        bool waiting;
    } renewals[PROMISES_RENEWALS_MAX];
    struct promise {
        int64_t id; /* 0: free */
        uint64_t until_ns;
        uint64_t granted; /* by this entry */
        int64_t ttl;
    } v[CLIENT_LEASES];
};

/* Let a client renew some lease. */
void promises_renew(struct promises *p, struct rng *rng, struct lessor *l);
/* The server goes down: unanswered renewals are lost. */
void promises_end(struct promises *p);

/* An entry was applied, for the first time or again. told: its client is answered now. Returns
 * NULL, or what is wrong. */
const char *promises_judge(struct promises *p, const struct wal_entry *e,
                           const struct state_reply *reply, bool told);

/* For clients of several members, who are told later than an entry is first applied: the client has
 * the lease for its time to live from when it asked, if it is still the one that this entry has
 * granted. */
void promises_hold(struct promises *p, int64_t id, uint64_t granted, uint64_t asked_ns);
uint64_t promises_granted(const struct promises *p, int64_t id); /* by which entry; 0: by none */

#endif
