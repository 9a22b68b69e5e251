/* The model of the v2 store agrees with the store on many requests, and notices when they differ.
 */
#include "sim/lib/v2_model.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct v2_outcome apply(struct v2_store *s, struct slice encoded)
{
    struct v2_request r;
    struct v2_outcome outcome;
    assert_int_equal(v2_request_decode(encoded, &r), RC_OK);
    v2_apply(s, &r, &outcome, NULL);
    return outcome;
}

static void test_model_and_store_agree_until_one_misses_a_request(void **state)
{
    (void)state;
    struct rng rng;
    struct v2_model m = {0};
    struct buf request = {0};
    bool seen[V2_DIR_NOT_EMPTY + 1] = {0};
    int64_t now_ns = V2_MODEL_WALL_NS;
    rng_seed(&rng, 3);
    struct v2_store *s = v2_store_new(&rng);
    for (int i = 1; i <= 50000; i++, now_ns += 50000000) {
        const struct v2_request expiry = {.method = V2_EXPIRE, .now_ns = now_ns};
        buf_clear(&request);
        if (i % 10 == 0)
            assert_int_equal(v2_request_encode(&expiry, &request), RC_OK);
        else
            (void)v2_model_write(&m, &rng, now_ns, &request);
        struct v2_outcome outcome = apply(s, buf_slice(&request));
        seen[outcome.code] = true;
        assert_null(v2_model_judge(&m, buf_slice(&request), &outcome));
        assert_null(v2_model_check(&m, s));
        assert_false(v2_model_is_overdue(&m, now_ns - 2000000000));
    }
    assert_true(seen[V2_KEY_NOT_FOUND] && seen[V2_TEST_FAILED] && seen[V2_NOT_FILE] &&
                seen[V2_NOT_DIR] && seen[V2_NODE_EXIST] && seen[V2_DIR_NOT_EMPTY]);
    assert_true(m.expired > 1000);

    const struct v2_request late = {.path = SLICE_LIT("/z"), .expiration_ns = V2_MODEL_WALL_NS};
    buf_clear(&request);
    assert_int_equal(v2_request_encode(&late, &request), RC_OK);
    (void)apply(s, buf_slice(&request));
    assert_non_null(v2_model_check(&m, s));
    struct v2_outcome again = apply(s, buf_slice(&request));
    assert_non_null(v2_model_judge(&m, buf_slice(&request), &again));
    assert_true(v2_model_is_overdue(&m, now_ns));
    buf_fini(&request);
    v2_model_fini(&m);
    v2_store_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_model_and_store_agree_until_one_misses_a_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
