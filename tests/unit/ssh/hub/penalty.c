/* Seconds accrue, run out, and are remembered for a bounded number of sources. */
#include "ssh/hub/penalty.h"

#include "core/env/env.h"
#include "ssh/config/server.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct penalties *penalties;
static struct sshconf_server conf;
static uint64_t now_s;

static int set_up(void **state)
{
    (void)state;
    penalties = penalties_new(&(struct rng){{1, 2, 3, 4}});
    conf.per_source_penalties = (struct sshconf_penalties){.enabled = true,
                                                           .authfail_s = 5,
                                                           .min_s = 15,
                                                           .max_s = 600,
                                                           .max_sources4 = UINT32_MAX,
                                                           .max_sources6 = 2};
    conf.per_source_net_block_size = (struct sshconf_block_size){32, 60};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    penalties_free(penalties);
    return 0;
}

/* How many penalties began. */
static int guess(const char *address, int times)
{
    int begun = 0;
    while (times-- > 0)
        begun += penalty_add(penalties, &conf, address, PENALTY_AUTHFAIL, now_s * NS_PER_S);
    return begun;
}

static uint32_t left_s(const char *address)
{
    return penalty_left_s(penalties, &conf, address, now_s * NS_PER_S, NULL);
}

static void test_seconds_count_from_the_minimum_to_the_maximum(void **state)
{
    (void)state;
    char text[PENALTY_TEXT_MAX];
    assert_int_equal(guess("192.0.2.1", 2), 0);
    assert_int_equal(left_s("192.0.2.1"), 0);
    assert_int_equal(guess("192.0.2.1", 1000), 1);
    assert_int_equal(penalty_left_s(penalties, &conf, "192.0.2.1", now_s * NS_PER_S, text), 600);
    assert_non_null(strstr(text, "penalty of 600 seconds for failed authentication"));
    now_s += 599;
    assert_int_equal(left_s("192.0.2.1"), 1);
    now_s++;
    guess("192.0.2.1", 1);
    assert_int_equal(left_s("192.0.2.1"), 0);
}

static void test_a_block_shares_its_penalty_but_for_the_exempt(void **state)
{
    (void)state;
    conf.per_source_penalty_exempt_list.value = "2001:db8:0:1::/64";
    assert_int_equal(guess("2001:db8:0:1::1", 9), 0);
    guess("2001:db8::1", 3);
    assert_int_equal(left_s("2001:db8:0:f::2"), 15);
    assert_int_equal(left_s("2001:db8:0:10::1"), 0);
    assert_int_equal(left_s("2001:db8:0:1::1"), 0);
    conf.per_source_penalties.enabled = false;
    assert_int_equal(left_s("2001:db8::1"), 0);
}

static void test_the_oldest_source_of_a_family_makes_room(void **state)
{
    (void)state;
    guess("::1", 3);
    for (unsigned i = 0; i <= PENALTY_SOURCES_MAX; i++) {
        char address[32];
        snprintf(address, sizeof(address), "10.%u.%u.%u", i >> 16, i >> 8 & 255, i & 255);
        guess(address, 3);
    }
    assert_int_equal(left_s("10.0.0.0"), 0);
    assert_int_equal(left_s("10.0.0.1"), 15);
    assert_int_equal(left_s("::1"), 15);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_seconds_count_from_the_minimum_to_the_maximum),
        TEST(test_a_block_shares_its_penalty_but_for_the_exempt),
        TEST(test_the_oldest_source_of_a_family_makes_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
