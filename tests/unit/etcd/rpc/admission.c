/* Large requests are asked for as far as there is room, and by turns; who does not send what was
 * asked for keeps nobody waiting. */
#include "etcd/rpc/admission.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HALF (ADMISSION_BYTES_MAX / 2)

struct rig {
    struct env env;
    struct clock clock;
    struct timers timers;
    uint64_t now_ns;
    struct admission admission;
    unsigned n; /* asked so far */
};

static uint64_t now_ns(struct clock *c)
{
    return CONTAINER_OF(c, struct rig, clock)->now_ns;
}

struct client {
    struct rig *rig;
    unsigned turn; /* 0: not asked after it had to wait */
    struct admission_item *item;
};

static void ask(void *arg)
{
    struct client *c = arg;
    c->turn = ++c->rig->n;
}

static void set_up(struct rig *r)
{
    *r = (struct rig){.clock.mono_ns = now_ns, .now_ns = NS_PER_S};
    r->env = (struct env){.clock = &r->clock, .timers = &r->timers};
    admission_init(&r->admission, &r->env);
}

static void enter(struct rig *r, struct client *c, uint64_t origin, size_t bytes)
{
    *c = (struct client){.rig = r};
    c->item = admission_item_new(ask, c, bytes);
    (void)admission_ask(&r->admission, c->item, origin);
}

static void leave(struct rig *r, struct client *c)
{
    admission_leave(&r->admission, c->item);
}

static void pass_ms(struct rig *r, uint64_t ms)
{
    r->now_ns += ms * NS_PER_MS;
    timers_run(&r->timers, r->now_ns);
}

static void tear_down(struct rig *r)
{
    admission_fini(&r->admission);
    timers_fini(&r->timers);
}

static void they_come_as_far_as_there_is_room(void **state)
{
    (void)state;
    struct rig r;
    struct client c[4];
    set_up(&r);
    enter(&r, &c[0], 1, HALF);
    enter(&r, &c[1], 1, HALF);
    enter(&r, &c[2], 1, 1);
    enter(&r, &c[3], 1, 1);
    assert_true(c[0].item->open && c[1].item->open);
    assert_false(c[2].item->open || c[3].item->open);
    admission_arrived(c[0].item); /* it is worked on */
    assert_false(c[2].item->open);
    leave(&r, &c[3]); /* who waits may go */
    leave(&r, &c[0]);
    assert_true(c[2].item->open && c[2].turn == 1);
    leave(&r, &c[1]);
    leave(&r, &c[2]);
    tear_down(&r);
}

static void one_may_be_larger_than_all_the_room(void **state)
{
    (void)state;
    struct rig r;
    struct client c[2];
    set_up(&r);
    enter(&r, &c[0], 1, ADMISSION_BYTES_MAX + 1);
    enter(&r, &c[1], 1, ADMISSION_BYTES_MAX + 1);
    assert_true(c[0].item->open && !c[1].item->open);
    leave(&r, &c[0]);
    assert_true(c[1].item->open);
    leave(&r, &c[1]);
    tear_down(&r);
}

static void connections_have_their_turns(void **state)
{
    (void)state;
    struct rig r;
    struct client first;
    struct client many[5];
    struct client one;
    set_up(&r);
    enter(&r, &first, 0, ADMISSION_BYTES_MAX);
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        enter(&r, &many[i], 0x10000, HALF);
    enter(&r, &one, 0x20040, HALF);
    leave(&r, &first);
    assert_int_equal(r.n, 2);
    assert_int_equal(one.turn, 2);
    leave(&r, &one);
    for (size_t i = 0; i < ARRAY_LEN(many); i++)
        leave(&r, &many[i]);
    tear_down(&r);
}

static void who_sends_slowly_holds_up_nobody_for_long(void **state)
{
    (void)state;
    struct rig r;
    struct client slow;
    struct client whole;
    struct client next;
    const uint64_t ms = ADMISSION_MS + HALF / ADMISSION_BYTES_PER_MS;
    set_up(&r);
    enter(&r, &slow, 1, HALF);
    enter(&r, &whole, 1, HALF);
    enter(&r, &next, 1, HALF);
    admission_arrived(whole.item); /* what is worked on counts until it is done */
    pass_ms(&r, ms - 1);
    assert_false(next.item->open);
    pass_ms(&r, 1000);
    assert_true(next.item->open);
    assert_int_equal(r.admission.bytes, ADMISSION_BYTES_MAX);
    leave(&r, &slow); /* it came after all */
    assert_int_equal(r.admission.bytes, ADMISSION_BYTES_MAX);
    leave(&r, &whole);
    leave(&r, &next);
    tear_down(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_come_as_far_as_there_is_room),
        cmocka_unit_test(one_may_be_larger_than_all_the_room),
        cmocka_unit_test(connections_have_their_turns),
        cmocka_unit_test(who_sends_slowly_holds_up_nobody_for_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
