/* lab - members in one process that talk over real sockets on 127.0.0.1.
 *
 * Disks and storages are the simulator's. Time passes as ever, and lab_skip_ms makes it jump, so
 * that no test waits for a time limit. */
#ifndef MOAT_TESTS_PEER_LAB_H
#define MOAT_TESTS_PEER_LAB_H

#include "net/io/listener.h"
#include "server/peer/inner.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#define LAB_SIDES   3u
#define LAB_FIRST   0x50u /* the first member's ID; the others' follow */
#define LAB_CLUSTER 0x77u

struct lab;

struct side {
    struct lab *lab;
    uint64_t id;
    uint16_t port;
    char url[64];
    char spool[128];
    struct io_loop *loop;
    struct env outside; /* of its connections, … */
    struct io_listener *listener;
    struct env env; /* … and the member's own */
    struct rng rng;
    struct sim_disk *disk;
    struct sim_workers workers;
    struct storage *storage;
    struct member *member; /* NULL: it does not run */
    struct peers *peers;
    struct slice state;        /* what it has for those who lag behind */
    _Atomic unsigned images;   /* of that, open now */
    _Atomic uint64_t read;     /* bytes of them */
    _Atomic unsigned verified; /* steps of image verification */
    bool damaged;              /* the verification fails */
    bool rejects;              /* a state that it gets */
    char *received;            /* the file that came from another one */
    unsigned removed;          /* times that it was told so */
    unsigned stopped;          /* times that it was to stop with an error instead */
    uint64_t lacks;            /* on_snapshot's */
    /* Who takes its connections instead of the member; may be NULL. */
    struct layer *(*instead)(struct side *s);
};

struct lab {
    struct clock clock;
    struct timers timers;
    uint64_t skipped_ns;
    uint64_t instance; /* if not 0, each start gets the next instance number */
    char dir[64];
    struct log log;
    char logged[4096]; /* "event why\n" … */
    struct side sides[LAB_SIDES];
    struct consensus_server servers[LAB_SIDES];
    struct consensus_bootstrap beginning;
    struct buf command;
};

/* Bind their addresses: none of them runs yet. */
void lab_open(struct lab *l);
void lab_close(struct lab *l);
void lab_listen(struct lab *l, size_t i); /* at its address */
void lab_start(struct lab *l, size_t i);  /* or start it again */
void lab_stop(struct lab *l, size_t i);

/* Run until it is so. */
void lab_until(struct lab *l, bool (*is)(struct lab *l));
void lab_turns(struct lab *l, unsigned n);
void lab_skip_ms(struct lab *l, uint64_t ms);

size_t lab_leader(const struct lab *l); /* LAB_SIDES: nobody leads */
bool lab_all_connected(struct lab *l);  /* those that run */
/* Let the leader carry out a request. */
void lab_write(struct lab *l, uint32_t field, const struct wire_message *type, const void *request);

#endif
