/* The condition message of peer protocol 3 keeps its bytes, and is parsed strictly. */
#include "db/member/condition.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t sample[] = {
    0x03, 0x28, 0x23, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x40, 0x1f, 0x00, 0x00, 0x00, 0x00,
    0x00, 0x00, 0x46, 0x00, 0x00, 0x00, 0x01, 0xfb, 0xff, 0xe0, 0x93, 0x04, 0x00, 0x84, 0x03,
    0x00, 0x00, 0x05, 0x07, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0x00, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x03, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0xdc, 0x05, 0x00, 0x00, 0x02, 0x02, 0x01, 0x00, 0x00, 0x00,
    0x00, 0x00, 0x00, 0x00, 0x00, 0x90, 0x01, 0x00, 0x00, 0x8a, 0x02, 0x00, 0x00, 0xbc, 0x02,
    0x00, 0x00, 0x03, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x01, 0xf0, 0x49, 0x02, 0x00,
    0x80, 0x1a, 0x06, 0x00, 0xc0, 0x27, 0x09, 0x00};

static void the_stored_sample_keeps_its_meaning(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    struct condition_report r;
    const struct condition *c = &r.condition;
    assert_int_equal(condition_decode(slice_of(sample, sizeof(sample)), &r), RC_OK);
    assert_true(r.ping.loaded && c->tight && !c->unready);
    assert_true(r.ping.sent_ns == 9000 && r.ping.echo_ns == 8000 && r.ping.held_us == 70);
    assert_string_equal(disk_state_name(c->disk), "slow");
    assert_true(c->priority == -5 && c->sync_us == 300000 && c->late_us == 900);
    assert_string_equal(move_reason_name(r.move.reason), "link_down");
    assert_true(r.move.term == 7 && r.move.from == 1 && r.move.to == 2 && r.move.peer == 3);
    assert_true(r.move.age_ms == 1500 && r.move.streak == 2);
    assert_null(condition_link_to(c, 2));
    assert_ptr_equal(condition_link_to(c, 3), &c->links[1]);
    assert_string_equal(link_state_name(c->links[1].state), "one_way");
    assert_true(c->links[1].rtt_us == 150000 && c->links[1].rtt_high_us == 400000);
    assert_int_equal(c->links[1].rtt_peak_us, 600000);
    condition_encode(&r, &out);
    assert_true(slice_eq(buf_slice(&out), slice_of(sample, sizeof(sample))));
}

static void a_link_between_sites_is_down(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    uint8_t bytes[sizeof(sample)];
    struct condition_report r;
    const struct condition_link *links = r.condition.links;
    memcpy(bytes, sample, sizeof(sample));
    bytes[79] = 3;
    assert_int_equal(condition_decode(slice_of(bytes, sizeof(bytes)), &r), RC_OK);
    assert_true(links[0].state == LINK_DOWN && links[0].between_sites && !links[1].between_sites);
    condition_encode(&r, &out);
    assert_true(slice_eq(buf_slice(&out), slice_of(bytes, sizeof(bytes))));
}

static void any_other_length_is_rejected(void **state)
{
    (void)state;
    uint8_t longer[sizeof(sample) + 1] = {0};
    struct condition_report r;
    memcpy(longer, sample, sizeof(sample));
    for (size_t n = 0; n <= sizeof(longer); n++)
        assert_int_equal(condition_decode(slice_of(longer, n), &r),
                         n == sizeof(sample) ? RC_OK : RC_MALFORMED);
}

static void invalid_values_are_rejected(void **state)
{
    (void)state;
    static const struct {
        size_t at;
        uint8_t value;
    } changes[] = {
        {0, 8},   /* flags */
        {21, 5},  /* disk */
        {23, 4},  /* priority */
        {32, 10}, /* reason */
        {33, 0},  /* term */
        {70, 65}, /* number of links */
        {79, 4},  /* state of a link */
        {92, 1},  /* the same peer twice */
    };
    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        uint8_t bytes[sizeof(sample)];
        struct condition_report r;
        memcpy(bytes, sample, sizeof(sample));
        bytes[changes[i].at] = changes[i].value;
        assert_int_equal(condition_decode(slice_of(bytes, sizeof(bytes)), &r), RC_MALFORMED);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_stored_sample_keeps_its_meaning),
        cmocka_unit_test(a_link_between_sites_is_down),
        cmocka_unit_test(any_other_length_is_rejected),
        cmocka_unit_test(invalid_values_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
