/* When too many wait to log in, those who stall must leave, and never a client that is under way.
 */
#include "ssh/hub/preauth.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct client {
    struct preauth_slot slot;
    const char *evicted;
    enum preauth_wait waits;
};

struct bench {
    struct clock clock;
    struct timers timers;
    struct rng rng;
    struct env env;
    struct preauth preauth;
    struct client clients[2000];
    size_t n;
};

static uint64_t now(struct clock *c)
{
    return CONTAINER_OF(c, struct bench, clock)->timers.now_ns;
}

static void on_evicted(struct preauth_slot *slot, const char *limit)
{
    CONTAINER_OF(slot, struct client, slot)->evicted = limit;
}

static enum preauth_wait waits(struct preauth_slot *slot)
{
    return CONTAINER_OF(slot, struct client, slot)->waits;
}

static void bench_init(struct bench *t, struct preauth_limits limits)
{
    *t = (struct bench){.clock = {now}, .env = {&t->clock, &t->timers, &t->rng}};
    rng_seed(&t->rng, 1);
    preauth_init(&t->preauth, &t->env, on_evicted, waits);
    t->preauth.limits = limits;
}

static void bench_fini(struct bench *t)
{
    for (size_t i = 0; i < t->n; i++)
        preauth_leave(&t->preauth, &t->clients[i].slot);
    assert_int_equal(t->preauth.sources.n, 0);
    preauth_fini(&t->preauth);
    timers_fini(&t->timers);
}

static struct client *enter(struct bench *t, const char *address)
{
    preauth_enter(&t->preauth, &t->clients[t->n].slot, address);
    return &t->clients[t->n++];
}

static void pass(struct bench *t, unsigned ms)
{
    while (ms-- > 0)
        timers_run(&t->timers, t->timers.now_ns + NS_PER_MS);
}

static void a_flood_pushes_out_neither_a_neighbour_under_way_nor_a_stranger(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t, (struct preauth_limits){10, 0, PREAUTH_HARD_MAX, 32, 128});
    const struct client *slow = enter(&t, "192.0.2.2");
    struct client *neighbour = enter(&t, "192.0.2.1");
    for (unsigned i = 0; i < 1500; i++) {
        if (i % 400 == 0)
            preauth_step(&t.preauth, &neighbour->slot);
        enter(&t, "192.0.2.1");
        pass(&t, 2);
    }
    assert_null(neighbour->evicted);
    pass(&t, 2 * PREAUTH_STEP_MS);
    assert_null(slow->evicted);
    assert_string_equal(t.clients[2].evicted, "MaxStartups");
    assert_int_equal(t.preauth.n, 10);
}

static void a_source_is_a_network(void **state)
{
    (void)state;
    static const char *const all[] = {"192.0.2.1",   "2001:db8::1", "192.0.2.127",
                                      "2001:db8::2", "192.0.2.128", "2001:db8:0:1::1"};
    AUTO(bench_fini) struct bench t;
    bench_init(&t, (struct preauth_limits){10, 1, PREAUTH_HARD_MAX, 25, 64});
    for (size_t i = 0; i < ARRAY_LEN(all); i++)
        enter(&t, all[i]);
    pass(&t, PREAUTH_STEP_MS);
    assert_string_equal(t.clients[0].evicted, "PerSourceMaxStartups");
    assert_string_equal(t.clients[1].evicted, "PerSourceMaxStartups");
    assert_int_equal(t.preauth.n, 4);
}

static void a_crowd_has_no_moment(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t, (struct preauth_limits){10, 0, 100, 32, 128});
    for (unsigned i = 0; i < 500; i++)
        enter(&t, "192.0.2.1");
    assert_int_equal(t.preauth.n, 50);
    for (unsigned i = 0; i < 500; i++)
        assert_null(enter(&t, i % 2 ? "192.0.2.2" : "192.0.2.3")->evicted);
    assert_int_equal(t.preauth.n, 100);
}

static void only_a_slow_hub_makes_new_connections_wait(void **state)
{
    (void)state;
    AUTO(bench_fini) struct bench t;
    bench_init(&t, (struct preauth_limits){1, 0, 2, 32, 128});
    struct client *oldest = enter(&t, "192.0.2.1");
    oldest->waits = PREAUTH_FOR_HUB;
    assert_false(preauth_is_full(&t.preauth));
    enter(&t, "192.0.2.2")->waits = PREAUTH_FOR_ACCOUNT;
    pass(&t, 5 * PREAUTH_STEP_MS);
    assert_true(preauth_is_full(&t.preauth));
    oldest->waits = PREAUTH_FOR_ACCOUNT;
    assert_false(preauth_is_full(&t.preauth));
    oldest->waits = PREAUTH_FOR_CLIENT;
    assert_false(preauth_is_full(&t.preauth));
    pass(&t, PREAUTH_STEP_MS);
    assert_non_null(oldest->evicted);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flood_pushes_out_neither_a_neighbour_under_way_nor_a_stranger),
        cmocka_unit_test(a_source_is_a_network),
        cmocka_unit_test(a_crowd_has_no_moment),
        cmocka_unit_test(only_a_slow_hub_makes_new_connections_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
