/* A data directory is made for its owner alone and found again, and etcd's is left as it is. */
#include "server/datadir/datadir.h"

#include "core/base/mem.h"
#include "core/os/disk.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_BYTES 256

struct bench {
    struct disk disk;
    struct datadir dir;
    struct err err;
    char root[PATH_BYTES];
    char path[PATH_BYTES];
};

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)st;
    (void)type;
    (void)ftw;
    return remove(path);
}

static int setup(void **state)
{
    struct bench *b = mem_zalloc(sizeof(*b));
    const char *tmp = getenv("TMPDIR");
    os_disk_init(&b->disk);
    snprintf(b->root, sizeof(b->root), "%s/moat-datadir-XXXXXX", tmp ? tmp : "/tmp");
    *state = b;
    return mkdtemp(b->root) ? 0 : 1;
}

static int teardown(void **state)
{
    struct bench *b = *state;
    nftw(b->root, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    datadir_fini(&b->dir);
    free(b);
    return 0;
}

/* As a start does it: look, then make. */
static enum rc open_dir(struct bench *b, const char *data, const char *wal)
{
    enum rc rc = datadir_find(data, wal, &b->dir, &b->err);
    return rc == RC_OK ? datadir_make(&b->dir, &b->disk, &b->err) : rc;
}

static const char *at(struct bench *b, const char *below)
{
    snprintf(b->path, sizeof(b->path), "%.200s%s", b->root, below);
    return b->path;
}

static void expect_private(struct bench *b, const char *below)
{
    struct stat st;
    assert_int_equal(stat(at(b, below), &st), 0);
    assert_true(S_ISDIR(st.st_mode));
    assert_int_equal(st.st_mode & 0777, 0700); /* CVE-2020-15113 */
}

static void what_is_missing_is_made(void **state)
{
    struct bench *b = *state;
    char *data = mem_strdup(at(b, "/some/where/infra0.etcd"));
    assert_int_equal(open_dir(b, data, ""), RC_OK);
    free(data);
    assert_true(b->dir.fresh);
    assert_string_equal(b->dir.root, at(b, "/some/where/infra0.etcd/moat"));
    assert_string_equal(b->dir.db, at(b, "/some/where/infra0.etcd/moat/db"));
    assert_string_equal(b->dir.wal, at(b, "/some/where/infra0.etcd/moat/wal"));
    expect_private(b, "/some");
    expect_private(b, "/some/where/infra0.etcd");
    expect_private(b, "/some/where/infra0.etcd/moat");
}

static void data_is_found_again(void **state)
{
    struct bench *b = *state;
    struct file *f = NULL;
    assert_int_equal(open_dir(b, b->root, ""), RC_OK);
    assert_true(b->dir.fresh);
    assert_int_equal(disk_open(&b->disk, b->dir.db, DISK_CREATE, &f, NULL), RC_OK);
    assert_int_equal(file_pwrite(f, "data", 4, 0), RC_OK);
    file_close(f);
    datadir_fini(&b->dir);
    assert_null(b->dir.root);
    assert_int_equal(open_dir(b, b->root, ""), RC_OK);
    assert_false(b->dir.fresh);
}

static void what_cannot_be_looked_at_is_no_first_start(void **state)
{
    struct bench *b = *state;
    assert_int_equal(symlink("moat", at(b, "/moat")), 0); /* to itself */
    assert_int_equal(datadir_find(b->root, "", &b->dir, &b->err), RC_OK);
    assert_false(b->dir.fresh);
}

static void the_log_may_live_elsewhere(void **state)
{
    struct bench *b = *state;
    char *wal = mem_strdup(at(b, "/fast/disk/log"));
    assert_int_equal(open_dir(b, b->root, wal), RC_OK);
    assert_string_equal(b->dir.wal, wal);
    expect_private(b, "/fast/disk"); /* the log makes its own directory, and syncs its name */
    free(wal);
}

static void a_relative_path_with_a_slash_at_its_end(void **state)
{
    struct bench *b = *state;
    char before[PATH_BYTES];
    assert_non_null(getcwd(before, sizeof(before)));
    assert_int_equal(chdir(b->root), 0);
    enum rc rc = open_dir(b, "rel//", "");
    assert_int_equal(chdir(before), 0);
    assert_int_equal(rc, RC_OK);
    expect_private(b, "/rel/moat");
}

static void etcds_directory_is_left_alone(void **state)
{
    static const char *const parts[] = {"/member/snap", "/member/wal"};
    struct bench *b = *state;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (i == 0)
            assert_int_equal(mkdir(at(b, "/member"), 0700), 0);
        else
            assert_int_equal(rmdir(at(b, parts[0])), 0);
        assert_int_equal(mkdir(at(b, parts[i]), 0700), 0);
        b->err = (struct err){0};
        assert_int_equal(open_dir(b, b->root, ""), RC_FOREIGN);
        assert_non_null(strstr(b->err.text, b->root));
        assert_non_null(strstr(b->err.text, "--data-dir"));
        datadir_fini(&b->dir);
        struct stat st;
        assert_int_not_equal(stat(at(b, "/moat"), &st), 0);
    }
}

static void what_cannot_be_made_is_named(void **state)
{
    struct bench *b = *state;
    struct file *f = NULL;
    assert_int_equal(disk_open(&b->disk, at(b, "/file"), DISK_CREATE, &f, NULL), RC_OK);
    file_close(f);
    char *data = mem_strdup(at(b, "/file/data"));
    assert_int_not_equal(open_dir(b, data, ""), RC_OK);
    assert_non_null(strstr(b->err.text, at(b, "/file")));
    free(data);
}

static void make_file(struct bench *b, const char *below)
{
    struct file *f = NULL;
    assert_int_equal(disk_open(&b->disk, at(b, below), DISK_CREATE, &f, NULL), RC_OK);
    file_close(f);
}

/* --wal-dir was given later, or left out: never a new log beside data that have one. */
static void data_do_not_go_on_without_their_log(void **state)
{
    struct bench *b = *state;
    assert_int_equal(open_dir(b, b->root, ""), RC_OK);
    assert_int_equal(datadir_check_log(&b->dir, &b->disk, 0, &b->err), RC_OK); /* restored */
    assert_int_equal(datadir_check_log(&b->dir, &b->disk, 7, &b->err), RC_NOT_FOUND);
    assert_non_null(strstr(b->err.text, "Check --wal-dir, mount the WAL's volume"));
    assert_int_equal(mkdir(b->dir.wal, 0700), 0);
    make_file(b, "/moat/wal/lock");
    assert_false(datadir_has_log(&b->dir, &b->disk));
    make_file(b, "/moat/wal/0000000000000001.seg");
    assert_true(datadir_has_log(&b->dir, &b->disk));
    assert_int_equal(datadir_check_log(&b->dir, &b->disk, 7, &b->err), RC_OK);
    datadir_fini(&b->dir);
    b->err = (struct err){0};
    assert_int_equal(open_dir(b, b->root, at(b, "/elsewhere")), RC_OK);
    assert_int_equal(datadir_check(&b->dir, &b->disk, &b->err), RC_NOT_FOUND);
    assert_non_null(strstr(b->err.text, at(b, "/moat/wal. Start without --wal-dir")));
}

static void what_a_killed_process_left_is_removed(void **state)
{
    static const char *const names[] = {"/moat/aside-copy-1", "/moat/aside-state",
                                        "/moat/aside-state-lock", "/moat/db", "/moat/asides"};
    struct bench *b = *state;
    assert_int_equal(open_dir(b, b->root, ""), RC_OK);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        make_file(b, names[i]);
    datadir_sweep(&b->dir, &b->disk);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(access(at(b, names[i]), F_OK), i < 3 ? -1 : 0);
}

static enum rc refuse_sync_of_home(struct disk *d, const char *path, struct err *err)
{
    (void)d;
    return strcmp(strrchr(path, '/'), "/moat") == 0 ? err_set(err, RC_IO, "%s", path) : RC_OK;
}

static void the_database_of_a_killed_first_start_is_made_durable(void **state)
{
    struct bench *b = *state;
    struct disk_ops ops = *b->disk.ops;
    struct disk refusing = {.ops = &ops};
    ops.sync_dir = refuse_sync_of_home;
    assert_int_equal(open_dir(b, b->root, ""), RC_OK);
    make_file(b, "/moat/db");
    datadir_fini(&b->dir);
    AUTO(mem_free_at) char *wal = mem_strdup(at(b, "/wal"));
    assert_int_equal(datadir_find(b->root, wal, &b->dir, &b->err), RC_OK);
    assert_int_equal(datadir_make(&b->dir, &refusing, &b->err), RC_IO);
    assert_string_equal(b->err.text, b->dir.root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_is_missing_is_made, setup, teardown),
        cmocka_unit_test_setup_teardown(data_is_found_again, setup, teardown),
        cmocka_unit_test_setup_teardown(what_cannot_be_looked_at_is_no_first_start, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_log_may_live_elsewhere, setup, teardown),
        cmocka_unit_test_setup_teardown(a_relative_path_with_a_slash_at_its_end, setup, teardown),
        cmocka_unit_test_setup_teardown(etcds_directory_is_left_alone, setup, teardown),
        cmocka_unit_test_setup_teardown(what_cannot_be_made_is_named, setup, teardown),
        cmocka_unit_test_setup_teardown(data_do_not_go_on_without_their_log, setup, teardown),
        cmocka_unit_test_setup_teardown(what_a_killed_process_left_is_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(the_database_of_a_killed_first_start_is_made_durable, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
