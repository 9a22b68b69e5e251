/* world_inner - private declarations shared by the files of the single-node simulation.
 *
 * world.c starts and stops the node and advances simulated time. world_clients.c generates the
 * client requests. */
#ifndef MOAT_SIM_LIB_WORLD_INNER_H
#define MOAT_SIM_LIB_WORLD_INNER_H

#include "sim/lib/checker.h"
#include "sim/lib/lazy.h"
#include "sim/lib/majority.h"
#include "sim/lib/node.h"
#include "sim/lib/promises.h"
#include "sim/lib/schedule.h"
#include "sim/lib/watchers.h"
#include "sim/lib/world.h"

#define FLIGHT_MAX 64u /* maximum number of requests in flight */
#define LAZY_MAX   4u  /* maximum number of ranges being read in pieces */
/* A client's write in flight. If the node dies, the write is forgotten, although it may still take
 * effect. */
struct flight {
    struct member_proposal proposal;
    struct world *w;
    bool busy;
    bool late; /* the client has received a timeout error */
    bool held; /* the response waits until the first v2 data is in storage */
    uint64_t begun_ns;
    uint64_t after;   /* last acknowledged entry when the write began */
    uint64_t entry;   /* index of the write's entry; 0 if it has none yet */
    int64_t revision; /* revision after that entry */
    /* revision whose compaction must be swept before the write is acknowledged; 0 if none */
    int64_t sweep;
};

struct reading {
    struct member_read read;
    struct world *w;
    bool waiting;
    int64_t acknowledged; /* the greatest revision acknowledged before the read began */
    uint64_t begun_ns;
};

struct world {
    struct world_options opt;
    struct world_result *out;
    struct rng rng;
    struct rng disk_rng;
    struct sim_disk *disk;
    struct storage *storage;
    struct node node;
    struct member_observer observer;
    struct checker checker;
    struct watchers watchers;
    uint64_t now_ns;
    uint64_t next_client_ns;
    uint64_t full_until_ns;
    uint64_t next_id;
    uint64_t last_term; /* last term in which the node was the leader */
    struct flight flights[FLIGHT_MAX];
    struct schedule schedule;
    struct lazy lazies[LAZY_MAX];
    struct reading reading;
    struct promises promises;
    struct majority majority;
    bool grows;   /* this run adds other voting members */
    bool quiet;   /* clients send no requests */
    bool clean;   /* the node's last run ended with a clean stop */
    bool guarded; /* this run may enable authentication */
    bool limited; /* this guarded run also sets limits and tenants */
    struct arena arena;
    struct buf scratch;
};

/* End the run with an error. Only the first error is kept. */
void world_fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
/* Add to the trace hash, which must be equal for two runs of a seed. */
void world_trace(struct world *w, uint64_t what, uint64_t value);
/* Log an event if --verbose is given. */
void world_say(struct world *w, const char *fmt, ...) PRINTF(2, 3);

/* Defined in world_flights.c, which tracks the clients' writes and their responses. */

/* Send a client's write, unless too many are in flight. */
void world_propose(struct world *w, const struct member_request *r);
/* Return whether the proposal is a client's write. p may be NULL. */
bool world_is_flight(const struct member_proposal *p);
/* Call when the entry of a client's write has been applied. */
void world_landed(struct member_proposal *p, uint64_t entry, struct state *s,
                  const struct state_reply *reply);
/* Check that every client gets a response in time, and that no client waits for a node that has
 * stopped. */
void world_flights_check(struct world *w);

/* Make the clients send requests, and schedule their next turn. */
void world_clients(struct world *w);
/* Called when a linearizable read has completed or failed. */
void world_read_done(struct member_read *r, enum rc rc);

#endif
