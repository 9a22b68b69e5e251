/* The bodies of the hub's requests about a key's rights survive a round trip, and not a cut. */
#include "ssh/proto/rights.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_forward_is_read_whole_or_not_at_all(void **state)
{
    (void)state;
    static const struct ssh_forward forwards[] = {{false, {"db.example.com", 5432}},
                                                  {true, {"*"}},
                                                  {false, {"localhost", 1}, "web"},
                                                  {true, {"/run/a.sock", .is_path = true}}};
    for (size_t i = 0; i < ARRAY_LEN(forwards); i++) {
        AUTO(buf_fini) struct buf body = {0};
        ssh_forward_write(&body, &forwards[i]);
        for (size_t n = 0; n <= body.n; n++) {
            struct rd r = {.in = slice_of(body.p, n)};
            struct ssh_forward f = ssh_forward_read(&r);
            assert_int_equal(rd_done(&r), n == body.n ? RC_OK : RC_MALFORMED);
            assert_true(r.failed || (f.listens == forwards[i].listens &&
                                     strcmp(f.account, forwards[i].account) == 0 &&
                                     address_eq(&f.addr, &forwards[i].addr)));
        }
    }
}

static void an_answer_keeps_its_flags_and_may_grow(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf body = {0};
    struct ssh_forward_answer a = {true,  false,           true,           false, true,
                                   false, SLICE_INIT("t"), SLICE_INIT("r")};
    ssh_forward_answer_write(&body, &a);
    assert_true(slice_eq(buf_slice(&body), SLICE_LIT("\0\0\0\x15\0\0\0\1t\0\0\0\1r")));
    for (size_t n = 0; n < body.n; n++)
        assert_int_equal(ssh_forward_answer_read(slice_of(body.p, n), &a), RC_MALFORMED);
    assert_int_equal(ssh_forward_answer_read(SLICE_LIT("\1\0\0\x0a\0\0\0\0\0\0\0\1xmore"), &a),
                     RC_OK);
    assert_true(!a.allowed && a.taken && !a.published && a.exposed && !a.strict);
    assert_true(a.text.n == 0 && slice_eq(a.rule, SLICE_LIT("x")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_forward_is_read_whole_or_not_at_all),
        cmocka_unit_test(an_answer_keeps_its_flags_and_may_grow),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
