/* scenario - a simulated cluster with a real server's limits and timers, for tests that stage one
 * fault and observe what the clients see. All times are simulated.
 *
 * The invariants of sim/lib/cluster.h are checked throughout; a violation fails the running test.
 */
#ifndef MOAT_TESTS_UNIT_SIM_SCENARIO_H
#define MOAT_TESTS_UNIT_SIM_SCENARIO_H

#include "db/member/monitor.h"
#include "sim/lib/cluster_inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS(n)     ((n) * (uint64_t)NS_PER_MS)
#define MBIT(n)   ((n) * (uint64_t)125000) /* in bytes per second */
#define MEGABYTE  1000000u
#define PROMPT_MS 150u

/* The outcomes of the requests that began after the last scenario_forget. */
struct tally {
    uint64_t sent;
    uint64_t succeeded;
    uint64_t failed;
    uint64_t prompt;     /* succeeded within PROMPT_MS */
    uint64_t fastest_ns; /* of those that succeeded */
    uint64_t slowest_ns;
    enum etcd_error error; /* of the last failure */
};

/* A client that uses only one member. */
struct scenario_client {
    struct site *site;
    struct tally writes;
    struct tally reads;
    uint64_t due_ns;
    int64_t ttl;
    uint64_t renewal_ns; /* UINT64_MAX while a renewal is in progress, or without a lease */
};

struct scenario {
    struct cluster *c;
    struct cluster_result result;
    size_t n;
    struct site *leader; /* the first leader */
    struct site *followers[CLUSTER_MEMBERS_MAX];
    struct scenario_client clients[CLUSTER_MEMBERS_MAX]; /* by site.at */
    /* Each client sends a put and a linearizable get after this average pause; 0 means never. */
    uint64_t pause_ms;
    uint64_t first_term;
    unsigned period; /* counts scenario_forget */
};

#define EACH_SITE(it, s)                                                                           \
    for (struct site * (it) = (s)->c->sites; (it) < (s)->c->sites + (s)->n; (it)++)

/* Run `test` with several seeds, each time on a new cluster of n members. Their clients have been
 * sending five puts and five gets per second. */
void scenario_run(size_t n, void (*test)(struct scenario *s));
/* The steps of scenario_run. The members' settings can be changed before scenario_start. */
void scenario_init(struct scenario *s, size_t n, uint64_t seed);
void scenario_start(struct scenario *s);
void scenario_fini(struct scenario *s);

void scenario_pass(struct scenario *s, uint64_t ms);
void scenario_forget(struct scenario *s); /* clears the tallies */
/* Wait until the counted requests have ended. The clients send no new ones meanwhile. */
void scenario_await(struct scenario *s);
/* Count the requests that begin in the next `ms`, and wait for their outcomes. */
void scenario_measure(struct scenario *s, uint64_t ms);

void scenario_write(struct scenario *s, struct site *via, const struct member_request *r);
void scenario_put(struct scenario *s, struct site *via, size_t value_bytes); /* up to MEGABYTE */
void scenario_delete(struct scenario *s, struct site *via);
/* Grant a lease that nobody renews. At most CLIENT_LEASES leases can exist at a time. */
void scenario_grant(struct scenario *s, struct site *via, int64_t id, int64_t ttl);
/* Give each client a lease with the ID 1 + site.at, which it renews after a third of the TTL, as
 * etcd's client does. */
void scenario_grant_leases(struct scenario *s, int64_t ttl);

/* These three change both directions. */
void scenario_set_link(struct site *a, struct site *b, struct tcp_link link);
void scenario_set_links(struct scenario *s, struct site *of, struct tcp_link link);
void scenario_cut(struct site *a, struct site *b, bool cut);
/* Drop all packets of one connection, which its sender closes after five seconds. */
void scenario_cut_one_way(struct site *from, struct site *to, bool cut);
void scenario_slow_disk(struct site *site, unsigned queues, uint64_t sync_ms);

struct site *scenario_leader(struct scenario *s); /* of the newest term; there must be one */
uint64_t scenario_new_terms(struct scenario *s);  /* since scenario_start */
/* Return the percentage of prompt writes or of prompt reads, whichever is lower. */
uint64_t scenario_prompt_percent(const struct scenario *s, const struct site *site);
uint64_t scenario_worst_percent(const struct scenario *s); /* of the members that run */
uint64_t scenario_failures(const struct scenario *s);      /* counted requests without success */
size_t scenario_lost_leases(const struct scenario *s);

#endif
