/* world - simulates a single node for one random seed, with random requests, crashes and disk
 * faults, and checks these invariants:
 *
 * - Every acknowledged write survives every crash, and reads the same afterwards.
 * - Replaying the log applies the same entries and leads to the same state. No request is
 *   applied twice.
 * - Every response matches the model, and every linearizable read sees all writes acknowledged
 *   before it began.
 * - No lease expires earlier than its client was promised, regardless of clocks and crashes.
 *   Every lease eventually expires, and its keys are deleted.
 * - The v2 store matches its model, and its nodes expire on time.
 * - Every watch meets the guarantees in watchers.h.
 * - Every read and write is allowed by the permissions in force (rights.h). A revoked token is
 *   never accepted, and the auth revision never decreases.
 * - A write is refused exactly if it would take its user beyond a limit, and only a lease's owner
 *   or root changes the lease (limits_model.h).
 * - A write is acknowledged only if it is durable on the simulated disk, and never while quorum
 *   is lost (majority.h).
 *
 * The seed determines everything: the same seed gives the same trace hash. */
#ifndef MOAT_SIM_LIB_WORLD_H
#define MOAT_SIM_LIB_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WORLD_TEXT_MAX 600

struct world_options {
    uint64_t seed;
    uint64_t ops;     /* minimum number of writes to propose */
    uint64_t crashes; /* minimum number of crashes */
    bool verbose;     /* log events to standard error */
};

struct world_result {
    bool failed;
    char text[WORLD_TEXT_MAX]; /* the violated invariant */
    uint64_t trace;            /* hash of all events in the run */
    uint64_t writes;
    uint64_t acknowledged;
    uint64_t refused; /* writes denied for lack of permission when they were applied */
    uint64_t limited; /* writes that a limit refused when they were applied */
    uint64_t reads;
    uint64_t power_losses;
    uint64_t kills;
    uint64_t clean_stops;
    uint64_t disk_errors;
    uint64_t full_disks;
    uint64_t undone_commits;
    uint64_t checkpoint_starts; /* starts from a checkpoint of the index */
    uint64_t replayed;          /* entries applied again after a start */
    uint64_t compactions;
    uint64_t renewals;   /* acknowledged lease renewals */
    uint64_t v2_expired; /* expired v2 nodes */
    uint64_t pauses;
    uint64_t majorities; /* times that quorum was lost */
    uint64_t slices;     /* event loop turns that ended in the middle of applying an entry */
    uint64_t watched;    /* batches of events that watches received */
    uint64_t watch_lost; /* watches that a compaction ended */
    uint64_t sim_ns;
};

void world_run(const struct world_options *opt, struct world_result *out);

#endif
