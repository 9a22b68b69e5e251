#include "rig.h"

static uint64_t now(struct clock *clock)
{
    return CONTAINER_OF(clock, struct rig, clock)->timers.now_ns;
}

static void on_error(void *arg, enum rc rc, const char *sentence)
{
    struct rig *r = arg;
    err_set(&r->err, rc, "%s", sentence);
}

void rig_init(struct rig *r, uint64_t seed)
{
    *r = (struct rig){.clock = {now, now}, .segment_bytes = 8192};
    rng_seed(&r->rng, seed);
    sim_workers_init(&r->workers);
    r->disk = sim_disk_new(&r->rng);
    r->env = (struct env){.clock = &r->clock,
                          .timers = &r->timers,
                          .disk = sim_disk_env(r->disk),
                          .workers = &r->workers.workers};
    sim_etcd_wal_create(&r->env, RIG_DIR, (struct etcd_wal_owner){.cluster = 2, .member = 1});
}

void rig_fini(struct rig *r)
{
    etcd_wal_close(r->wal);
    sim_disk_free(r->disk);
    timers_fini(&r->timers);
}

enum rc rig_open(struct rig *r)
{
    etcd_wal_close(r->wal);
    r->wal = NULL;
    r->err = (struct err){0};
    return etcd_wal_open(&r->env, RIG_DIR, &r->wal, &r->err);
}

enum rc rig_open_for_writing(struct rig *r)
{
    struct etcd_wal_writer writer = {
        .segment_bytes = r->segment_bytes, .arg = r, .on_error = on_error};
    enum rc rc = rig_open(r);
    return rc == RC_OK ? etcd_wal_begin_writing(r->wal, &writer, &r->err) : rc;
}

void rig_lose_power(struct rig *r)
{
    sim_workers_forget(&r->workers);
    sim_disk_crash(r->disk, &r->rng);
    if (rig_open_for_writing(r) != RC_OK)
        fail_msg("%s", r->err.text);
}

void rig_run(struct rig *r)
{
    do
        etcd_wal_submit(r->wal);
    while (sim_workers_run_one(&r->workers, QUEUE_WAL));
}

struct raftpb_entry rig_entry(uint64_t index, uint64_t term, struct arena *arena)
{
    size_t n = (index * 131 + term * 17) % (index % 4 ? 50 : 1500);
    uint8_t *data = arena_alloc(arena, n + 1);
    memset(data, (int)(1 + (index + term) % 255), n);
    return (struct raftpb_entry){.term = term, .index = index, .data = {data, n}};
}

void rig_append(struct rig *r, uint64_t first, uint64_t last, uint64_t term)
{
    AUTO(arena_fini) struct arena arena = {0};
    for (uint64_t index = first; index <= last; index++) {
        struct raftpb_entry e = rig_entry(index, term, &arena);
        etcd_wal_append(r->wal, &e);
    }
}

void rig_expect(struct rig *r, uint64_t first, uint64_t last)
{
    AUTO(arena_fini) struct arena arena = {0};
    assert_int_equal(etcd_wal_first_index(r->wal), first);
    assert_int_equal(etcd_wal_last_index(r->wal), last);
    for (uint64_t index = first; index <= last; index++) {
        struct raftpb_entry e;
        assert_int_equal(etcd_wal_entry(r->wal, index, &arena, &e), RC_OK);
        assert_int_equal(e.index, index);
        assert_int_equal(e.term, etcd_wal_term(r->wal, index));
        assert_true(slice_eq(e.data, rig_entry(index, e.term, &arena).data));
    }
}
