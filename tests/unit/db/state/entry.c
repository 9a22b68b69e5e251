/* What entry_check lets through state_apply can carry out; all else is refused in words. */
#include "db/state/entry.h"

#include "core/base/wr.h"
#include "lab.h"
#include "wire/method.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct err err;

static enum rc check(uint32_t field, struct slice body)
{
    struct buf entry = {0};
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, field, body);
    err = (struct err){0};
    enum rc rc = entry_check(buf_slice(&entry), LEVEL_NEWEST, &err);
    buf_fini(&entry);
    return rc;
}

static void what_is_not_a_request_is_refused(void **state)
{
    (void)state;
    assert_int_equal(entry_check(SLICE_LIT("\xff"), LEVEL_NEWEST, &err), RC_MALFORMED);
    assert_string_equal(err.text, "contains no request");
    assert_int_equal(check(4711, SLICE_LIT("")), RC_VERSION);
    assert_string_equal(err.text, "has a type (4711) that this moat does not know");
    assert_int_equal(check(RAFT_REQUEST_PUT, SLICE_LIT("\x0a\x05k")), RC_MALFORMED);
    assert_non_null(strstr(err.text, "contains a malformed etcdserverpb.PutRequest"));
    assert_int_equal(check(RAFT_REQUEST_MEMBER_ADD, SLICE_LIT("")), RC_MALFORMED);
}

static void a_kind_waits_for_the_cluster(void **state)
{
    struct buf entry = {0};
    (void)state;
    raft_request_begin(&entry, 1);
    raft_request_embed(&entry, RAFT_REQUEST_PUT, SLICE_LIT("\x0a\x01k"));
    err = (struct err){0};
    assert_int_equal(entry_check(buf_slice(&entry), 1, &err), RC_OK);
    assert_int_equal(entry_check(buf_slice(&entry), 0, &err), RC_VERSION);
    assert_string_equal(
        err.text,
        "has a type (4) that needs feature level 1, but this member supports only level 0");
    buf_fini(&entry);
}

/* What clients may have put into the log as it came is known here. */
static void each_request_that_becomes_an_entry_is_known(void **state)
{
    (void)state;
    for (size_t i = 0; i < METHOD_COUNT; i++)
        if (wire_methods[i].entry != 0 && check(wire_methods[i].entry, SLICE_LIT("")) != RC_OK)
            fail_msg("%s: %s", wire_methods[i].path, err.text);
}

static uint32_t any_field(struct rng *rng)
{
    static const uint32_t fields[] = {4,    5,     6,     7,     8,     9,     10,   1000,
                                      1011, 1100,  1101,  1103,  1104,  1105,  1200, 1201,
                                      1203, 1204,  1302,  4711,  1102,  1106,  1107, 1202,
                                      1012, 20000, 20001, 20002, 20003, 20004, 20005};
    return fields[rng_below(rng, ARRAY_LEN(fields))];
}

/* Tags that are likely to mean something, and bytes that are not. */
static void any_message(struct rng *rng, unsigned depth, struct buf *out)
{
    for (uint64_t n = rng_below(rng, 6); n > 0; n--) {
        uint64_t field = rng_between(rng, 1, 8);
        if (rng_chance(rng, 400000)) {
            buf_append_varint(out, field << 3);
            buf_append_varint(out, rng_chance(rng, 800000) ? rng_below(rng, 5) : rng_u64(rng));
            continue;
        }
        struct buf inner = {0};
        if (depth > 0 && rng_chance(rng, 600000))
            any_message(rng, depth - 1, &inner);
        else
            buf_append(&inner, "key", rng_below(rng, 4));
        buf_append_varint(out, field << 3 | 2);
        buf_append_varint(out, inner.n);
        buf_append_slice(out, buf_slice(&inner));
        buf_fini(&inner);
    }
}

static void what_is_let_through_can_be_carried_out(void **state)
{
    struct lab l;
    struct rng rng;
    size_t applied = 0;
    (void)state;
    lab_open(&l);
    rng_seed(&rng, 1);
    for (int i = 0; i < 100000; i++) {
        struct buf body = {0};
        struct buf entry = {0};
        any_message(&rng, 4, &body);
        raft_request_begin(&entry, 1);
        raft_request_embed(&entry, any_field(&rng), buf_slice(&body));
        if (entry_check(buf_slice(&entry), LEVEL_NEWEST, &err) == RC_OK) {
            struct state_reply reply = {.raft_term = 1};
            state_apply(l.state, ++l.index, 1, buf_slice(&entry), &reply);
            buf_fini(&reply.body);
            applied++;
        }
        buf_fini(&entry);
        buf_fini(&body);
        if (i % 100 == 0)
            lab_pass_ms(&l, 100);
    }
    assert_in_range(applied, 10000, 100000);
    lab_close(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_not_a_request_is_refused),
        cmocka_unit_test(a_kind_waits_for_the_cluster),
        cmocka_unit_test(each_request_that_becomes_an_entry_is_known),
        cmocka_unit_test(what_is_let_through_can_be_carried_out),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
