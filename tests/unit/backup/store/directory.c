/* The directory target. */
#include "scratch.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static enum rc collect(void *arg, const struct backup_store_entry *entry)
{
    assert_true(entry->modified_s > 0);
    buf_printf(arg, "%s=%u ", entry->name, (unsigned)entry->size);
    return strcmp(entry->name, "stop") == 0 ? RC_END : RC_OK;
}

static void expect_list(struct backup_store *s, const char *prefix, const char *after,
                        const char *expected)
{
    AUTO(buf_fini) struct buf got = {0};
    assert_int_equal(backup_store_list(s, prefix, after, collect, &got, NULL), RC_OK);
    buf_append_u8(&got, 0);
    assert_string_equal((char *)got.p, expected);
}

static void a_listing_is_in_bytewise_order_like_that_of_s3(void **state)
{
    static const char *const names[] = {"a0", "a/z", "a/b/c", "a-1", "a/b.1", "stop", "z"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        scratch_put(*state, names[i], names[i]);
    assert_int_equal(mkdir("top/lost+found", 0), 0);
    assert_int_equal(mkfifo("top/a/fifo", 0600), 0);
    assert_int_equal(symlink("..", "top/a/loop"), 0);
    assert_int_equal(link("top/z", "top/.upload-1"), 0);
    expect_list(*state, NULL, NULL, "a-1=3 a/b.1=5 a/b/c=5 a/z=3 a0=2 stop=4 ");
    expect_list(*state, "a/b", "", "a/b.1=5 a/b/c=5 ");
    expect_list(*state, "a", "a/b/b", "a/b/c=5 a/z=3 a0=2 ");
    expect_list(*state, "a/", "a/b/c", "a/z=3 ");
    expect_list(*state, "none/", NULL, "");
}

static void a_read_appends_and_respects_its_limit(void **state)
{
    AUTO(buf_fini) struct buf got = {0};
    struct err err = {0};
    scratch_put(*state, "a", "12345");
    assert_int_equal(mkfifo("top/fifo", 0600), 0);
    assert_int_equal(backup_store_get_start(*state, "a", 2, &got, &err), RC_OK);
    assert_int_equal(backup_store_get_start(*state, "a", 9, &got, &err), RC_OK);
    scratch_expect_error(backup_store_get(*state, "a", 4, &got, &err), RC_LIMIT, &err, "4 bytes");
    scratch_expect_error(backup_store_get(*state, "b", 4, &got, &err), RC_NOT_FOUND, &err, "top/b");
    assert_int_equal(backup_store_get(*state, "fifo", 4, &got, NULL), RC_NOT_FOUND);
    assert_true(slice_is(buf_slice(&got), "1212345"));
}

static void a_missing_directory_is_neither_empty_nor_created(void **state)
{
    struct buf got = {0};
    struct err err = {0};
    scratch_put(*state, "t/log/1", "x");
    assert_int_equal(backup_store_delete(*state, "t/log/1", &err), RC_OK);
    assert_int_equal(backup_store_delete(*state, "t/log/1", &err), RC_OK);
    assert_int_equal(rmdir("top"), 0); /* the empty subdirectories are gone, too */
    scratch_expect_error(backup_store_put(*state, "a", SLICE_LIT("x"), &err), RC_INVALID, &err,
                         "is mounted");
    assert_int_equal(backup_store_get(*state, "a", 1, &got, NULL), RC_INVALID);
    assert_int_equal(backup_store_list(*state, "", "", collect, &got, NULL), RC_INVALID);
}

static void a_full_disk_leaves_no_partial_object(void **state)
{
    struct rlimit before;
    struct err err = {0};
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){2, before.rlim_max}), 0);
    enum rc rc = backup_store_put(*state, "t/a", SLICE_LIT("12345"), &err);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    scratch_expect_error(rc, RC_NO_SPACE, &err, "moat backup prune");
    assert_int_equal(rmdir("top"), 0);
}

static struct stat stat_of(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return st;
}

static void files_are_private_unless_the_directory_is_shared_with_a_group(void **state)
{
    assert_int_equal(chmod("top", 0755), 0);
    scratch_put(*state, "private/a", "x");
    assert_int_equal(stat_of("top/private").st_mode & 07777, 0700);
    assert_int_equal(stat_of("top/private/a").st_mode & 07777, 0600);
    assert_int_equal(chmod("top", 0750), 0);
    scratch_put(*state, "shared/a", "x");
    assert_int_equal(stat_of("top/shared").st_mode & 07777, 0750);
    assert_int_equal(stat_of("top/shared/a").st_mode & 07777, 0640);
}

static void root_writes_as_the_owner_and_follows_no_link(void **state)
{
    if (chown("top", 12345, 12345) != 0) {
        print_message("# skipped: only root can give a directory to another account\n");
        skip();
    }
    scratch_put(*state, "drill/a", "x");
    assert_int_equal(stat_of("top/drill").st_uid, 12345);
    assert_int_equal(stat_of("top/drill/a").st_uid, 12345);
    assert_int_equal(symlink("..", "top/link"), 0);
    assert_int_not_equal(backup_store_put(*state, "link/b", SLICE_LIT("x"), NULL), RC_OK);
    assert_int_not_equal(access("b", F_OK), 0);
}

/* Returns 2 if /proc cannot be hidden. Without /proc, uploads need names, as they do on NFS. */
static int put_without_proc(struct backup_store *s)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("none", "/proc", "tmpfs", 0, NULL) != 0)
        return 2;
    return backup_store_put(s, "t/a", SLICE_LIT("x"), NULL) != RC_OK ||
           backup_store_put(s, "t/a", SLICE_LIT("yy"), NULL) != RC_EXISTS;
}

static void named_uploads_replace_nothing_and_old_ones_are_removed(void **state)
{
    int status = 0;
    assert_int_equal(mknod("top/.upload-old", S_IFREG | 0600, 0), 0);
    assert_int_equal(mknod("top/.upload-new", S_IFREG | 0600, 0), 0);
    assert_int_equal(utimensat(AT_FDCWD, "top/.upload-old", (struct timespec[2]){0}, 0), 0);
    pid_t pid = fork();
    if (pid == 0)
        _exit(put_without_proc(*state));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 2) {
        print_message("# skipped: hiding /proc needs the right to mount\n");
        skip();
    }
    assert_int_equal(status, 0);
    expect_list(*state, NULL, NULL, "t/a=1 ");
    assert_int_equal(backup_store_delete(*state, "t/a", NULL), RC_OK);
    assert_int_equal(unlink("top/.upload-new"), 0);
    assert_int_equal(rmdir("top"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRATCH_TEST(a_listing_is_in_bytewise_order_like_that_of_s3),
        SCRATCH_TEST(a_read_appends_and_respects_its_limit),
        SCRATCH_TEST(a_missing_directory_is_neither_empty_nor_created),
        SCRATCH_TEST(a_full_disk_leaves_no_partial_object),
        SCRATCH_TEST(files_are_private_unless_the_directory_is_shared_with_a_group),
        SCRATCH_TEST(root_writes_as_the_owner_and_follows_no_link),
        SCRATCH_TEST(named_uploads_replace_nothing_and_old_ones_are_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
