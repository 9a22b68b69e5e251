/* Command lines and environment files are read as the programs that use them read them. */
#include "etcd/review/origin.h"

#include "core/base/mem.h"

#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const char file[] = "# A=no\n; A=no\nA=1\n B = two words \r\nC=\"x \\\" y\"\nD='a\\b'\n"
                           "junk\nE=one\\\ntwo\nA=3\nF=\"open";

static void an_environment_file_is_read_as_systemd_reads_it(void **state)
{
    (void)state;
    static const char *const wanted[] = {"A=3",    "B=two words", "C=x \" y",
                                         "D=a\\b", "E=onetwo",    "F=open"};
    AUTO(origin_fini) struct origin o;
    origin_init(&o);
    origin_append_variables(&o, &o.env, slice_str(file));
    assert_int_equal(o.env.n, ARRAY_LEN(wanted));
    for (size_t i = 0; i < ARRAY_LEN(wanted); i++)
        assert_string_equal(o.env.v[i], wanted[i]);
}

static void a_truncated_file_gives_only_assignments(void **state)
{
    (void)state;
    for (size_t n = 0; n < sizeof(file); n++) {
        AUTO(origin_fini) struct origin o;
        origin_init(&o);
        origin_append_variables(&o, &o.env, slice_of(file, n));
        for (size_t i = 0; i < o.env.n; i++)
            assert_int_equal(o.env.v[i][1], '=');
    }
}

static void the_last_flag_counts(void **state)
{
    (void)state;
    static const char *const words[] = {"etcd", "--name=a", "-name", "b", "--names=c"};
    AUTO(origin_fini) struct origin o;
    origin_init(&o);
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        origin_append(&o, &o.args, slice_str(words[i]));
    assert_string_equal(origin_flag(&o, "name"), "b");
    assert_null(origin_flag(&o, "nam"));
}

static void a_relative_path_needs_the_working_directory(void **state)
{
    (void)state;
    AUTO(origin_fini) struct origin o;
    assert_true(origin_of_process(&o, getpid()));
    o.cwd = "/srv";
    AUTO(mem_free_at) char *path = origin_path(&o, "./a");
    assert_string_equal(path, "/srv/a");
    o.cwd = NULL;
    assert_null(origin_path(&o, "a"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_environment_file_is_read_as_systemd_reads_it),
        cmocka_unit_test(a_truncated_file_gives_only_assignments),
        cmocka_unit_test(the_last_flag_counts),
        cmocka_unit_test(a_relative_path_needs_the_working_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
