/* moat-reconcile - runs the simulation of sim.h for a range of seeds.
 *
 * Each run is repeated, and must leave the same trace, unless --once is given. --stop ends at the
 * first failure. MOAT_CLUSTER_SEEDS is the default of --seeds. */
#include "sim/reconcile/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEEDS_DEFAULT  20u
#define SEEDS_COVERING 3000u /* in this many seeds, everything that is counted must occur */

static const char *const event_names[EVENTS] = {
    [EVENT_WRITE] = "acknowledged writes",
    [EVENT_CRASH] = "stops of members",
    [EVENT_PARTITION] = "partitions",
    [EVENT_SNAPSHOT] = "installed snapshots",
    [EVENT_NEW_LIST] = "changes of the list",
    [EVENT_OUTDATED_FILE] = "outdated files",
    [EVENT_INVALID_FILE] = "empty or malformed files",
    [EVENT_ABSENT_SERVER] = "listed servers that did not start",
    [EVENT_LATE_REPORT] = "delayed reports",
    [EVENT_LOST_REPORT] = "lost reports",
    [EVENT_MISDIRECTED_REPORT] = "misdirected reports",
    [EVENT_ONE_DISK] = "losses of one disk",
    [EVENT_MOST_DISKS] = "losses of most disks",
    [EVENT_ALL_DISKS] = "losses of all disks",
    [EVENT_OLDER_COPY] = "older copies of a disk",
    [EVENT_FOREIGN_DISK] = "disks of another cluster",
    [EVENT_REPAIR] = "repairs from a peer",
    [EVENT_REBUILD] = "repairs from the WAL",
    [EVENT_LEFT_IN_REPAIR] = "members that left during a repair",
    [EVENT_SILENT_LEARNER] = "removals of a silent learner",
    [EVENT_PERMISSION] = "requests of `moat bootstrap`",
    [EVENT_DEADLINE] = "empty clusters after the deadline",
    [EVENT_DISJOINT_LIST] = "final lists to which a current member had to be added",
    [EVENT_CONVERGED] = "runs that converged",
    [EVENT_NO_QUORUM] = "runs that ended waiting, without a quorum's data",
    [EVENT_UNDECIDABLE] = "runs that ended early, because a server could not know of the data",
};

struct series {
    uint64_t first, count;
    bool verbose, once, stop;
    struct sim_result sum;
};

static void parse(int argc, char **argv, struct series *s)
{
    for (int i = 1; i < argc; i++) {
        uint64_t *number = strcmp(argv[i], "--seed") == 0    ? &s->first
                           : strcmp(argv[i], "--seeds") == 0 ? &s->count
                                                             : NULL;
        bool *flag = strcmp(argv[i], "--verbose") == 0 ? &s->verbose
                     : strcmp(argv[i], "--once") == 0  ? &s->once
                     : strcmp(argv[i], "--stop") == 0  ? &s->stop
                                                       : NULL;
        if (number && i + 1 < argc) {
            *number = strtoull(argv[++i], NULL, 10);
        } else if (flag) {
            *flag = true;
        } else {
            fprintf(stderr, "usage: moat-reconcile [--seed N] [--seeds COUNT] [--verbose] [--once] "
                            "[--stop]\n");
            exit(2);
        }
    }
}

static bool run(struct series *s, uint64_t seed)
{
    struct sim_result r;
    struct sim_result again;
    sim_run(seed, s->verbose, &r);
    if (!s->once) {
        sim_run(seed, false, &again);
        if (again.trace != r.trace)
            err_set(&r.failure, RC_INVALID, "the run is not repeatable");
    }
    for (size_t i = 0; i < EVENTS; i++)
        s->sum.events[i] += r.events[i];
    for (size_t i = 0; i < ACTIONS; i++) {
        s->sum.actions[i] += r.actions[i];
        s->sum.crashes_after[i] += r.crashes_after[i];
    }
    if (r.failure.rc != RC_OK)
        printf("seed %" PRIu64 ": %s\n  repeat: moat-reconcile --seed %" PRIu64
               " --seeds 1 --verbose\n",
               seed, r.failure.text, seed);
    return r.failure.rc == RC_OK;
}

/* Returns false if a count is zero. */
static bool print_counts(const struct sim_result *sum)
{
    bool covered = true;
    for (size_t i = RECONCILE_ADD; i < ACTIONS; i++) {
        printf("%9" PRIu64 " steps \"%s\", %" PRIu64 " followed by a crash\n", sum->actions[i],
               action_names[i], sum->crashes_after[i]);
        covered = covered && sum->crashes_after[i] > 0;
    }
    for (size_t i = 0; i < EVENTS; i++) {
        printf("%9" PRIu64 " %s\n", sum->events[i], event_names[i]);
        covered = covered && sum->events[i] > 0;
    }
    return covered;
}

int main(int argc, char **argv)
{
    const char *seeds = getenv("MOAT_CLUSTER_SEEDS");
    struct series s = {.first = 1, .count = seeds ? strtoull(seeds, NULL, 10) : SEEDS_DEFAULT};
    uint64_t done = 0;
    uint64_t failed = 0;
    setvbuf(stdout, NULL, _IOLBF, 0);
    parse(argc, argv, &s);
    for (; done < s.count && !(s.stop && failed); done++)
        failed += !run(&s, s.first + done);
    bool incomplete = !print_counts(&s.sum) && done >= SEEDS_COVERING;
    if (incomplete)
        puts("FAILED: an action or a fault has never occurred");
    printf("%" PRIu64 " passed, %" PRIu64 " failed\n", done - failed, failed);
    return failed != 0 || incomplete;
}
