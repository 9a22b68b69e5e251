/* cluster - one seed: several members under random requests, crashes, cuts and disk trouble, while
 * members come and go or are restored from a backup, and what must hold.
 *
 * The members are the server's own, each with a disk, clock and threads of its own, and they talk
 * in the bytes that go over the network. At all times:
 *
 *   - every entry is the same one on all members, and leads to the same state; no request is
 *     applied twice, and every answer is the model's (judge.h);
 *   - what a member applies is on its disk, and it gives up no committed configuration;
 *   - a term has one leader, and a vote that comes late begins no new term;
 *   - there is one order of all requests, whichever member took them, and it agrees with time
 *     (strict serializability): what a client was told of, by a write's answer or in a read, comes
 *     before all that is asked for later; and what a read shows is what the model has there;
 *   - a lease lasts as long as its client was promised (promises.h), and a watch misses nothing
 *     (watchers.h), on every member;
 *   - the cluster level is not raised while a member is too old for it, and no entry of a newer
 *     level is committed before the raise (cluster_level.c);
 *   - all of this holds while one member at a time returns with the wrong data directory, and no
 *     member reports a conflict without a cause (cluster_operator.c);
 *   - no request is authorized by a state older than the member's own admission
 *     (cluster_admission.c);
 *   - nobody is told that it was removed who was not.
 *
 * In the end the trouble stops, but as many voters stay down as the cluster can do without: within
 * CLUSTER_HEAL_S each of the other members must take a write and answer a read. Then all run, and
 * have as long again for the same; removed members must have left, and state and configuration must
 * name the same members everywhere. After that, the operator may replace the data of any set of
 * members (cluster_mistakes.c). */
#ifndef MOAT_SIM_LIB_CLUSTER_H
#define MOAT_SIM_LIB_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CLUSTER_MEMBERS_MAX 7u
#define CLUSTER_HEAL_S      30u
#define CLUSTER_TEXT_MAX    600

/* With what a member returns that has lost its data. */
enum loss_kind { LOSS_OF_DISK, LOSS_TO_COPY, LOSS_TO_SNAPSHOT, LOSS_WITH_WRONG_STATE, LOSS_KINDS };

struct cluster_options {
    uint64_t seed;
    uint64_t seconds;  /* simulated, until everything is healed */
    uint64_t lies;     /* of a million syncs, so many report success and do nothing */
    bool mixed_levels; /* members run different releases; otherwise the seed decides that */
    bool verbose;      /* say on standard error what happens */
};

struct cluster_result {
    bool failed;
    char text[CLUSTER_TEXT_MAX]; /* what did not hold */
    uint64_t trace;              /* a digest of everything that happened */
    uint64_t members;
    uint64_t acknowledged;
    uint64_t reads;
    uint64_t elections; /* terms that had a leader */
    uint64_t crashes;
    uint64_t cuts;
    uint64_t pauses;
    uint64_t disk_errors;
    uint64_t full_disks;
    uint64_t snapshots;       /* installed */
    uint64_t broken_installs; /* by a crash */
    uint64_t restores;
    uint64_t stranded;             /* voters that stayed down while the others had to serve */
    uint64_t changes;              /* of members */
    uint64_t left;                 /* members that were told that they are removed */
    uint64_t forced;               /* starts with --force-new-cluster */
    uint64_t renewals;             /* of leases */
    uint64_t v2_expired;           /* nodes */
    uint64_t watched;              /* batches of events */
    uint64_t upgrades, downgrades; /* of members */
    uint64_t raises;               /* of the cluster level */
    uint64_t not_capable;          /* proposals that the level did not allow */
    uint64_t newer_entries;        /* entries that needed the raise */
    uint64_t shut_out;             /* old members that met a raised cluster */
    uint64_t losses[LOSS_KINDS];
    uint64_t refused_starts; /* of members that know that they have lost data */
    uint64_t conflicts;      /* pairs of members that reported different histories */
    uint64_t local_servers;  /* runs of members that served local reads without a leader */
    uint64_t messages;
    uint64_t bytes; /* of the messages */
    uint64_t sim_ns;
};

void cluster_run(const struct cluster_options *opt, struct cluster_result *out);

#endif
