/* The client directory is private, is read as it was written, and never replaces another's. */
#include "setup/profile/profile.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"
#include "setup/profile/renew.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <fcntl.h>
#include <ftw.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOBODY 65534

static char scratch[32];
static const struct slice urls[] = {SLICE_INIT("https://a:2379"), SLICE_INIT("https://[::1]:1")};

/* NOLINTBEGIN(concurrency-mt-unsafe): this program has one thread */

static int set_up(void **state)
{
    (void)state;
    umask(0);
    snprintf(scratch, sizeof(scratch), "/tmp/moat-profile-XXXXXX");
    return !mkdtemp(scratch) || chdir(scratch) != 0 || setenv("XDG_STATE_HOME", scratch, 1) != 0;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st;
    (void)kind;
    (void)at;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    return chdir("/") != 0 || nftw(scratch, remove_one, 8, FTW_DEPTH | FTW_PHYS) != 0;
}

/* NOLINTEND(concurrency-mt-unsafe) */

static struct profile_contents contents(const char *cluster, const char *user, const char *key)
{
    return (struct profile_contents){
        .settings = {.cluster = cluster, .user = user, .endpoints = urls, .endpoints_n = 2},
        .cert = SLICE_LIT("cert"),
        .key = slice_str(key),
        .servers = SLICE_LIT("servers")};
}

static struct stat stat_of(const char *path)
{
    struct stat st;
    assert_int_equal(lstat(path, &st), 0);
    return st;
}

static void put(const char *path, const char *text)
{
    assert_int_equal(atomic_file_write(path, slice_str(text), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
}

static void expect(const char *path, const char *text)
{
    AUTO(buf_fini) struct buf got = {0};
    assert_int_equal(atomic_file_read(path, &got, NULL), RC_OK);
    buf_append_u8(&got, '\0');
    assert_string_equal((const char *)got.p, text);
}

static void test_what_was_written_is_read_back(void **state)
{
    AUTO(profile_fini) struct profile p = {0};
    struct profile_contents c = contents("0123", "a \"b\": #<\xc3\xa9>\\", "key");
    (void)state;
    c.settings.ssh_url = "u@%h";
    c.settings.ssh_id = "/etc/moat/ssh_key";
    assert_int_equal(profile_write("x/d", &c, NULL), RC_OK);
    assert_int_equal(stat_of("x/d").st_mode & 0777, 0700);
    assert_int_equal(stat_of("x/d/key.pem").st_mode & 0777, 0600);
    assert_int_equal(profile_read(&p, "x/d", NULL), RC_OK);
    assert_string_equal(p.settings.user, c.settings.user);
    assert_string_equal(p.settings.cluster, "0123");
    assert_string_equal(p.settings.ca_dir, "");
    assert_int_equal(p.settings.endpoints_n, 2);
    expect(p.key, "key");

    assert_int_equal(profile_set_endpoints(&p, &urls[1], 1, NULL), RC_OK);
    assert_int_equal(profile_set_endpoints(&p, urls, 0, NULL), RC_INVALID);
    assert_int_equal(profile_set_cert(&p, SLICE_LIT("other"), SLICE_LIT("no"), NULL), RC_AGAIN);
    assert_int_equal(profile_set_cert(&p, SLICE_LIT("cert"), SLICE_LIT("new"), NULL), RC_OK);
    profile_fini(&p);
    assert_int_equal(profile_read(&p, "x/d", NULL), RC_OK);
    assert_int_equal(p.settings.endpoints_n, 1);
    assert_true(slice_eq(p.settings.endpoints[0], urls[1]));
    assert_string_equal(p.settings.ssh_url, "u@%h");
    assert_string_equal(p.settings.ssh_id, "/etc/moat/ssh_key");
    expect(p.cert, "new");
}

static void test_the_files_of_others_are_not_replaced(void **state)
{
    const struct profile_contents first = contents("1", "ann", "first");
    const struct profile_contents foreign = contents("2", "ann", "foreign");
    struct profile_contents bob = contents("1", "bob", "bob");
    struct err err = {0};
    (void)state;
    assert_int_equal(profile_write("d", &first, NULL), RC_OK);
    assert_int_equal(profile_check("d", &foreign, NULL), RC_FOREIGN);
    assert_int_equal(profile_write("d", &foreign, &err), RC_FOREIGN);
    assert_non_null(strstr(err.text, "another cluster, at https://a:2379"));
    assert_int_equal(profile_write("d", &bob, NULL), RC_EXISTS);
    expect("d/key.pem", "first");
    bob.replace_user = true;
    assert_int_equal(profile_write("d", &bob, NULL), RC_OK);
    expect("d/key.pem", "bob");

    put("d/client.yaml", "[");
    assert_int_equal(profile_write("d", &bob, NULL), RC_EXISTS);
    assert_int_equal(unlink("d/client.yaml"), 0);
    assert_int_equal(profile_write("d", &first, NULL), RC_EXISTS);
    expect("d/key.pem", "bob");
}

static void test_an_interrupted_write_can_be_repeated(void **state)
{
    AUTO(profile_fini) struct profile p = {0};
    const struct profile_contents c = contents("1", "ann", "key");
    (void)state;
    assert_int_equal(profile_write("d", &c, NULL), RC_OK);
    assert_int_equal(rename("d/cert.pem", "d/cert.pem.part"), 0);
    assert_int_equal(profile_read(&p, "d", NULL), RC_CORRUPT);
    assert_int_equal(profile_write("d", &c, NULL), RC_OK);
    expect("d/cert.pem", "cert");
}

static void test_links_are_not_followed_and_a_groups_access_is_kept(void **state)
{
    const struct profile_contents c = contents("1", "ann", "key");
    (void)state;
    assert_int_equal(profile_write("d", &c, NULL), RC_OK);
    put("victim", "untouched");
    assert_int_equal(unlink("d/cert.pem"), 0);
    assert_int_equal(symlink("../victim", "d/cert.pem"), 0);
    assert_int_equal(symlink("../victim", "d/key.pem.part"), 0);
    assert_int_equal(chmod("d/key.pem", 0640), 0);
    assert_int_equal(profile_write("d", &c, NULL), RC_OK);
    expect("victim", "untouched");
    assert_int_equal(stat_of("d/key.pem").st_mode & 0777, 0640);
    assert_int_equal(chmod("d/key.pem", 0644), 0);
    assert_int_equal(profile_write("d", &c, NULL), RC_OK);
    assert_int_equal(stat_of("d/key.pem").st_mode & 0777, 0600);
}

static void test_root_gives_a_directory_to_another_account(void **state)
{
    struct profile_contents c = contents("1", "ann", "key");
    (void)state;
    assert_int_equal(mkdir("home", 0755), 0);
    if (geteuid() != 0 || chown("home", NOBODY, NOBODY) != 0)
        skip();
    c.owned = true;
    c.uid = c.gid = NOBODY;
    assert_int_equal(profile_write("home/.config/moat", &c, NULL), RC_OK);
    assert_int_equal(stat_of("home/.config").st_uid, NOBODY);
    assert_int_equal(stat_of("home/.config/moat/key.pem").st_uid, NOBODY);
    assert_int_equal(profile_write("etc/moat", &c, NULL), RC_OK);
    assert_int_equal(stat_of("etc").st_uid, 0);
    assert_int_equal(stat_of("etc").st_mode & 0777, 0755);
    assert_int_equal(profile_write("etc", &c, NULL), RC_EXISTS);
    assert_int_equal(symlink("../etc", "home/link"), 0);
    assert_int_equal(lchown("home/link", NOBODY, NOBODY), 0);
    assert_int_equal(profile_write("home/link/new", &c, NULL), RC_PERMISSION);
}

/* The child holds the directory's lock, so the swap happens after the directory is opened. */
static void test_a_swapped_path_gives_no_full_directory_away(void **state)
{
    struct profile_contents c = contents("1", "ann", "key");
    int status = -1;
    (void)state;
    assert_int_equal(mkdir("home", 0755), 0);
    if (geteuid() != 0 || chown("home", NOBODY, NOBODY) != 0)
        skip();
    assert_int_equal(atomic_file_make_dir("home/d/of-root", NULL), RC_OK);
    int lock = open("home/d", O_RDONLY | O_CLOEXEC);
    int events = inotify_init1(IN_CLOEXEC);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    assert_true(inotify_add_watch(events, "home/d", IN_OPEN) >= 0);
    pid_t child = fork();
    if (child == 0) {
        char event[512];
        _exit(read(events, event, sizeof(event)) <= 0 || rename("home/d", "home/full") != 0 ||
              mkdir("home/d", 0755) != 0);
    }
    close(lock);
    close(events);
    c.owned = true;
    c.uid = c.gid = NOBODY;
    assert_int_not_equal(profile_write("home/d", &c, NULL), RC_OK);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(stat_of("home/full").st_uid, 0);
}

static enum rc parse(struct slice text, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct profile_settings s;
    return profile_parse(text, &arena, &s, err);
}

static void test_settings_as_people_save_them(void **state)
{
    static const char good[] = "\xef\xbb\xbfuser: ann \r\nlater: {a: 1}\r\n"
                               "endpoints:\r\n- ' https://a:1 '\r\n";
    static const char *const bad[][2] = {
        {"", "\"endpoints\" is missing"},
        {"endpoints: [https://a:1]", "\"user\" is missing"},
        {"user: [a]", "line 1: user must be a string"},
        {"user: a\nendpoints: https://a:1", "line 2: endpoints must be a list"},
        {"user: a\nendpoints: [http://a:1]", "https://HOST:PORT"},
        {"user: a\nendpoints: ['https://a:1,https://b:1']", "https://HOST:PORT"},
        {"user: \"a\\0\"", "NUL"},
    };
    (void)state;
    assert_int_equal(parse(slice_str(good), NULL), RC_OK);
    for (size_t n = 0; n < strlen(good) - 2; n++)
        assert_int_equal(parse(slice_of(good, n), NULL), RC_MALFORMED);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct err err = {0};
        assert_int_equal(parse(slice_str(bad[i][0]), &err), RC_MALFORMED);
        assert_non_null(strstr(err.text, bad[i][1]));
    }
}

static void test_each_directory_is_remembered_once(void **state)
{
    (void)state;
    assert_int_equal(renew_remember("/one", NULL), RC_OK);
    assert_int_equal(renew_remember("/t w o/", NULL), RC_OK);
    assert_int_equal(renew_remember("/one/", NULL), RC_OK);
    assert_int_equal(renew_remember("/a\n/b", NULL), RC_INVALID);
    expect("moat/client-dirs", "/one\n/t w o\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_what_was_written_is_read_back),
        TEST(test_the_files_of_others_are_not_replaced),
        TEST(test_an_interrupted_write_can_be_repeated),
        TEST(test_links_are_not_followed_and_a_groups_access_is_kept),
        TEST(test_root_gives_a_directory_to_another_account),
        TEST(test_a_swapped_path_gives_no_full_directory_away),
        TEST(test_settings_as_people_save_them),
        TEST(test_each_directory_is_remembered_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
