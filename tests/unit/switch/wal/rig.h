/* rig - etcd's WAL on a simulated disk. */
#ifndef MOAT_TESTS_SWITCH_WAL_RIG_H
#define MOAT_TESTS_SWITCH_WAL_RIG_H

#include "sim/lib/disk.h"
#include "sim/lib/etcd_wal.h"
#include "sim/lib/workers.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RIG_DIR   "/wal"
#define RIG_FIRST RIG_DIR "/" SIM_ETCD_WAL_FIRST

struct rig {
    struct env env;
    struct clock clock;
    struct timers timers;
    struct rng rng;
    struct sim_workers workers;
    struct sim_disk *disk;
    size_t segment_bytes;
    struct etcd_wal *wal;
    struct err err; /* of the last rig_open, or from on_error */
};

/* Create an empty WAL, without opening it. */
void rig_init(struct rig *r, uint64_t seed);
void rig_fini(struct rig *r);
/* Close the WAL if it is open, and open it for reading. */
enum rc rig_open(struct rig *r);
enum rc rig_open_for_writing(struct rig *r);
void rig_lose_power(struct rig *r);
/* Submit and finish writes until none is left. */
void rig_run(struct rig *r);

/* The index and term determine an entry's data, which has up to 1,500 bytes. */
struct raftpb_entry rig_entry(uint64_t index, uint64_t term, struct arena *arena);
void rig_append(struct rig *r, uint64_t first, uint64_t last, uint64_t term);
/* Check the bounds of the log, and the data of each entry. */
void rig_expect(struct rig *r, uint64_t first, uint64_t last);

#endif
