/* Free pages go back to the disk, and no page that anybody may still read. */
#include "helper.h"

#include "db/lmdb/impl.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROWS  600u
#define VALUE scaled(9000)

static uint64_t blocks_of(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return (uint64_t)st.st_blocks * 512;
}

static void shrink(struct place *p)
{
    while (storage_shrink(p->s))
        continue;
}

/* So that what was freed before is free in both header pages' trees. */
static void commit_twice(struct place *p)
{
    put(p, "k", "1");
    put(p, "k", "2");
}

/* Rows from first on are whole, and no other is there. */
static void has_from(struct storage *s, unsigned first)
{
    uint8_t key[17];
    struct slice v;
    for (unsigned i = 0; i < ROWS; i++) {
        enum rc rc = storage_get(s, TABLE_KEY, filled_key(i, key), &v);
        assert_int_equal(rc, i < first ? RC_NOT_FOUND : RC_OK);
        for (size_t j = 0; rc == RC_OK && j < v.n; j++)
            assert_int_equal(v.p[j], 'v');
    }
}

static void what_is_deleted_takes_no_disk(void **state)
{
    struct place *p = *state;
    struct storage_stats st;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, ROWS, VALUE), RC_OK);
    assert_int_equal(unfill(p, 0, ROWS - 50), RC_OK);
    commit_twice(p);
    uint64_t before = blocks_of(p->path);
    storage_stats(p->s, &st);
    assert_true(st.file_bytes > 5 * st.used_bytes);
    shrink(p);
    storage_stats(p->s, &st);
    assert_true(st.file_bytes < st.used_bytes + st.used_bytes / 10 + scaled(65536));
    assert_true(blocks_of(p->path) < before / 2);
    has_from(p->s, ROWS - 50);
}

/* As a server does it: the next commit gives back what this one freed, while the loop still reads
 * as of this one. */
static void what_is_deleted_goes_with_the_next_commit(void **state)
{
    struct place *p = *state;
    struct storage_stats st;
    const struct storage_op op = op_put(TABLE_META, "k", "v");
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, ROWS, VALUE), RC_OK);
    commit_twice(p);
    assert_int_equal(unfill(p, 0, ROWS - 50), RC_OK);
    assert_int_equal(storage_commit(p->s, &op, 1), RC_OK);
    shrink(p);
    storage_stats(p->s, &st);
    assert_true(st.file_bytes < 2 * st.used_bytes);
    has_from(p->s, ROWS - 50);
}

static void a_view_keeps_its_pages(void **state)
{
    struct place *p = *state;
    uint8_t key[17];
    struct slice v;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, ROWS, VALUE), RC_OK);
    struct storage_view *view = p->s->ops->view_open(p->s);
    assert_int_equal(unfill(p, 0, ROWS), RC_OK);
    commit_twice(p);
    shrink(p);
    for (unsigned i = 0; i < ROWS; i++) {
        assert_int_equal(p->s->ops->view_get(view, TABLE_KEY, filled_key(i, key), &v), RC_OK);
        assert_true(v.n == VALUE && v.p[0] == 'v' && v.p[VALUE - 1] == 'v');
    }
    p->s->ops->view_close(view);
    uint64_t before = blocks_of(p->path);
    shrink(p);
    assert_true(blocks_of(p->path) < before / 2);
}

static void header_pages(const struct place *p, uint8_t *pages, bool put_back, uint64_t at)
{
    int fd = open(p->path, O_RDWR | O_CLOEXEC);
    ssize_t n = put_back ? pwrite(fd, pages + at, 4096, (off_t)at) : pread(fd, pages, 8192, 0);
    assert_true(n >= 4096);
    close(fd);
}

/* The last commit's header page is not synced: without it, the one before counts. */
static void a_power_loss_finds_the_commit_before_whole(void **state)
{
    struct place *p = *state;
    uint8_t pages[8192];
    if (sysconf(_SC_PAGESIZE) != 4096)
        skip();
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(fill(p, 0, ROWS, VALUE), RC_OK);
    assert_int_equal(unfill(p, 0, 100), RC_OK);
    storage_refresh(p->s);
    header_pages(p, pages, false, 0);
    assert_int_equal(unfill(p, 100, 400), RC_OK);
    storage_refresh(p->s);
    uint64_t newest = mdb_txn_id(((const struct store *)(const void *)p->s)->view);
    shrink(p);
    has_from(p->s, 500);
    place_close(p);
    header_pages(p, pages, true, newest % 2 * 4096);
    assert_int_equal(place_open(p), RC_OK);
    has_from(p->s, 100);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(what_is_deleted_takes_no_disk),
        TEST(what_is_deleted_goes_with_the_next_commit),
        TEST(a_view_keeps_its_pages),
        TEST(a_power_loss_finds_the_commit_before_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
