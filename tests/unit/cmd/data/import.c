/* Revisions are moved on only by who also says what becomes of those between, as in etcdutl. */
#include "cmd/data/import.h"

#include "cmd/common/cmd.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* What the options of "moat import" come to: the bump, or the sentence. */
static uint64_t bump(const char *const *words, size_t n, struct err *err)
{
    struct flag_values flags = {0};
    struct flag_args args = {0};
    struct restore_options opt = {0};
    *err = (struct err){0};
    command_flags(&moat_program, command_at(&moat_program, "import"), &flags);
    enum rc rc = flag_values_parse(&flags, (int)n, (char **)(uintptr_t)words, &args, err);
    assert_int_equal(rc, RC_OK);
    rc = import_bump(&flags, &opt, err);
    assert_int_equal(rc, err->rc);
    flag_args_fini(&args);
    flag_values_fini(&flags);
    return opt.import.bump_revision;
}

static void test_both_options_or_neither(void **state)
{
    (void)state;
    static const char *const words[] = {"--bump-revision=5", "--mark-compacted"};
    static const char *const none[] = {"--bump-revision=0", "--mark-compacted=false"};
    static const char *const much[] = {"--bump-revision=9223372036854775808", "--mark-compacted"};
    struct err err;
    assert_int_equal(bump(words, 0, &err), 0);
    assert_int_equal(err.rc, RC_OK);
    assert_int_equal(bump(words, 2, &err), 5);
    assert_int_equal(err.rc, RC_OK);
    assert_int_equal(bump(none, 2, &err), 0);
    assert_int_equal(err.rc, RC_OK);
    bump(words, 1, &err);
    assert_string_equal(err.text, "--mark-compacted required if --bump-revision > 0");
    bump(words + 1, 1, &err);
    assert_string_equal(err.text, "--mark-compacted cannot be used without --bump-revision");
    bump(much, 2, &err);
    assert_int_equal(err.rc, RC_LIMIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_options_or_neither),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
