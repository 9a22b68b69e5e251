/* node - a member on a simulated disk, clock and threads.
 *
 * A node is one run of the process, from a start to a stop or crash. Disk and storage outlive it,
 * and so are not part of it: node_crash frees the node's memory without letting it finish
 * anything. */
#ifndef MOAT_SIM_LIB_NODE_H
#define MOAT_SIM_LIB_NODE_H

#include "db/member/member.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#define NODE_CLUSTER 0x2222u
/* Of a node that is alone. */
#define NODE_ID  0x1111u
#define NODE_URL "http://127.0.0.1:2380"

/* Of a node in a cluster. */
struct node_links {
    uint64_t id;
    const char *address;
    const struct consensus_bootstrap *beginning; /* NULL: it begins alone, or joins */
    bool joins;
    unsigned level_max; /* as in member_options */
    bool raises_new_cluster;
    void *arg;
    void (*wake)(void *arg, uint64_t to);
    void (*on_snapshot)(void *arg, uint64_t leader, uint64_t index);
};

struct node {
    struct env env;
    struct clock clock;
    struct timers timers;
    struct rng rng;
    struct log log;
    struct sim_workers workers;
    uint64_t now_ns;
    uint64_t wall_ns;                  /* the wall clock, which is independent of now_ns */
    struct storage *storage;           /* the world's */
    struct member *member;             /* NULL while it is down */
    struct state *state;               /* the member's */
    const struct consensus *consensus; /* the member's */
    const struct node_links *links;
    const char *client_url;
    bool stopped; /* after a disk error: a real server would exit */
    bool left;    /* it was removed from the cluster */
    char why[ERR_TEXT_MAX];
};

/* What a node starts with. */
struct node_place {
    struct sim_disk *disk;
    struct storage *storage;
    uint64_t now_ns;
    uint64_t seed;
    bool alone;                       /* --force-new-cluster */
    bool usual_limits;                /* on waiting writes and the log's length, not tiny ones */
    struct member_observer *observer; /* NULL: nobody looks */
    const struct node_links *links;   /* NULL: it is alone */
    const char *name;                 /* what it tells the others; NULL: nothing */
    const char *client_url;
};

/* Start a node. On failure n is as if it was never started, and err says why. */
MUST_USE enum rc node_start(struct node *n, const struct node_place *place, struct err *err);
/* The end of a turn of the loop. True: there is more to do soon. */
bool node_turn(struct node *n);
/* A clean stop: everything is flushed. Then, or after a crash, only node_start may follow. */
void node_stop(struct node *n);
void node_crash(struct node *n);

/* What its wall clock shows, as v2 counts time. */
static inline int64_t node_wall_ns(const struct node *n)
{
    return (int64_t)(n->now_ns + n->wall_ns);
}

#endif
