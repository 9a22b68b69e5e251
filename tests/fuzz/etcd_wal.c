/* fuzz: switch/wal sim_etcd_wal */
/* Any records in etcd's WAL: opening fails with a message, or the log can be read, extended and
 * opened again. The input is a list of (type, length, data), which becomes records with valid
 * checksums. Type 0 adds its data without framing, and a CRC record begins a segment. */
#include "sim/lib/etcd_wal.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/rd.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"
#include "switch/wal/record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static uint64_t no_time(struct clock *c)
{
    (void)c;
    return 0;
}

static void put_segments(struct sim_disk *disk, struct rd in)
{
    uint32_t crc = 0;
    for (unsigned seq = 0; in.in.n > 0 && !in.failed && seq < 4; seq++) {
        AUTO(buf_fini) struct buf bytes = {0};
        AUTO(mem_free_at) char *path = mem_printf("/w/%016x-%016x.wal", seq, seq);
        etcd_record_encode(ETCD_RECORD_CRC, (struct slice){0}, &crc, &bytes);
        etcd_record_encode(ETCD_RECORD_METADATA, SLICE_LIT("\x08\x01\x10\x02"), &crc, &bytes);
        for (uint8_t type = rd_u8(&in); !in.failed && type != ETCD_RECORD_CRC; type = rd_u8(&in)) {
            struct slice data = rd_bytes(&in, rd_u8(&in));
            if (type == 0)
                buf_append_slice(&bytes, data);
            else
                etcd_record_encode(type, data, &crc, &bytes);
        }
        sim_disk_put(disk, path, buf_slice(&bytes));
    }
}

static void read_and_extend(struct env *env, struct etcd_wal *w)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raftpb_entry e;
    for (uint64_t i = etcd_wal_first_index(w); i <= etcd_wal_last_index(w); i++) {
        must(etcd_wal_entry(w, i, &arena, &e) == RC_OK);
        must(e.index == i && e.term == etcd_wal_term(w, i));
    }
    e = (struct raftpb_entry){.index = etcd_wal_last_index(w) + 1, .term = 1};
    must(etcd_wal_begin_writing(w, &(struct etcd_wal_writer){.segment_bytes = 512}, NULL) == RC_OK);
    etcd_wal_append(w, &e);
    must(etcd_wal_sync(w) == RC_OK);
    etcd_wal_close(w);
    if (e.index > INT64_MAX)
        return;
    must(etcd_wal_open(env, "/w", &w, NULL) == RC_OK);
    must(etcd_wal_last_index(w) == e.index);
    etcd_wal_close(w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rng rng;
    struct clock clock = {no_time, no_time};
    struct sim_workers workers;
    rng_seed(&rng, 1);
    sim_workers_init(&workers);
    struct sim_disk *disk = sim_disk_new(&rng);
    struct env env = {.clock = &clock, .disk = sim_disk_env(disk), .workers = &workers.workers};
    sim_etcd_wal_create(&env, "/w", (struct etcd_wal_owner){.cluster = 2, .member = 1});
    put_segments(disk, (struct rd){.in = {data, size}});
    struct etcd_wal *w = NULL;
    struct err err = {0};
    if (etcd_wal_open(&env, "/w", &w, &err) == RC_OK)
        read_and_extend(&env, w);
    else
        must(err.text[0]);
    sim_disk_free(disk);
    return 0;
}
