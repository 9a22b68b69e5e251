/* cluster - simulates a cluster for one random seed and checks its invariants. The members face
 * random requests, crashes, network partitions and disk faults, and are added, removed or restored
 * from a backup.
 *
 * The members run the server's real code, each with its own simulated disk, clock and threads, and
 * they exchange the real wire format. These invariants must hold at all times:
 *
 * - Every entry is identical on all members and leads to the same state. No request is applied
 *   twice, and every response matches the model (checker.h).
 * - An entry is applied only after a quorum has synced it, and nothing that a member stores or
 *   promises is ahead of its own WAL (cluster_durable.c).
 * - A member never drops a committed configuration.
 * - Each term has at most one leader, and a late vote does not start a new term.
 * - All requests have one order that agrees with real time (strict serializability). Whatever a
 *   client has seen, in a write's response or in a read, precedes all later requests. Every read
 *   returns what the model has at that point.
 * - On every member, a lease lasts as long as its client was promised (promises.h), and a watch
 *   misses no event (watchers.h).
 * - No lease expires whose renewal has reached the leader in time (cluster_renewals.c). An
 *   abandoned lease expires on time, also after planned transfers (cluster_deadlines.c).
 * - The feature level is not raised while a member is too old for it, and no entry of a newer
 *   level is committed before the raise. No member gets a message that its release cannot read
 *   (cluster_level.c).
 * - All of this also holds if one member at a time restarts with the wrong data directory, and
 *   no member reports a conflict without cause (cluster_operator.c).
 * - All of this also holds if a minority's disks are damaged. All damage is repaired, and none is
 *   reported without cause (cluster_damage.c).
 * - No request is authorized against a state from before the member joined
 *   (cluster_admission.c).
 * - Only a member that was removed is told that it was removed.
 * - All of this also holds with outbound members (cluster_layout.c), whose NATs change their
 *   addresses, and while copies of them start (cluster_clones.c).
 *
 * At the end the faults stop, but the largest possible minority of voting members stays down.
 * Within CLUSTER_HEAL_S seconds, each remaining member must accept a write and serve a read. Then
 * all members run and must do the same again. Removed members must have left, and the state and the
 * Raft configuration must list the same members everywhere. Next, one link or one disk is bad, and
 * every member must still serve. Then the operator moves the leadership again and again, and may
 * replace the data of any set of members (cluster_mistakes.c). Finally, a new cluster of equal
 * members must keep its leader (equal.h). */
#ifndef MOAT_SIM_LIB_CLUSTER_H
#define MOAT_SIM_LIB_CLUSTER_H

#include "sim/lib/odds.h"

#define CLUSTER_MEMBERS_MAX 7u
#define CLUSTER_HEAL_S      30u
#define CLUSTER_TEXT_MAX    600

/* What a member restarts with after it has lost its data. */
enum loss_kind { LOSS_OF_DISK, LOSS_TO_COPY, LOSS_TO_SNAPSHOT, LOSS_WITH_WRONG_STATE, LOSS_KINDS };

enum damage_kind {
    DAMAGE_ROW,     /* a flipped bit in the database */
    DAMAGE_MISSING, /* a lost database */
    DAMAGE_WAL,     /* a flipped bit in an older WAL segment */
    DAMAGE_REPAIR,  /* a flipped bit in the database that a repair is installing */
    DAMAGE_KINDS
};
#define DAMAGE_ALL ((1u << DAMAGE_KINDS) - 1)

struct cluster_options {
    uint64_t seed;
    uint64_t seconds;  /* simulated time until the faults stop */
    uint64_t lies;     /* syncs per million that report success but do nothing */
    unsigned damage;   /* bit set of enum damage_kind */
    bool mixed_levels; /* force members to run different releases; otherwise the seed decides */
    bool limits;       /* give the clients users, limits and tenants, unless the releases differ */
    bool verbose;      /* log events to standard error */
    const struct odds *odds; /* NULL means odds_defaults */
};

struct cluster_result {
    bool failed;
    char text[CLUSTER_TEXT_MAX]; /* the violated invariant */
    uint64_t trace;              /* hash of all events in the run */
    uint64_t members;
    uint64_t acknowledged;
    uint64_t reads;
    uint64_t elections; /* terms that had a leader */
    uint64_t crashes;
    uint64_t shutdowns; /* after a signal */
    uint64_t cuts;
    uint64_t pauses;
    uint64_t disk_errors;
    uint64_t full_disks;
    uint64_t slow_disks;
    uint64_t bad_links;
    uint64_t applied_ahead;      /* entries that a member applied before it had synced them */
    uint64_t power_losses_ahead; /* power failures of members that had such entries */
    uint64_t snapshots;          /* snapshots installed */
    uint64_t broken_installs;    /* snapshot installations interrupted by a crash */
    uint64_t restores;
    uint64_t stranded;             /* voting members kept down while the others had to serve */
    uint64_t changes;              /* membership changes */
    uint64_t left;                 /* members that were notified of their removal */
    uint64_t forced;               /* starts with --force-new-cluster */
    uint64_t renewals;             /* lease renewals */
    uint64_t direct_renewals;      /* renewals that had to leave their member at once */
    uint64_t timely_renewals;      /* renewals that reached the leader before the deadline */
    uint64_t older_renewals;       /* renewals that needed a read, because of an earlier release */
    uint64_t handed_over;          /* leases that had to keep their deadline after a transfer */
    uint64_t graces;               /* those of them that could get the one-time grace */
    uint64_t overdue_leases;       /* deadlines that have passed on a leader */
    uint64_t equal_idle;           /* 1 if equal members without load have kept their leader */
    uint64_t equal_loaded;         /* the same with load */
    uint64_t to_protocol_3;        /* messages to members with peer protocol 3 */
    uint64_t sent_back;            /* messages in the reverse direction of a connection */
    uint64_t v2_expired;           /* expired v2 nodes */
    uint64_t watched;              /* batches of watch events received */
    uint64_t upgrades, downgrades; /* changes of a member's release */
    uint64_t raises;               /* raises of the feature level */
    uint64_t not_capable;          /* proposals rejected because the feature level was too low */
    uint64_t limited;              /* writes that a limit refused when they were applied */
    uint64_t newer_entries;        /* entries that required the raised feature level */
    uint64_t shut_out;             /* members rejected as too old for the raised feature level */
    uint64_t losses[LOSS_KINDS];
    uint64_t damages[DAMAGE_KINDS];
    uint64_t damaged_leaders;
    uint64_t repairs;        /* databases taken from a peer */
    uint64_t rebuilds;       /* databases rebuilt from the WAL */
    uint64_t refused_starts; /* starts refused because the member detected that it had lost data */
    uint64_t conflicts;      /* pairs of members that reported different histories */
    /* times that a started member served only local reads, without a leader */
    uint64_t local_servers;
    uint64_t outbound_runs;
    uint64_t new_addresses;       /* of a NAT */
    uint64_t copies;              /* of outbound members */
    uint64_t refused_copies;      /* starts of copies that ended with a challenge */
    uint64_t undetectable_copies; /* the case that SECURITY.md states */
    uint64_t messages;
    uint64_t bytes; /* total size of the messages */
    uint64_t sim_ns;
};

void cluster_run(const struct cluster_options *opt, struct cluster_result *out);

#endif
