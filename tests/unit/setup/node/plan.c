/* A stored plan is read back, and a damaged one is refused. */
#include "setup/node/plan.h"

#include "setup/command/setup.h"

#include "core/os/atomic_file.h"
#include "setup/profile/places.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static const char sample[] =
    "{\"step\":\"configured\",\"invitation\":\"0badcafe\",\"cluster\":\"0123456789abcdef\","
    "\"name\":\"etcd-2\",\"address\":\"fd00::2\",\"client_port\":2379,\"peer_port\":2380,"
    "\"ssh_url\":\"peer@%h\",\"member_id\":\"8e9e05c52164694d\"}\n";

static enum rc load(struct setup *s, struct slice text, struct plan *out, struct buf *saved)
{
    char dir[] = "/tmp/moat-plan-XXXXXX";
    assert_non_null(mkdtemp(dir));
    const char *path = setup_text(s, "%s/" PLACES_PLAN_FILE, dir);
    if (text.p)
        assert_int_equal(atomic_file_write(path, text, ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    enum rc rc = plan_load(s, dir, out, &s->err);
    if (saved) {
        assert_int_equal(plan_save(s, dir, out), RC_OK);
        assert_int_equal(atomic_file_read(path, saved, NULL), RC_OK);
    }
    (void)unlink(path);
    assert_int_equal(rmdir(dir), 0);
    return rc;
}

static void the_sample_is_read_and_written_unchanged(void **state)
{
    (void)state;
    struct setup s = {0};
    struct plan p;
    AUTO(buf_fini) struct buf saved = {0};
    assert_int_equal(load(&s, slice_str(sample), &p, &saved), RC_OK);
    assert_int_equal(p.progress, PLAN_CONFIGURED);
    assert_int_equal(p.member_id, 0x8e9e05c52164694dULL);
    assert_string_equal(plan_url(&s, &p, p.peer_port), "https://[fd00::2]:2380");
    assert_true(slice_is(buf_slice(&saved), sample));
    (void)setup_end(&s, RC_OK);
}

static void a_missing_file_is_no_plan_and_a_truncated_one_is_damaged(void **state)
{
    (void)state;
    struct setup s = {0};
    struct plan p;
    assert_int_equal(load(&s, (struct slice){0}, &p, NULL), RC_OK);
    assert_int_equal(p.progress, PLAN_NONE);
    assert_string_equal(p.invitation, "");
    for (size_t n = 0; n < strlen(sample) - 1; n += 7)
        assert_int_equal(load(&s, slice_of(sample, n), &p, NULL), RC_CORRUPT);
    (void)setup_end(&s, RC_OK);
}

static void expect_cause(const char *fields, const char *cause)
{
    struct setup s = {0};
    struct plan p;
    const char *text = setup_text(&s, "{%s\"name\":\"a\",\"address\":\"::1\"}", fields);
    assert_int_equal(load(&s, slice_str(text), &p, NULL), RC_OK);
    assert_int_equal(plan_check_possible(&s, "d", &p), cause ? RC_CORRUPT : RC_OK);
    assert_true(!cause || strstr(s.err.text, cause));
    setup_forget(&s);
    (void)setup_end(&s, RC_OK);
}

static void a_plan_that_no_release_writes_is_refused_with_the_cause(void **state)
{
    (void)state;
    expect_cause("", "d/setup.json, because it records no step");
    expect_cause("\"step\":\"failed\",", "without an invitation never reaches the step \"failed");
    expect_cause("\"step\":\"staged\",\"invitation\":\"1\",", "with an invitation never reaches");
    expect_cause("\"step\":\"done\",\"operation\":\"join\",", "has no operation \"join\"");
    expect_cause("\"step\":\"done\",\"invitation\":\"1\",\"operation\":\"init\",", "no operation");
    expect_cause("\"step\":\"begun\",\"invitation\":\"1\",\"operation\":\"join\",", NULL);
    expect_cause("\"step\":\"begun\",\"operation\":\"init\",", NULL);
    expect_cause("\"step\":\"staged\",\"operation\":\"restore\",", NULL);
    expect_cause("\"step\":\"done\",\"operation\":\"move\",", NULL);
    expect_cause("\"step\":\"failed\",\"invitation\":\"1\",\"operation\":\"leave\",", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_sample_is_read_and_written_unchanged),
        cmocka_unit_test(a_missing_file_is_no_plan_and_a_truncated_one_is_damaged),
        cmocka_unit_test(a_plan_that_no_release_writes_is_refused_with_the_cause),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
