/* The leader's state becomes this member's own, and says that the log may end before it. */
#include "server/datadir/install.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/lmdb/store.h"
#include "db/state/meta.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define CLUSTER 0x10u
#define LEADER  0x20u
#define OURS    0x30u

struct bench {
    char root[32];
    char came[64];
    struct disk disk;
    struct datadir dir;
};

static struct storage *opened(const char *path, uint64_t member)
{
    struct storage *s = NULL;
    struct err err = {0};
    if (store_open(
            &(struct store_options){.path = path, .cluster_id = CLUSTER, .member_id = member}, &s,
            &err) != RC_OK)
        fail_msg("%s", err.text);
    return s;
}

/* Up to entry 5. */
static void write_meta(const char *path, uint64_t member, const char *value)
{
    const struct storage_op op = {
        .table = TABLE_META, .key = SLICE_LIT("whose"), .value = slice_str(value)};
    struct storage *s = opened(path, member);
    struct kv_flush flush = {0};
    struct buf space = {0};
    meta_store(&(struct meta){.applied_index = 5, .marks = {1, -1, -1}}, &flush, &space);
    assert_int_equal(storage_commit(s, flush.ops, flush.n), RC_OK);
    kv_flush_fini(&flush);
    buf_fini(&space);
    assert_int_equal(storage_commit(s, &op, 1), RC_OK);
    storage_close(s);
}

static void expect_meta(const char *path, uint64_t member, const char *key, const char *value)
{
    struct storage *s = opened(path, member);
    struct slice got = {0};
    uint64_t cluster;
    uint64_t owner;
    store_owner(s, &cluster, &owner);
    assert_int_equal(cluster, CLUSTER);
    assert_int_equal(owner, member);
    assert_int_equal(storage_get(s, TABLE_META, slice_str(key), &got),
                     value ? RC_OK : RC_NOT_FOUND);
    if (value)
        assert_true(slice_eq(got, slice_str(value)));
    storage_close(s);
}

static void open_bench(struct bench *b)
{
    struct err err = {0};
    *b = (struct bench){.root = "/tmp/moat-received-XXXXXX"};
    assert_non_null(mkdtemp(b->root));
    os_disk_init(&b->disk);
    assert_int_equal(datadir_find(b->root, "", &b->dir, &err), RC_OK);
    assert_int_equal(datadir_make(&b->dir, &b->disk, &err), RC_OK);
    snprintf(b->came, sizeof(b->came), "%s/came", b->root);
    write_meta(b->dir.db, OURS, "old");
    write_meta(b->came, LEADER, "leader's");
}

static void close_bench(struct bench *b)
{
    AUTO(mem_free_at) char *command = mem_printf("rm -rf '%s'", b->root);
    assert_int_equal(system(command), 0);
    datadir_fini(&b->dir);
}

static void it_takes_the_place_of_ours(void **state)
{
    (void)state;
    struct bench b;
    struct err err = {0};
    open_bench(&b);
    expect_meta(b.dir.db, OURS, META_INSTALLED, NULL);
    uint64_t index = 0;
    assert_int_equal(install_adopt(b.came, &b.disk, CLUSTER, OURS, &index, &err), RC_OK);
    assert_int_equal(index, 5);
    expect_meta(b.dir.db, OURS, "whose", "old"); /* until it is installed */
    assert_int_equal(install_replace_db(b.came, &b.disk, &b.dir, &err), RC_OK);
    assert_int_equal(access(b.came, F_OK), -1);
    expect_meta(b.dir.db, OURS, "whose", "leader's");
    expect_meta(b.dir.db, OURS, META_INSTALLED, "installed");
    close_bench(&b);
}

static void what_is_no_state_is_refused(void **state)
{
    (void)state;
    struct bench b;
    struct err err = {0};
    open_bench(&b);
    FILE *f = fopen(b.came, "we");
    for (int i = 0; i < 10000; i++)
        fputs("not a state\n", f);
    fclose(f);
    assert_int_equal(install_adopt(b.came, &b.disk, CLUSTER, OURS, NULL, &err), RC_FOREIGN);
    assert_non_null(strstr(err.text, b.came));
    expect_meta(b.dir.db, OURS, "whose", "old");
    close_bench(&b);
}

static void a_damaged_revision_is_refused(void **state)
{
    (void)state;
    struct bench b;
    struct err err = {0};
    const struct storage_op op = {TABLE_KEY, STORAGE_APPEND,
                                  SLICE_LIT("\0\0\0\0\0\0\0\2_\0\0\0\0\0\0\0\0"),
                                  SLICE_LIT("no checksum")};
    open_bench(&b);
    struct storage *s = opened(b.came, LEADER);
    assert_int_equal(storage_commit(s, &op, 1), RC_OK);
    storage_close(s);
    assert_int_equal(install_adopt(b.came, &b.disk, CLUSTER, OURS, NULL, &err), RC_CORRUPT);
    assert_non_null(strstr(err.text, "revision 2 is damaged"));
    close_bench(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_takes_the_place_of_ours),
        cmocka_unit_test(what_is_no_state_is_refused),
        cmocka_unit_test(a_damaged_revision_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
