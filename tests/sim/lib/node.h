/* node - a member that runs on a simulated disk, clock and threads.
 *
 * A node is one run of the server process, from a start to a stop or crash. The disk and the
 * storage outlive the node and are not part of it. node_crash frees the node's memory without
 * letting it finish any work. */
#ifndef MOAT_SIM_LIB_NODE_H
#define MOAT_SIM_LIB_NODE_H

#include "db/member/member.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#define NODE_CLUSTER 0x2222u
/* The member ID and peer URL of a standalone node. */
#define NODE_ID  0x1111u
#define NODE_URL "http://127.0.0.1:2380"

/* The identity and the network callbacks of a node in a cluster. */
struct node_links {
    uint64_t id;
    uint64_t cluster; /* 0 means NODE_CLUSTER */
    const char *address;
    /* the founding members; NULL if the node starts alone or joins */
    const struct consensus_bootstrap *beginning;
    bool joins;
    unsigned level_max; /* as in member_options */
    bool raises_new_cluster;
    int32_t leader_priority;
    void *arg;
    void (*wake)(void *arg, uint64_t to);
    bool (*send_back)(void *arg, uint64_t to, struct slice message); /* may be NULL */
    void (*reconnect)(void *arg, uint64_t to); /* only for an outbound member */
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
    struct storage *storage;           /* owned by the simulation, not by the node */
    struct member *member;             /* NULL while the node is down */
    struct state *state;               /* owned by the member */
    const struct consensus *consensus; /* owned by the member */
    const struct node_links *links;
    const char *client_url;
    bool stopped; /* stopped by a disk error, after which a real server would exit */
    bool damaged; /* the database was found damaged, as `why` says */
    bool left;    /* the member was removed from the cluster */
    char why[ERR_TEXT_MAX];
};

/* The options for node_start. */
struct node_place {
    struct sim_disk *disk;
    struct storage *storage;
    uint64_t now_ns;
    uint64_t seed;
    bool alone;   /* --force-new-cluster */
    bool repairs; /* as in member_options */
    bool scrubs;
    bool long_log;   /* trim so little that the WAL can usually rebuild the database */
    bool byte_limit; /* trim the log by its size, not by the number of entries */
    /* use the normal limits on pending writes and log length instead of tiny ones */
    bool usual_limits;
    bool usual_segments; /* the WAL's segments, batches and entries have a real server's sizes */
    bool usual_leases;   /* record the remaining time of leases as seldom as a real server */
    bool checkpoints;    /* write checkpoints of the index, often and in tiny steps */
    struct member_observer *observer; /* may be NULL */
    struct changes_observer *changes; /* may be NULL */
    struct member_delegate *delegate; /* may be NULL */
    const struct node_links *links;   /* NULL for a standalone node */
    const char *name;                 /* the name that the member publishes; NULL for none */
    const char *client_url;
};

/* The two steps of node_start, for a caller that needs n->env first. After a failure, call
 * node_crash. */
void node_init(struct node *n, const struct node_place *place);
MUST_USE enum rc node_open(struct node *n, const struct node_place *place, struct err *err);
/* Start a node. On failure, n is left as if it had never been started, and err has the reason. */
MUST_USE enum rc node_start(struct node *n, const struct node_place *place, struct err *err);
/* Finish one turn of the event loop. Returns true if more work is pending. */
bool node_turn(struct node *n);
/* Stop the node cleanly, flushing everything. After a stop or a crash, only node_start may be
 * called. */
void node_stop(struct node *n);
void node_crash(struct node *n);

/* Return the node's wall clock time, which the v2 store uses for TTLs. */
static inline int64_t node_wall_ns(const struct node *n)
{
    return (int64_t)(n->now_ns + n->wall_ns);
}

#endif
