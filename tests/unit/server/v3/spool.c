/* What was put in comes out, in order, from memory or from files; room has its limits, and bytes
 * that come back changed are not given out. */
#include "server/v3/spool.h"

#include "core/base/mem.h"
#include "sim/lib/disk.h"
#include "sim/lib/workers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define PIECE 1000u

struct world {
    struct env env;
    struct disk disk; /* the simulated one, with files that may lie */
    struct sim_disk *sim;
    struct sim_workers workers;
    struct rng rng;
    struct http_budget budget;
    struct spools all;
    bool lies;
};

struct reader {
    struct spool *spool;
    unsigned ready;
    enum rc lost;
};

/* A file whose bytes may come back changed. */
struct liar {
    struct file file;
    struct file *real;
    struct world *world;
};

static enum rc lie_pread(struct file *f, void *p, size_t n, uint64_t at, size_t *got)
{
    struct liar *l = CONTAINER_OF(f, struct liar, file);
    enum rc rc = file_pread(l->real, p, n, at, got);
    if (rc == RC_OK && l->world->lies)
        ((uint8_t *)p)[n / 2] ^= 1;
    return rc;
}

static enum rc lie_pwrite(struct file *f, const void *p, size_t n, uint64_t at)
{
    return file_pwrite(CONTAINER_OF(f, struct liar, file)->real, p, n, at);
}

static void lie_close(struct file *f)
{
    struct liar *l = CONTAINER_OF(f, struct liar, file);
    file_close(l->real);
    free(l);
}

static enum rc open_liar(struct disk *d, const char *path, unsigned flags, struct file **out,
                         struct err *err)
{
    static const struct file_ops ops = {
        .pread = lie_pread, .pwrite = lie_pwrite, .close = lie_close};
    struct world *w = CONTAINER_OF(d, struct world, disk);
    struct file *real;
    enum rc rc = disk_open(sim_disk_env(w->sim), path, flags, &real, err);
    if (rc != RC_OK)
        return rc;
    struct liar *l = mem_zalloc(sizeof(*l));
    *l = (struct liar){{&ops}, real, w};
    *out = &l->file;
    return RC_OK;
}

static enum rc unlink_real(struct disk *d, const char *path, struct err *err)
{
    return disk_unlink(sim_disk_env(CONTAINER_OF(d, struct world, disk)->sim), path, err);
}

static void on_ready(void *arg)
{
    ((struct reader *)arg)->ready++;
}

static void on_lost(void *arg, enum rc why)
{
    struct reader *r = arg;
    assert_int_equal(r->lost, RC_OK);
    r->lost = why;
    spool_free(r->spool);
    r->spool = NULL;
}

static void open_world(struct world *w, uint64_t memory_max)
{
    static const struct disk_ops ops = {.open = open_liar, .unlink = unlink_real};
    *w = (struct world){.disk = {&ops}, .budget = {.max = 1u << 30}};
    rng_seed(&w->rng, 5);
    w->sim = sim_disk_new(&w->rng);
    sim_workers_init(&w->workers);
    w->env = (struct env){.disk = &w->disk, .workers = &w->workers.workers};
    spools_init(&w->all, &w->env, &w->budget, "/aside");
    w->all.memory_max = memory_max;
}

static void close_world(struct world *w)
{
    spools_fini(&w->all);
    assert_int_equal(w->budget.used, 0);
    assert_int_equal(sim_disk_used(w->sim), 0); /* no name is left */
    sim_disk_free(w->sim);
}

static void open_reader(struct world *w, struct reader *r)
{
    static const struct spool_ops ops = {on_ready, on_lost};
    *r = (struct reader){.spool = spool_new(&w->all, &ops, r)};
}

/* Bytes that tell their place. */
static bool add(struct reader *r, uint32_t *next, size_t n)
{
    struct buf piece = {0};
    for (size_t i = 0; i < n; i++, ++*next)
        buf_append_u8(&piece, (uint8_t)(*next * 2654435761u >> 24));
    return spool_add(r->spool, &piece);
}

static void run_files(struct world *w)
{
    worker_drain(&w->workers.workers, QUEUE_POOL);
}

/* Whatever the order of adding, taking and the worker's steps is. */
static void holds_in_any_order(uint64_t memory_max)
{
    struct world w;
    struct reader r;
    uint32_t added = 0;
    uint32_t taken = 0;
    unsigned waits = 0;
    open_world(&w, memory_max);
    open_reader(&w, &r);
    for (unsigned step = 0; step < 20000; step++) {
        struct buf out = {0};
        uint64_t what = rng_below(&w.rng, 4);
        if (what == 0 && added - taken < 50 * PIECE)
            assert_true(add(&r, &added, 1 + rng_below(&w.rng, PIECE)));
        if (what == 1)
            (void)sim_workers_run_one(&w.workers, QUEUE_POOL);
        if (what < 2)
            continue;
        enum rc rc = spool_take(r.spool, &out, 1 + rng_below(&w.rng, PIECE));
        assert_true(rc == (added == taken ? RC_END : out.n > 0 ? RC_OK : RC_AGAIN));
        for (size_t i = 0; i < out.n; i++, taken++)
            assert_int_equal(out.p[i], (uint8_t)(taken * 2654435761u >> 24));
        buf_fini(&out);
        if (rc != RC_AGAIN)
            continue;
        unsigned ready = r.ready;
        run_files(&w);
        assert_int_equal(r.ready, ready + 1);
        waits++;
    }
    assert_true(added > 1000000);
    assert_int_equal(r.lost, RC_OK);
    assert_true(memory_max == 0 ? waits > 100 : memory_max < SPOOL_MEMORY_MAX || waits == 0);
    spool_free(r.spool);
    close_world(&w);
}

static void what_was_put_in_comes_out(void **state)
{
    (void)state;
    holds_in_any_order(SPOOL_MEMORY_MAX);
    holds_in_any_order(20 * PIECE);
    holds_in_any_order(0);
}

static void others_keep_half_of_the_budget(void **state)
{
    (void)state;
    struct world w;
    struct reader r;
    uint32_t n = 0;
    open_world(&w, SPOOL_MEMORY_MAX);
    open_reader(&w, &r);
    w.budget.max = 20 * PIECE;
    for (unsigned i = 0; i < 100; i++) {
        assert_true(add(&r, &n, PIECE));
        run_files(&w);
        assert_true(w.budget.used <= w.budget.max / 2 + PIECE);
    }
    assert_true(w.budget.used > w.budget.max / 4);
    assert_true(w.all.filed > 80 * PIECE);
    spool_free(r.spool);
    close_world(&w);
}

static void who_has_most_goes_when_files_are_full(void **state)
{
    (void)state;
    struct world w;
    struct reader few;
    struct reader many;
    uint32_t n = 0;
    open_world(&w, 0);
    w.all.files_max = 10 * PIECE;
    open_reader(&w, &few);
    open_reader(&w, &many);
    for (unsigned i = 0; i < 7; i++)
        assert_true(add(&many, &n, PIECE));
    for (unsigned i = 0; i < 3; i++)
        assert_true(add(&few, &n, PIECE)); /* to the byte */
    assert_true(add(&few, &n, 1));
    assert_int_equal(many.lost, RC_LIMIT);
    for (unsigned i = 3; i < 9; i++)
        assert_true(add(&few, &n, PIECE));
    assert_false(add(&few, &n, PIECE)); /* nobody else is left */
    assert_int_equal(few.lost, RC_LIMIT);
    close_world(&w);
}

static void a_full_disk_is_said(void **state)
{
    (void)state;
    struct world w;
    struct reader r;
    uint32_t n = 0;
    open_world(&w, 0);
    sim_disk_set_capacity(w.sim, 500);
    open_reader(&w, &r);
    for (unsigned i = 0; r.spool && i < 20; i++) {
        assert_true(add(&r, &n, PIECE));
        run_files(&w);
    }
    assert_int_equal(r.lost, RC_NO_SPACE);
    open_reader(&w, &r);
    w.all.disk_low = true; /* known before */
    assert_false(add(&r, &n, PIECE));
    assert_int_equal(r.lost, RC_NO_SPACE);
    open_reader(&w, &r);
    w.all.path = NULL;
    assert_false(add(&r, &n, PIECE));
    assert_int_equal(r.lost, RC_LIMIT);
    close_world(&w);
}

static void changed_bytes_are_not_given_out(void **state)
{
    (void)state;
    struct world w;
    struct reader r;
    struct buf out = {0};
    uint32_t n = 0;
    open_world(&w, 0);
    open_reader(&w, &r);
    assert_true(add(&r, &n, PIECE));
    run_files(&w);
    w.lies = true;
    assert_int_equal(spool_take(r.spool, &out, PIECE), RC_AGAIN);
    run_files(&w);
    assert_int_equal(r.lost, RC_CORRUPT);
    assert_int_equal(r.ready, 0);
    assert_int_equal(out.n, 0);
    close_world(&w);
}

static void who_goes_leaves_no_file(void **state)
{
    (void)state;
    struct world w;
    struct reader r;
    uint32_t n = 0;
    open_world(&w, 0);
    for (unsigned steps = 0; steps < 8; steps++) { /* in whatever state the worker is */
        struct buf out = {0};
        open_reader(&w, &r);
        for (unsigned i = 0; i < 3; i++)
            assert_true(add(&r, &n, PIECE));
        for (unsigned i = 0; i < steps; i++)
            if (!sim_workers_begin(&w.workers, QUEUE_POOL))
                (void)sim_workers_finish(&w.workers, QUEUE_POOL);
        (void)!spool_take(r.spool, &out, PIECE);
        spool_free(r.spool);
        buf_fini(&out);
    }
    close_world(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_put_in_comes_out),
        cmocka_unit_test(others_keep_half_of_the_budget),
        cmocka_unit_test(who_has_most_goes_when_files_are_full),
        cmocka_unit_test(a_full_disk_is_said),
        cmocka_unit_test(changed_bytes_are_not_given_out),
        cmocka_unit_test(who_goes_leaves_no_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
