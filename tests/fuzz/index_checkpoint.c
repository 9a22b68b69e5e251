/* fuzz: db/mvcc sim_disk */
/* Any bytes as a checkpoint of the index: loading gives a valid index or an empty one. Input: a
 * byte for the compacted revision, then the records of one block, which gets a correct header and
 * checksum. If the first byte is 255, the rest is the whole file. */
#include "core/base/must.h"
#include "db/mvcc/checkpoint.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/disk.h"

#define REVISION 100000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void put_file(struct sim_disk *disk, struct slice records)
{
    struct checkpoint_encoder e = {0};
    checkpoint_begin(&e, &(struct checkpoint_header){.revision = REVISION});
    e.block = e.out.n;
    e.block_open = true;
    buf_append_slice(&e.out, SLICE_LIT("len crc "));
    buf_append_slice(&e.out, records);
    checkpoint_seal(&e);
    sim_disk_put(disk, "/index", buf_slice(&e.out));
    checkpoint_encoder_fini(&e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    struct rng rng;
    rng_seed(&rng, 1);
    struct sim_disk *disk = sim_disk_new(&rng);
    if (data[0] == UINT8_MAX)
        sim_disk_put(disk, "/index", slice_of(data + 1, size - 1));
    else
        put_file(disk, slice_of(data + 1, size - 1));
    struct file *f = NULL;
    must(disk_open(sim_disk_env(disk), "/index", DISK_READ, &f, NULL) == RC_OK);

    struct timers timers = {0};
    struct env env = {.timers = &timers};
    struct storage *storage = map_storage_new();
    struct kv *kv = kv_new(&env, storage);
    const struct kv_marks marks = {REVISION, data[0], data[0]};
    struct kv_stats stats;
    uint64_t newer_bytes = 0;
    enum rc rc = checkpoint_load(kv, f, &marks, &newer_bytes);
    kv_check(kv);
    kv_stats(kv, &stats);
    must(rc == RC_OK || stats.index.keys == 0);

    kv_free(kv);
    storage_close(storage);
    timers_fini(&timers);
    file_close(f);
    sim_disk_free(disk);
    return 0;
}
