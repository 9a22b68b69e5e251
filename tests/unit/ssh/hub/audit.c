/* The chain holds through floods, crashes, a full disk and rotation, and says what it lacks. */
#include "ssh/hub/audit.h"

#include "core/os/chain_log.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sys/resource.h>
#include <unistd.h>

static uint64_t now_ms;
static char path[32];
static char last[AUDIT_LINE_MAX];
static struct audit *audit;

static uint64_t now_ns(struct clock *c)
{
    (void)c;
    return now_ms * NS_PER_MS;
}

static struct env env = {.clock = &(struct clock){now_ns, now_ns}};

static int set_up(void **state)
{
    (void)state;
    now_ms = 1000000000123;
    snprintf(path, sizeof(path), "/tmp/moat-audit-XXXXXX");
    close(mkstemp(path));
    return (int)audit_open(&env, path, &audit, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    audit_close(audit);
    return unlink(path);
}

static void note(enum audit_kind kind, unsigned times)
{
    while (times-- > 0)
        audit_write(audit, &(struct audit_event){.kind = kind});
}

static enum rc keep(void *arg, struct slice json, struct err *err)
{
    (void)err;
    snprintf(arg, sizeof(last), "%.*s", (int)json.n, (const char *)json.p);
    return RC_OK;
}

static void assert_chain(size_t lines, const char *in_last)
{
    AUTO(chain_log_close) struct chain_log r = {0};
    assert_int_equal(chain_log_open(&r, path, CHAIN_LOG_READ, keep, last, NULL), RC_OK);
    assert_int_equal(r.lines, lines);
    if (!strstr(last, in_last))
        fail_msg("%s", last);
}

static void test_an_event_is_one_line_whatever_it_holds(void **state)
{
    (void)state;
    audit_write(audit, &(struct audit_event){AUDIT_CLOSE, 7, .account = "a\"\n", .bytes_in = 1,
                                             .duration_ms = 3});
    assert_chain(1, "{\"time\":\"2001-09-09T01:46:40.123Z\",\"event\":\"close\",\"session\":7,"
                    "\"account\":\"a\\\"\\n\",\"bytes_in\":1,\"bytes_out\":0,\"duration_ms\":3}");
}

static void test_strangers_are_rationed_and_crowd_out_nobody(void **state)
{
    (void)state;
    note(AUDIT_LOGIN_DENIED, AUDIT_BURST + 70);
    note(AUDIT_DENIED, 1);
    assert_chain(AUDIT_BURST + 1, "\"denied\",\"omitted\":70}");
    now_ms += AUDIT_LOGIN_DENIED_MS;
    note(AUDIT_LOGIN_DENIED, 5);
    audit_close(audit);
    audit = NULL;
    assert_chain(AUDIT_BURST + 3, "\"stop\",\"omitted\":4}");
}

static void test_one_key_does_not_use_up_the_ration_of_all(void **state)
{
    (void)state;
    for (unsigned i = 0; i < AUDIT_BURST + 5; i++)
        audit_write(audit, &(struct audit_event){AUDIT_DENIED, .key = "loud"});
    audit_write(audit, &(struct audit_event){AUDIT_DENIED, .key = "quiet"});
    assert_chain(AUDIT_BURST + 1, "\"quiet\",\"omitted\":5}");
}

static void test_the_next_hub_goes_on_before_a_torn_line(void **state)
{
    (void)state;
    note(AUDIT_LOGIN, 3);
    assert_int_equal(audit_open(&env, path, &audit, NULL), RC_LOCKED);
    audit_close(audit);
    assert_chain(3, "login");
    assert_int_equal(truncate(path, (off_t)(2 * (CHAIN_LOG_HASH_LEN + 2 + strlen(last)) + 9)), 0);
    assert_int_equal(audit_open(&env, path, &audit, NULL), RC_OK);
    note(AUDIT_LOGIN, 1);
    assert_chain(3, "\"torn_bytes\":9}");
}

static void note_with_room(rlim_t bytes, unsigned times)
{
    struct rlimit before;
    (void)signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &before);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){bytes, before.rlim_max});
    note(AUDIT_LOGIN, times);
    setrlimit(RLIMIT_FSIZE, &before);
}

static void test_what_a_full_disk_loses_is_counted(void **state)
{
    (void)state;
    note_with_room(0, 3);
    note(AUDIT_LOGIN, 1);
    assert_chain(1, "\"lost\":3");
    note_with_room(CHAIN_LOG_HASH_LEN + strlen(last) + 20, 5);
    note(AUDIT_LOGIN, 1);
    assert_chain(3, "\"lost\":4}");
}

static void test_a_file_that_was_emptied_names_what_it_follows(void **state)
{
    (void)state;
    AUTO(chain_log_close) struct chain_log before = {0};
    note(AUDIT_LOGIN, 2);
    assert_int_equal(chain_log_open(&before, path, CHAIN_LOG_READ, keep, last, NULL), RC_OK);
    assert_int_equal(truncate(path, 0), 0);
    note(AUDIT_LOGIN, 1);
    assert_chain(1, before.hash);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_an_event_is_one_line_whatever_it_holds),
        TEST(test_strangers_are_rationed_and_crowd_out_nobody),
        TEST(test_one_key_does_not_use_up_the_ration_of_all),
        TEST(test_the_next_hub_goes_on_before_a_torn_line),
        TEST(test_what_a_full_disk_loses_is_counted),
        TEST(test_a_file_that_was_emptied_names_what_it_follows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
