/* world_inner - what the files of a simulated world share; not for others.
 *
 * world.c has the node's life and death and the passing of time, world_clients.c what is asked of
 * the node meanwhile. */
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

#define FLIGHT_MAX 64u /* requests in flight at once */
#define LAZY_MAX   4u  /* ranges being read in pieces */
/* A write in flight. When the node dies it is forgotten, although it may take effect. */
struct flight {
    struct member_proposal proposal;
    struct world *w;
    bool busy;
    bool late; /* its client was told that it timed out */
    bool held; /* its answer waits until storage has the first v2 data */
    uint64_t begun_ns;
    uint64_t after;   /* the last acknowledged entry when it began */
    uint64_t entry;   /* the index of its entry; 0: none yet */
    int64_t revision; /* revision after that entry */
    int64_t sweep;    /* revision whose sweep must finish before it is acknowledged; 0: none */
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
    uint64_t last_term; /* in which the node led */
    struct flight flights[FLIGHT_MAX];
    struct schedule schedule;
    struct lazy lazies[LAZY_MAX];
    struct reading reading;
    struct promises promises;
    struct majority majority;
    bool grows;   /* other voters are added */
    bool quiet;   /* no clients */
    bool clean;   /* the last life ended so */
    bool guarded; /* authentication may be on */
    struct arena arena;
    struct buf scratch;
};

/* End the run with an error. Only the first one counts. */
void world_fail(struct world *w, const char *fmt, ...) PRINTF(2, 3);
/* Add to the trace hash, which must be equal for two runs of a seed. */
void world_trace(struct world *w, uint64_t what, uint64_t value);
/* For --verbose. */
void world_say(struct world *w, const char *fmt, ...) PRINTF(2, 3);

/* world_flights.c: what clients wait for, and what they are told. */

/* Send a client's write, unless too many are in flight. */
void world_propose(struct world *w, const struct member_request *r);
/* Is it a client's? p may be NULL. */
bool world_is_flight(const struct member_proposal *p);
/* A client's entry was applied. */
void world_landed(struct member_proposal *p, uint64_t entry, struct state *s,
                  const struct state_reply *reply);
/* Check that every client is answered in time, and that nobody waits for a node that has
 * stopped. */
void world_flights_check(struct world *w);

/* Let the clients act, and decide when they act again. */
void world_clients(struct world *w);
/* A linearizable read has completed, or failed. */
void world_read_done(struct member_read *r, enum rc rc);

#endif
