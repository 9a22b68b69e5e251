/* lab - a whole member without sockets: api on consensus, log and state machine, with a simulated
 * disk, the ordered map, a clock that the test moves, and a client. */
#ifndef MOAT_TESTS_API_LAB_H
#define MOAT_TESTS_API_LAB_H

#include "../../etcd/rpc/caller.h"
#include "core/env/metrics.h"
#include "db/member/inner.h"
#include "server/run/services.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"
#include "wire/etcd.h"

#define LAB_CLUSTER       0xc1u
#define LAB_MEMBER        0x3eu
#define LAB_REQUEST_BYTES (64u << 10)
#define LAB_SEGMENT_BYTES (1u << 20)
#define LAB_PROGRESS_NS   ((uint64_t)10 * NS_PER_S)

struct lab {
    struct env env;
    struct clock clock;
    uint64_t now_ns;
    struct timers timers;
    struct rng rng;
    struct log log;
    struct metrics metrics;
    struct sim_disk *disk;
    struct sim_workers workers;
    struct storage *storage;
    struct member *member;
    struct wal *wal; /* the member's, as the next two */
    struct consensus *consensus;
    struct state *state;
    struct services services;
    struct api *api; /* the same as services.api */
    struct http_budget budget;
    struct caller caller;
    struct arena arena;
    unsigned slow_requests; /* logged */
    bool halted;            /* the log's queue stands still */
    bool pool_idle;         /* the pool's too */
    const char *token;      /* of every call; NULL: none */
    char *own_token;        /* a test's */
};

struct lab_options {
    const struct jwt *jwt; /* NULL: simple tokens, for 300 s */
    enum api_member_list member_list;
    int64_t quota;
    uint32_t stream_window; /* the client's; 0: plenty */
    size_t request_bytes;   /* 0: LAB_REQUEST_BYTES */
    bool lax;               /* --strict-reconfig-check=false */
    unsigned members;       /* of the cluster that storage names; 0: a new one of one */
    bool starting;          /* with members: it has not caught up since its start */
    uint64_t max_learners;  /* 0: 1 */
};

void lab_open(struct lab *l, const struct lab_options *opt);
void lab_close(struct lab *l); /* nothing may be left behind */
void lab_run(struct lab *l);   /* runs turns until nothing is left to do */
void lab_pass_ms(struct lab *l, uint64_t ms);
/* Let the server send n more bytes to the client, and let a millisecond pass. */
void lab_allow(struct lab *l, struct caller_reply *r, int32_t n);

/* Make a call, run the server, and return the answer. */
struct caller_reply *lab_call(struct lab *l, const char *path, const struct wire_message *m,
                              const void *request);
struct caller_reply *lab_put(struct lab *l, const char *key, const char *value);
struct caller_reply *lab_range(struct lab *l, const struct pb_range_request *r);
/* Decode an answer; valid until the next one. */
void lab_response(struct lab *l, const struct caller_reply *r, const struct wire_message *m,
                  void *out);
int64_t lab_count(struct lab *l); /* of all keys, by a range */
/* A session of 60 s, and its end. */
void lab_grant(struct lab *l, int64_t id);
void lab_revoke(struct lab *l, int64_t id);
/* Add a voter with these peer URLs; its ID. */
uint64_t lab_add_voter(struct lab *l, const char *url);

#endif
