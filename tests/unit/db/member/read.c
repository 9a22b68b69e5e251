/* A read waits until it may be answered, for a while. */
#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct reader {
    struct member_read read;
    unsigned told;
    enum rc rc;
};

static void told(struct member_read *read, enum rc rc)
{
    struct reader *r = CONTAINER_OF(read, struct reader, read);
    r->told++;
    r->rc = rc;
}

static void ask(struct lab *l, struct reader *r)
{
    *r = (struct reader){.read.done = told};
    member_read(l->node.member, &r->read);
}

static void a_sole_voter_answers_at_once(void **state)
{
    (void)state;
    struct lab l;
    struct reader r;
    lab_open(&l);
    ask(&l, &r);
    assert_int_equal(r.told, 1);
    assert_int_equal(r.rc, RC_OK);
    member_read_cancel(&r.read); /* nothing happens */
    lab_close(&l);
}

static uint64_t keys(struct lab *l)
{
    return kv_count(state_kv(l->node.state), SLICE_LIT("k"), SLICE_LIT("l"));
}

/* Its keys are deleted a few a turn (sim/lib/node.c); till then everybody sees all of them. */
static void nobody_waits_for_who_deletes_many_keys(void **state)
{
    (void)state;
    struct lab l;
    struct reader r;
    struct asker a;
    struct asker waits;
    unsigned turns = 0;
    const struct pb_delete_range_request all = {.key = SLICE_LIT("k"), .range_end = SLICE_LIT("l")};
    lab_open(&l);
    for (unsigned life = 0; life < 2; life++) {
        for (unsigned i = 0; i < 30; i++) {
            const char key[] = {'k', (char)('0' + i), 0};
            assert_true(lab_put(&l, &a, key, 1));
            lab_turn(&l);
        }
        assert_true(lab_ask(&l, &a, RAFT_REQUEST_DELETE_RANGE, &wire_delete_range_request, &all));
        assert_true(lab_put(&l, &waits, "z", 1));
        lab_turn(&l);
        for (; a.told == 0 && (life == 0 || turns < 3); turns++) {
            ask(&l, &r);
            assert_int_equal(r.told, 1);
            assert_int_equal(keys(&l), 30);
            assert_int_equal(waits.told, 0);
            lab_turn(&l);
        }
        assert_in_range(turns, 3, 30);
        if (life == 1) /* who stops finishes it */
            lab_restart(&l, false);
        assert_int_equal(a.told, 1);
        assert_int_equal(a.error, ETCD_OK);
        assert_int_equal(waits.told, 1);
        assert_int_equal(waits.error, ETCD_OK);
        assert_int_equal(keys(&l), 0);
        turns = 0;
    }
    lab_close(&l);
}

static void without_a_majority_reads_wait_and_are_given_up(void **state)
{
    (void)state;
    struct lab l;
    struct reader patient;
    struct reader changed;
    struct reader last;
    lab_open(&l);
    lab_add_voter(&l);
    ask(&l, &patient);
    ask(&l, &changed);
    lab_pass_ms(&l, MEMBER_WAIT_MS_MAX - 1000);
    assert_int_equal(patient.told, 0);
    member_read_cancel(&changed.read);
    lab_pass_ms(&l, 2000);
    assert_int_equal(patient.told, 1);
    assert_int_equal(patient.rc, RC_TIMEOUT);
    ask(&l, &last);
    lab_close(&l);
    assert_int_equal(last.told, 1);
    assert_int_equal(last.rc, RC_CLOSED);
    assert_int_equal(changed.told, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sole_voter_answers_at_once),
        cmocka_unit_test(nobody_waits_for_who_deletes_many_keys),
        cmocka_unit_test(without_a_majority_reads_wait_and_are_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
