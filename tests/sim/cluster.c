/* moat-cluster - run seeds of the simulated cluster, each twice, and say which fail.
 *
 *     moat-cluster [--seed N] [--seeds COUNT] [--seconds N] [--verbose] [--once] [--stop]
 *                  [--resume FILE] [--damage KINDS] [--set NAME=VALUE]...
 *     moat-cluster --calm | --list
 *
 * Without --seeds, the environment's MOAT_CLUSTER_SEEDS says how many, else it is 40.
 * --once: do not run a seed a second time to see that it is repeatable. --stop: at the first
 * failure. --resume: the file says with which seed to begin, and is kept up to date.
 * --damage: none, or a comma-separated list of row, missing, wal and repair; the default is all.
 * --set: change one of the odds and durations that --list prints (sim/lib/odds.def).
 * --calm: no trouble; print what more members and more distance cost (sim/lib/calm.h).
 */
#include "sim/lib/cluster.h"

#include "core/base/buf.h"
#include "sim/lib/calm.h"

#include <inttypes.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define SEEDS_DEFAULT 40u

struct options {
    uint64_t first;
    uint64_t count;
    struct cluster_options cluster;
    struct odds odds;
    struct buf settings; /* the --set arguments, for the command that repeats a seed */
    const char *resume;
    const char *damage;
    bool once;
    bool stop;
    bool calm;
    bool list;
};

/* ---- Where an earlier run has stopped ---- */

static void read_first(struct options *o)
{
    char line[32];
    FILE *f = fopen(o->resume, "re");
    if (f && fgets(line, sizeof(line), f))
        o->first = strtoull(line, NULL, 10);
    if (f)
        fclose(f);
}

static void write_next(const struct options *o, uint64_t seed)
{
    FILE *f = fopen(o->resume, "we");
    if (!f || fprintf(f, "%" PRIu64 "\n", seed) < 0 || fclose(f) != 0) {
        perror(o->resume);
        exit(2);
    }
}

/* ---- The command line ---- */

static unsigned parse_damage(const char *list)
{
    static const char *const names[] = {"row", "missing", "wal", "repair", [DAMAGE_KINDS] = "none"};
    unsigned kinds = 0;
    while (*list) {
        size_t n = strcspn(list, ",");
        unsigned i = 0;
        while (i <= DAMAGE_KINDS && (strlen(names[i]) != n || strncmp(list, names[i], n) != 0))
            i++;
        if (i > DAMAGE_KINDS) {
            fprintf(stderr, "--damage accepts none, or a list of row, missing, wal and repair\n");
            exit(2);
        }
        kinds |= 1u << i;
        list += n + (list[n] == ',');
    }
    return kinds & DAMAGE_ALL;
}

static void parse_setting(const char *setting, struct options *o)
{
    struct err err = {0};
    if (odds_set(&o->odds, setting, &err) != RC_OK) {
        fprintf(stderr, "--set: %s\n", err.text);
        exit(2);
    }
    buf_printf(&o->settings, " --set %s", setting);
}

static void parse(int argc, char **argv, struct options *o)
{
    for (int i = 1; i < argc; i++) {
        uint64_t *number = strcmp(argv[i], "--seed") == 0      ? &o->first
                           : strcmp(argv[i], "--seeds") == 0   ? &o->count
                           : strcmp(argv[i], "--seconds") == 0 ? &o->cluster.seconds
                                                               : NULL;
        bool *flag = strcmp(argv[i], "--verbose") == 0 ? &o->cluster.verbose
                     : strcmp(argv[i], "--once") == 0  ? &o->once
                     : strcmp(argv[i], "--stop") == 0  ? &o->stop
                     : strcmp(argv[i], "--calm") == 0  ? &o->calm
                     : strcmp(argv[i], "--list") == 0  ? &o->list
                                                       : NULL;
        if (number && i + 1 < argc) {
            *number = strtoull(argv[++i], NULL, 10);
        } else if (flag) {
            *flag = true;
        } else if (strcmp(argv[i], "--resume") == 0 && i + 1 < argc) {
            o->resume = argv[++i];
        } else if (strcmp(argv[i], "--damage") == 0 && i + 1 < argc) {
            o->damage = argv[++i];
        } else if (strcmp(argv[i], "--set") == 0 && i + 1 < argc) {
            parse_setting(argv[++i], o);
        } else {
            fprintf(stderr, "usage: moat-cluster [--seed N] [--seeds COUNT] [--seconds N] "
                            "[--verbose] [--once] [--stop] [--resume FILE] [--damage KINDS] "
                            "[--set NAME=VALUE]... | --calm | --list\n");
            exit(2);
        }
    }
}

/* ---- Without trouble ---- */

static double cpu_seconds(void)
{
    return (double)clock() / CLOCKS_PER_SEC;
}

static bool print_cost(size_t members, uint64_t round_trip_us)
{
    struct calm_result r;
    double begun = cpu_seconds();
    calm_run(&(struct calm_options){members, round_trip_us * 1000}, &r);
    if (r.run.failed) {
        printf("%zu members: %s\n", members, r.run.text);
        return false;
    }
    printf("| %zu | %g ms |", members, (double)round_trip_us / 1e3);
    for (size_t i = 0; i < CALM_KINDS; i++)
        printf(" %.1f / %.1f |", (double)r.took[i].p50_ns / 1e6, (double)r.took[i].p99_ns / 1e6);
    printf(" %.1f | %.0f | ×%.0f |\n", r.messages, r.bytes,
           (double)r.run.sim_ns / 1e9 / (cpu_seconds() - begun));
    return true;
}

static bool print_costs(void)
{
    puts("Latencies in simulated ms, p50 / p99.\n\n"
         "| members | round trip | put, leader | put, follower | get, leader | get, follower "
         "| messages/put | bytes/put | real time |\n|---|---|---|---|---|---|---|---|---|");
    return print_cost(3, 200) && print_cost(5, 200) && print_cost(3, 100000) &&
           print_cost(5, 100000);
}

/* ---- The run ---- */

static void add(struct cluster_result *sum, const struct cluster_result *r)
{
    sum->acknowledged += r->acknowledged;
    sum->reads += r->reads;
    sum->elections += r->elections;
    sum->crashes += r->crashes;
    sum->shutdowns += r->shutdowns;
    sum->cuts += r->cuts;
    sum->pauses += r->pauses;
    sum->snapshots += r->snapshots;
    sum->broken_installs += r->broken_installs;
    sum->restores += r->restores;
    sum->stranded += r->stranded;
    sum->changes += r->changes;
    sum->left += r->left;
    sum->forced += r->forced;
    sum->renewals += r->renewals;
    sum->direct_renewals += r->direct_renewals;
    sum->timely_renewals += r->timely_renewals;
    sum->older_renewals += r->older_renewals;
    sum->handed_over += r->handed_over;
    sum->graces += r->graces;
    sum->overdue_leases += r->overdue_leases;
    sum->equal_idle += r->equal_idle;
    sum->equal_loaded += r->equal_loaded;
    sum->to_protocol_3 += r->to_protocol_3;
    sum->watched += r->watched;
    sum->disk_errors += r->disk_errors;
    sum->full_disks += r->full_disks;
    sum->slow_disks += r->slow_disks;
    sum->bad_links += r->bad_links;
    sum->applied_ahead += r->applied_ahead;
    sum->power_losses_ahead += r->power_losses_ahead;
    for (size_t i = 0; i < LOSS_KINDS; i++)
        sum->losses[i] += r->losses[i];
    for (size_t i = 0; i < DAMAGE_KINDS; i++)
        sum->damages[i] += r->damages[i];
    sum->damaged_leaders += r->damaged_leaders;
    sum->repairs += r->repairs;
    sum->rebuilds += r->rebuilds;
    sum->refused_starts += r->refused_starts;
    sum->conflicts += r->conflicts;
    sum->outbound_runs += r->outbound_runs;
    sum->new_addresses += r->new_addresses;
    sum->copies += r->copies;
    sum->refused_copies += r->refused_copies;
    sum->undetectable_copies += r->undetectable_copies;
    sum->messages += r->messages;
    sum->sim_ns += r->sim_ns;
}

static bool run(const struct options *o, uint64_t seed, struct cluster_result *sum)
{
    struct cluster_options opt = o->cluster;
    struct cluster_result first;
    struct cluster_result again;
    opt.seed = seed;
    opt.odds = &o->odds;
    opt.limits = seed % 4 == 0;
    cluster_run(&opt, &first);
    add(sum, &first);
    bool ok = !first.failed;
    if (!ok)
        printf("seed %" PRIu64 ": %s\n", seed, first.text);
    if (ok && !o->once) {
        opt.verbose = false;
        cluster_run(&opt, &again);
        ok = again.trace == first.trace;
        if (!ok)
            printf("seed %" PRIu64 ": not repeatable: trace %016" PRIx64 ", then %016" PRIx64 "\n",
                   seed, first.trace, again.trace);
    }
    if (!ok)
        printf("  repeat: moat-cluster --seed %" PRIu64 " --seeds 1 --seconds %" PRIu64
               " --damage %s%.*s --verbose\n",
               seed, opt.seconds, o->damage, (int)o->settings.n,
               o->settings.n > 0 ? (const char *)o->settings.p : "");
    return ok;
}

static void print_lease_checks(const struct cluster_result *sum)
{
    printf("renewals sent at once %" PRIu64 ", in time at the leader %" PRIu64
           ", for an earlier release %" PRIu64 ", deadlines handed over %" PRIu64
           ", with the grace %" PRIu64 ", deadlines passed %" PRIu64 "\n",
           sum->direct_renewals, sum->timely_renewals, sum->older_renewals, sum->handed_over,
           sum->graces, sum->overdue_leases);
    printf("equal members without load %" PRIu64 ", with load %" PRIu64
           ", messages to peer protocol 3 %" PRIu64 "\n",
           sum->equal_idle, sum->equal_loaded, sum->to_protocol_3);
}

int main(int argc, char **argv)
{
    const char *seeds = getenv("MOAT_CLUSTER_SEEDS");
    struct options o = {.first = 1,
                        .odds = odds_defaults,
                        .damage = "row,missing,wal,repair",
                        .count = seeds ? strtoull(seeds, NULL, 10) : SEEDS_DEFAULT,
                        .cluster = {.seconds = 30}};
    struct cluster_result sum = {0};
    uint64_t failed = 0;
    setvbuf(stdout, NULL, _IOLBF, 0); /* what fails is seen at once */
    /* Otherwise each seed pays page faults for the memory that the last one has returned. */
    (void)mallopt(M_TRIM_THRESHOLD, 512 << 20);
    (void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
    parse(argc, argv, &o);
    o.cluster.damage = parse_damage(o.damage);
    if (o.list) {
        odds_print(&o.odds, stdout);
        return 0;
    }
    if (o.calm)
        return !print_costs();
    if (o.resume)
        read_first(&o);
    uint64_t s = o.first;
    for (; s < o.first + o.count && !(o.stop && failed); s++) {
        failed += !run(&o, s, &sum);
        if (o.resume)
            write_next(&o, s + 1);
    }
    printf("writes acknowledged %" PRIu64 ", reads %" PRIu64 ", elections %" PRIu64
           ", crashes %" PRIu64 ", cuts %" PRIu64 ", pauses %" PRIu64 ", disk errors %" PRIu64
           ", full disks %" PRIu64 ", snapshots installed %" PRIu64 ", changes of members %" PRIu64
           ", told to leave %" PRIu64 ", forced starts %" PRIu64 ", renewals %" PRIu64
           ", events %" PRIu64 ", messages %" PRIu64 ", simulated %.0f s\n",
           sum.acknowledged, sum.reads, sum.elections, sum.crashes, sum.cuts, sum.pauses,
           sum.disk_errors, sum.full_disks, sum.snapshots, sum.changes, sum.left, sum.forced,
           sum.renewals, sum.watched, sum.messages, (double)sum.sim_ns / 1e9);
    printf("installs broken off %" PRIu64 ", restores %" PRIu64 ", voters left down %" PRIu64
           ", shutdowns %" PRIu64 "\n",
           sum.broken_installs, sum.restores, sum.stranded, sum.shutdowns);
    printf("bad links %" PRIu64 ", slow disks %" PRIu64
           ", entries applied ahead of the WAL %" PRIu64 ", power failures meanwhile %" PRIu64 "\n",
           sum.bad_links, sum.slow_disks, sum.applied_ahead, sum.power_losses_ahead);
    printf("empty disks %" PRIu64 ", older copies %" PRIu64 ", restored members %" PRIu64
           ", wrong cluster states %" PRIu64 ", starts refused %" PRIu64
           ", conflicts reported %" PRIu64 "\n",
           sum.losses[LOSS_OF_DISK], sum.losses[LOSS_TO_COPY], sum.losses[LOSS_TO_SNAPSHOT],
           sum.losses[LOSS_WITH_WRONG_STATE], sum.refused_starts, sum.conflicts);
    printf("damaged rows %" PRIu64 ", lost databases %" PRIu64 ", damaged WALs %" PRIu64
           ", damaged repairs %" PRIu64 ", damaged leaders %" PRIu64
           ", repairs from a peer %" PRIu64 ", from the WAL %" PRIu64 "\n",
           sum.damages[DAMAGE_ROW], sum.damages[DAMAGE_MISSING], sum.damages[DAMAGE_WAL],
           sum.damages[DAMAGE_REPAIR], sum.damaged_leaders, sum.repairs, sum.rebuilds);
    print_lease_checks(&sum);
    printf("runs with outbound members %" PRIu64 ", new NAT addresses %" PRIu64 ", copies %" PRIu64
           ", refusals of copies %" PRIu64 ", undetectable copies %" PRIu64 "\n",
           sum.outbound_runs, sum.new_addresses, sum.copies, sum.refused_copies,
           sum.undetectable_copies);
    printf("%.1f s of CPU, %.0f times real time\n", cpu_seconds(),
           (o.once ? 1 : 2) * (double)sum.sim_ns / 1e9 / cpu_seconds());
    printf("%" PRIu64 " passed, %" PRIu64 " failed\n", s - o.first - failed, failed);
    buf_fini(&o.settings);
    return failed != 0;
}
