/* The messages about leases have the bytes that docs/internals/formats/peer.md describes. */
#include "db/member/lease_messages.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EIGHT(n) (n), 0, 0, 0, 0, 0, 0, 0

static const uint8_t by_name[] = {EIGHT(1), EIGHT(2), EIGHT(0), EIGHT(7), 3,  0,
                                  0,        0,        'b',      'o',      'b'};
static const uint8_t by_token[] = {EIGHT(1), EIGHT(2), EIGHT(9), EIGHT(4),
                                   EIGHT(0), EIGHT(0), EIGHT(5)};
static const uint8_t times[] = {EIGHT(3), EIGHT(40), EIGHT(5), EIGHT(4), EIGHT(2), EIGHT(200), 1};

static struct renewal_request decode_request(const uint8_t *p, size_t n)
{
    AUTO(buf_fini) struct buf again = {0};
    struct renewal_request r;
    for (size_t cut = 0; cut < n; cut++)
        assert_int_equal(renewal_request_decode(slice_of(p, cut), &r), RC_MALFORMED);
    assert_int_equal(renewal_request_decode(slice_of(p, n), &r), RC_OK);
    renewal_request_encode(&r, &again);
    assert_true(slice_eq(buf_slice(&again), slice_of(p, n)));
    assert_true(r.number == 1 && r.id == 2);
    return r;
}

static void a_renewal_names_a_user_or_the_digest_of_a_token(void **state)
{
    (void)state;
    struct auth_caller c = decode_request(by_name, sizeof(by_name)).caller;
    assert_true(slice_is(c.who.user, "bob") && c.who.revision == 7 && c.token_index == 0);
    c = decode_request(by_token, sizeof(by_token)).caller;
    assert_true(c.who.user.n == 0 && c.token_index == 9 && c.token_digest[24] == 5);
}

static void a_part_of_the_times_has_its_rows(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf again = {0};
    struct lease_times t;
    struct lease_time row;
    assert_int_equal(lease_times_decode(slice_of(times, sizeof(times)), &t), RC_OK);
    lease_times_encode(&t, &again);
    assert_true(slice_eq(buf_slice(&again), slice_of(times, sizeof(times))));
    assert_true(t.term == 3 && t.as_of == 40 && t.total == 5 && t.position == 4);
    assert_true(lease_time_take(&t.rows, &row));
    assert_true(row.id == 2 && row.left_ns == 200 && row.extended);
    assert_false(lease_time_take(&t.rows, &row));
}

static void a_cut_or_inconsistent_part_is_rejected(void **state)
{
    (void)state;
    static const size_t total_position_and_flag[] = {16, 24, 48};
    struct lease_times t;
    for (size_t cut = 0; cut < sizeof(times); cut++)
        assert_int_equal(lease_times_decode(slice_of(times, cut), &t), RC_MALFORMED);
    for (size_t i = 0; i < ARRAY_LEN(total_position_and_flag); i++) {
        uint8_t changed[sizeof(times)];
        memcpy(changed, times, sizeof(times));
        changed[total_position_and_flag[i]] += 2;
        assert_int_equal(lease_times_decode(slice_of(changed, sizeof(changed)), &t), RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_renewal_names_a_user_or_the_digest_of_a_token),
        cmocka_unit_test(a_part_of_the_times_has_its_rows),
        cmocka_unit_test(a_cut_or_inconsistent_part_is_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
