/* A request has fixed fields, and no damaged request harms its reader. */
#include "setup/mailbox/request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const char sample[] =
    "c2ln {\"user\":[\"app\"],\"ca-dir\":[\"/x\"],\"dir\":[\"/x\"],\"passphrase-file\":[\"/x\"],"
    "\"inviter\":[\"x\"],\"action\":\"invite\",\"from\":\"admin\",\"nonce\":\"0f\",\"at\":7}";

static void test_a_request_cannot_name_a_file_or_its_inviter(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct request r;
    assert_int_equal(request_decode(slice_str(sample), &arena, &r), RC_OK);
    assert_int_equal(r.action, REQUEST_INVITE);
    assert_string_equal(r.user, "admin");
    for (size_t i = 0; i < REQUEST_OPTIONS; i++)
        assert_int_equal(r.options[i].n, strcmp(request_options[i], "user") == 0);
}

static void test_a_damaged_request_is_refused_or_complete(void **state)
{
    (void)state;
    unsigned seed = 1;
    for (size_t i = 0; i < 5000; i++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct request r;
        char text[sizeof(sample)];
        const size_t n = strlen(sample);
        assert_int_not_equal(request_decode(slice_of(sample, i % n), &arena, &r), RC_OK);
        memcpy(text, sample, sizeof(text));
        text[i % n] = (char)rand_r(&seed);
        if (request_decode(slice_of(text, n), &arena, &r) == RC_OK)
            assert_true(r.action < REQUEST_ACTIONS && r.subject && r.nonce && r.recipient);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_cannot_name_a_file_or_its_inviter),
        cmocka_unit_test(test_a_damaged_request_is_refused_or_complete),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
