/* lab - a member on the simulator's disk, clock and threads, and the answers that its clients
 * get. */
#ifndef MOAT_TESTS_MEMBER_LAB_H
#define MOAT_TESTS_MEMBER_LAB_H

#include "sim/lib/node.h"
#include "wire/raft_request.h"

struct lab {
    struct node node;
    struct rng rng;
    struct sim_disk *disk;
    struct storage *storage;
    const struct node_links *links; /* NULL: it is alone */
    const char *name;               /* what it says of itself from the next start on; or NULL */
    const char *client_url;
    bool wal_hangs;   /* lab_turn does not write the WAL */
    size_t new_bytes; /* the space that the next requests say they need */
};

/* A client that waits for an answer. */
struct asker {
    struct member_proposal proposal;
    bool gone; /* he no longer listens */
    unsigned told;
    bool late;
    enum etcd_error error;
    enum member_why why;
};

void lab_open(struct lab *l);
/* One of several (group.h). l is empty, or says its name. */
void lab_open_among(struct lab *l, const struct node_links *links);
void lab_close(struct lab *l);
/* Stop cleanly, and start again on the same disk and storage. */
void lab_restart(struct lab *l, bool alone);
void lab_turn(struct lab *l); /* and the log writes; storage does not */
void lab_run(struct lab *l);  /* until nothing is left to do */
void lab_pass_ms(struct lab *l, uint64_t ms);

bool lab_ask(struct lab *l, struct asker *a, uint32_t field, const struct wire_message *m,
             const void *request);
bool lab_put(struct lab *l, struct asker *a, const char *key, size_t value_bytes);
/* Delete every key; a request that is said to delete so many. */
bool lab_delete(struct lab *l, struct asker *a, uint64_t keys);
/* Another voter, which never answers. */
void lab_add_voter(struct lab *l);

#endif
