/* Each kind of service. A script in PATH records the calls of systemctl, and this program is its
 * own foreground service. tests/deb uses a real systemd. */
#include "setup/service/service.h"

#include "core/os/atomic_file.h"
#include "core/os/notify.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define USER_UNIT "my settings/systemd/user/a.service"

static struct setup s;
static char *dir;

static void put_script(const char *name, const char *body)
{
    const char *text = setup_text(&s, "#!/bin/sh\n%s\n", body);
    assert_int_equal(atomic_file_write(name, slice_str(text), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    assert_int_equal(chmod(name, 0700), 0);
}

static const char *text_of(const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    assert_int_equal(atomic_file_read(path, &text, NULL), RC_OK);
    return arena_string(&s.arena, buf_slice(&text));
}

static const char *advice_for(const struct service *v)
{
    service_advise_log(v);
    return arena_string(&s.arena, buf_slice(&s.advice));
}

static int enter_scratch(void **state)
{
    (void)state;
    s = (struct setup){0};
    dir = setup_text(&s, "/tmp/moat-service-XXXXXX");
    if (!mkdtemp(dir) || chdir(dir) != 0)
        return 1;
    put_script("systemctl", "{ printf '<%s>' \"$@\"; echo; } >>calls");
    const char *config = setup_text(&s, "%s/my settings", dir);
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    return setenv("PATH", dir, 1) != 0 || setenv("XDG_CONFIG_HOME", config, 1) != 0;
}

static int leave_scratch(void **state)
{
    (void)state;
    bool removed = chdir("/") == 0 && tool_try(ARGV("/bin/rm", "-r", dir));
    setup_free(&s);
    return !removed;
}

static void a_user_unit_is_linked_from_a_path_with_a_blank(void **state)
{
    (void)state;
    struct service v = {&s, SERVICE_USER, "a.service", ARGV("tunnel", "-F", "/my files/a", "a")};
    assert_int_equal(service_enable(&v), RC_OK);
    assert_string_equal(
        text_of("calls"),
        setup_text(&s, "<--user><link><%s/" USER_UNIT ">\n<--user><enable><a.service>\n", dir));
    assert_non_null(strstr(text_of(USER_UNIT), "\" tunnel -F \"/my files/a\" a\n"));
    assert_int_equal(service_remove(&v), RC_OK);
    assert_int_equal(access(USER_UNIT, F_OK), -1);
}

static void an_argument_that_systemd_would_expand_is_refused(void **state)
{
    (void)state;
    struct service v = {&s, SERVICE_USER, "a.service", ARGV("tunnel", "%h")};
    assert_int_equal(service_enable(&v), RC_INVALID);
    assert_int_equal(access(USER_UNIT, F_OK), -1);
}

static void a_system_unit_is_enabled_without_writing_it(void **state)
{
    (void)state;
    struct service v = {&s, SERVICE_SYSTEM, "a.service"};
    assert_int_equal(service_enable(&v), RC_OK);
    assert_int_equal(service_restart(&v), RC_OK);
    assert_string_equal(text_of("calls"), "<enable><a.service>\n<restart><a.service>\n");
    assert_int_equal(access(USER_UNIT, F_OK), -1);
}

static void a_failed_unit_is_reported_with_its_journal(void **state)
{
    (void)state;
    struct service v = {&s, SERVICE_USER, "a.service"};
    put_script("systemctl", "echo first >&2; echo second; exit 1");
    put_script("journalctl", "printf '<%s>' \"$@\"");
    assert_int_equal(service_start(&v), RC_IO);
    assert_string_equal(s.err.text, "`systemctl --user start a.service` failed: first");
    assert_non_null(strstr(advice_for(&v), "<-u><a.service><--user>\nTo read the whole log, run: "
                                           "journalctl -u a.service --user\n"));
}

static void a_child_is_started_once_and_a_failure_shows_only_its_new_log(void **state)
{
    (void)state;
    struct service v = {&s, .args = ARGV("serve"), .title = "the child", .log = "log"};
    assert_int_equal(service_enable(&v), RC_OK);
    assert_int_equal(service_start(&v), RC_OK);
    assert_int_equal(service_start(&v), RC_OK);
    assert_true(service_is_running(&v));
    assert_string_equal(text_of("log"), "serve\n");
    v.args = ARGV("fail at once");
    assert_int_equal(service_restart(&v), RC_IO);
    assert_false(service_is_running(&v));
    assert_string_equal(s.err.text, "the child did not start");
    assert_string_equal(advice_for(&v), "  | fail at once\nThe whole log is in log.\n");
    assert_int_equal(access("calls", F_OK), -1);
}

static int run_as_child(const char *command)
{
    fprintf(stderr, "%s\n", command);
    if (strcmp(command, "serve") == 0 && notify_send(NOTIFY_READY) == RC_OK)
        pause();
    return 1;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, enter_scratch, leave_scratch)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_user_unit_is_linked_from_a_path_with_a_blank),
        TEST(an_argument_that_systemd_would_expand_is_refused),
        TEST(a_system_unit_is_enabled_without_writing_it),
        TEST(a_failed_unit_is_reported_with_its_journal),
        TEST(a_child_is_started_once_and_a_failure_shows_only_its_new_log),
    };
    return argc > 1 ? run_as_child(argv[1]) : cmocka_run_group_tests(tests, NULL, NULL);
}
