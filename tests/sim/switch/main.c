/* moat-switch - runs the simulation of sim.h for a range of seeds.
 *
 * Each run is repeated, and must leave the same trace, unless --once is given. --stop ends at the
 * first failure. --crashes replaces the random faults: it runs the takeover once for each disk
 * operation, with a crash after that operation. MOAT_CLUSTER_SEEDS is the default of --seeds. */
#include "sim/switch/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEEDS_DEFAULT 20u

struct series {
    uint64_t first, count;
    bool verbose, once, stop, crashes;
    uint64_t runs;
    struct sim_result sum;
};

static void parse(int argc, char **argv, struct series *s)
{
    for (int i = 1; i < argc; i++) {
        uint64_t *number = strcmp(argv[i], "--seed") == 0    ? &s->first
                           : strcmp(argv[i], "--seeds") == 0 ? &s->count
                                                             : NULL;
        bool *flag = strcmp(argv[i], "--verbose") == 0   ? &s->verbose
                     : strcmp(argv[i], "--once") == 0    ? &s->once
                     : strcmp(argv[i], "--stop") == 0    ? &s->stop
                     : strcmp(argv[i], "--crashes") == 0 ? &s->crashes
                                                         : NULL;
        if (number && i + 1 < argc) {
            *number = strtoull(argv[++i], NULL, 10);
        } else if (flag) {
            *flag = true;
        } else {
            fprintf(stderr, "usage: moat-switch [--seed N] [--seeds COUNT] [--verbose] [--once] "
                            "[--stop] [--crashes]\n");
            exit(2);
        }
    }
}

static bool run(struct series *s, struct sim_options opt)
{
    struct sim_result r;
    struct sim_result again;
    opt.verbose = s->verbose;
    sim_run(&opt, &r);
    if (!s->once) {
        opt.verbose = false;
        sim_run(&opt, &again);
        if (again.trace != r.trace || again.writes != r.writes)
            err_set(&r.failure, RC_INVALID, "the run is not repeatable");
    }
    s->runs++;
    s->sum.writes += r.writes;
    s->sum.reads += r.reads;
    s->sum.elections += r.elections;
    s->sum.crashes += r.crashes;
    s->sum.takeover_crashes += r.takeover_crashes;
    s->sum.changes += r.changes;
    s->sum.supplied += r.supplied;
    for (size_t i = 0; i < ARRAY_LEN(r.actions); i++)
        s->sum.actions[i] += r.actions[i];
    if (r.failure.rc != RC_OK)
        printf("seed %" PRIu64 ": %s\n  repeat: moat-switch --seed %" PRIu64
               " --seeds 1 --verbose%s\n",
               opt.seed, r.failure.text, opt.seed, s->crashes ? " --crashes" : "");
    return r.failure.rc == RC_OK;
}

/* Move the crash later and later, until the switch finishes before it. */
static bool crash_everywhere(struct series *s, uint64_t seed, size_t voters, enum victim victim)
{
    struct sim_options opt = {.seed = seed, .voters = voters, .victim = victim};
    for (uint64_t i = 0, before = UINT64_MAX; before != s->sum.crashes; i++) {
        before = s->sum.crashes;
        opt.operations = i / 2;
        opt.power_loss = i % 2;
        if (!run(s, opt))
            return false;
    }
    return true;
}

static bool run_seed(struct series *s, uint64_t seed)
{
    size_t voters = seed % 3 == 0 ? 5 : 3;
    if (!s->crashes)
        return run(s, (struct sim_options){.seed = seed});
    return crash_everywhere(s, seed, 1, VICTIM_LEADER) &&
           crash_everywhere(s, seed, voters, VICTIM_LEADER) &&
           crash_everywhere(s, seed, voters, VICTIM_FOLLOWER) &&
           crash_everywhere(s, seed, voters, VICTIM_ALL);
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
        failed += !run_seed(&s, s.first + done);
    printf("runs %" PRIu64 ", writes acknowledged %" PRIu64 ", reads %" PRIu64
           ", elections %" PRIu64 ", crashes %" PRIu64 " (%" PRIu64 " during the takeover)"
           ", membership changes %" PRIu64 ", batches supplied after the end %" PRIu64 "\n",
           s.runs, s.sum.writes, s.sum.reads, s.sum.elections, s.sum.crashes,
           s.sum.takeover_crashes, s.sum.changes, s.sum.supplied);
    printf("suspensions %" PRIu64 ", damaged caches %" PRIu64 ", exits for damage %" PRIu64
           ", repairs %" PRIu64 ", snapshots installed %" PRIu64 "\n",
           s.sum.actions[LIFE_REREAD_ETCD], s.sum.actions[LIFE_DISCARD_CACHE],
           s.sum.actions[LIFE_GIVE_UP], s.sum.actions[LIFE_REPAIR], s.sum.actions[LIFE_INSTALL]);
    printf("%" PRIu64 " passed, %" PRIu64 " failed\n", done - failed, failed);
    return failed != 0;
}
