/* The order in which sessions get their time. test_hub_cost.py tests the budget itself. */
#include "ssh/proto/share.h"

#include "lab.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Each reading takes a whole slice, so that a slice serves one packet. */
static uint64_t slow_now(struct clock *c)
{
    return CONTAINER_OF(c, struct lab, clock)->now_ns += SSH_SLICE_US * 1000ull;
}

static void enqueue(struct lab *lab, struct ssh_share *share)
{
    share->used_ns = SSH_SLICE_US * 1000ull;
    lab->delay_ns = 0;
    ssh_session_share(lab->server.session, share);
    LAB_UNTIL(lab, (share->last_ns = lab->now_ns, lab->server.session->early.n > 0));
    lab->clock.mono_ns = slow_now;
}

/* Does a login that has sent so many useless packets overtake a new connection? */
static bool overtakes(unsigned useless)
{
    struct lab loop;
    struct lab fresh;
    struct lab older;
    struct ssh_share share;
    lab_init(&loop, 1);
    lab_init(&fresh, 1);
    lab_init(&older, 1);
    ssh_share_init(&share, &loop.env);
    lab_start(&fresh, false);
    lab_start(&older, false);
    ssh_session_share(older.server.session, &share);
    LAB_UNTIL(&older, older.client.session->phase == PHASE_SERVICE);
    for (unsigned i = 0; i < useless; i++)
        FORGE(&older.client, "bt", MSG_IGNORE, "");
    LAB_UNTIL(&older, older.server.session->phase == PHASE_LOGIN);
    enqueue(&fresh, &share);
    enqueue(&older, &share);
    assert_int_equal(ssh_session_delays_login(older.server.session, false), useless == 0);
    timers_run(&loop.timers, 0);
    bool is_first = fresh.server.session->in.sequence == 0;
    lab_fini(&fresh);
    lab_fini(&older);
    ssh_share_fini(&share);
    timers_fini(&loop.timers);
    return is_first;
}

static void a_login_that_has_begun_goes_first_unless_it_floods(void **state)
{
    (void)state;
    assert_true(overtakes(0));
    assert_false(overtakes(SSH_LOGIN_TURNS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_login_that_has_begun_goes_first_unless_it_floods),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
