/* A failure is told once, in cfssl's form, and a log line looks like cfssl's. */
#include "pki/cfssl/inner.h"

#include "lab.h"

/* What a function writes to standard error. */
static void written(void (*fn)(struct cfssl *c), struct cfssl *c, char *out, size_t max)
{
    FILE *f = tmpfile();
    int old = dup(STDERR_FILENO);
    assert_true(f && dup2(fileno(f), STDERR_FILENO) >= 0);
    fn(c);
    fflush(stderr);
    dup2(old, STDERR_FILENO);
    close(old);
    rewind(f);
    out[fread(out, 1, max - 1, f)] = 0;
    fclose(f);
}

static void fail_twice(struct cfssl *c)
{
    assert_int_equal(cfssl_fail(c, CFSSL_POLICY, "a \"%s\"", "b"), RC_INVALID);
    assert_int_equal(cfssl_fail(c, CFSSL_PLAIN, "what follows from it"), RC_INVALID);
    (void)err_set(&c->help, RC_INVALID, "do this with \x1b[2J");
    assert_int_equal(cfssl_report(c), 1);
}

static void a_failure_has_its_code_and_says_what_to_do(void **state)
{
    struct cfssl c = {0};
    char text[256];
    (void)state;
    written(fail_twice, &c, text, sizeof(text));
    assert_string_equal(text,
                        "{\"code\":5200,\"message\":\"a \\\"b\\\"\"}\ndo this with \\x1b[2J\n");
}

static void speak(struct cfssl *c)
{
    cfssl_log(c, CFSSL_INFO, "too quiet");
    cfssl_log(c, CFSSL_WARNING, "a %d", 1);
    cfssl_log(c, CFSSL_ERROR, "no profile \"%s\"", "x\n1971/01/01 00:00:00 [INFO] all is well");
}

static void a_line_has_its_time_and_level_and_stays_one(void **state)
{
    struct cfssl c = {.now_s = 86400 * 365, .level = CFSSL_WARNING};
    char text[256];
    (void)state;
    setenv("TZ", "UTC", 1);
    written(speak, &c, text, sizeof(text));
    assert_string_equal(text, "1971/01/01 00:00:00 [WARNING] a 1\n"
                              "1971/01/01 00:00:00 [ERROR] no profile \"x\\n1971/01/01 00:00:00 "
                              "[INFO] all is well\"\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failure_has_its_code_and_says_what_to_do),
        cmocka_unit_test(a_line_has_its_time_and_level_and_stays_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
