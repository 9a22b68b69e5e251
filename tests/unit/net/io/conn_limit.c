/* The counts per source and in all are exact over many comings and goings. */
#include "rig.h"

#include "net/io/conn_limit.h"

#include <arpa/inet.h>

static struct io_sockaddr v4(uint32_t addr)
{
    struct io_sockaddr sa = {.len = sizeof(sa.in)};
    sa.in = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(addr)}};
    return sa;
}

static struct io_sockaddr v6(const char *text)
{
    struct io_sockaddr sa = {.len = sizeof(sa.in6)};
    sa.in6.sin6_family = AF_INET6;
    assert_int_equal(inet_pton(AF_INET6, text, &sa.in6.sin6_addr), 1);
    return sa;
}

static struct conn_limit conn_limit;
static struct rng rng;

static void init(uint32_t total, uint32_t per_source)
{
    rng_seed(&rng, 1);
    conn_limit_init(&conn_limit, total, per_source, &rng);
}

static void limits_hold_and_room_comes_back(void **state)
{
    (void)state;
    init(3, 2);
    struct io_sockaddr a = v4(1);
    struct io_sockaddr b = v4(2);
    struct conn_limit_source *s[3];
    struct conn_limit_source *none = NULL;
    struct conn_limit_source *full = NULL;
    assert_int_equal(conn_limit_enter(&conn_limit, &a, &s[0]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &a, &s[1]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &a, &full), CONN_LIMIT_PER_SOURCE);
    assert_ptr_equal(full, s[0]);
    assert_int_equal(conn_limit_enter(&conn_limit, &b, &s[2]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &b, &none), CONN_LIMIT_TOTAL);
    assert_null(none);
    conn_limit_leave(&conn_limit, s[1]);
    assert_int_equal(conn_limit_enter(&conn_limit, &a, &s[1]), CONN_LIMIT_OK);
    for (int i = 0; i < 3; i++)
        conn_limit_leave(&conn_limit, s[i]);
    assert_int_equal(conn_limit.total, 0);
}

static void the_longest_silent_makes_room(void **state)
{
    (void)state;
    init(0, 0);
    struct io_sockaddr peers[] = {v4(1), v4(2)};
    struct conn_limit_source *s[4];
    struct conn_limit_silent c[4];
    const uint64_t min_ns = (uint64_t)IO_SILENT_MS_MIN * NS_PER_MS;
    for (uint64_t i = 0; i < 4; i++) { /* by turns of either source */
        assert_int_equal(conn_limit_enter(&conn_limit, &peers[i & 1], &s[i]), CONN_LIMIT_OK);
        conn_limit_mark_silent(&conn_limit, s[i], &c[i], 1000 + i);
    }
    assert_null(conn_limit_oldest_silent(&conn_limit, NULL, 999 + min_ns)); /* all may yet speak */
    assert_ptr_equal(conn_limit_oldest_silent(&conn_limit, NULL, 1000 + min_ns), &c[0]);
    assert_null(conn_limit_oldest_silent(&conn_limit, s[1], 1000 + min_ns));
    assert_ptr_equal(conn_limit_oldest_silent(&conn_limit, s[1], 1001 + min_ns), &c[1]);
    conn_limit_mark_active(&c[0]);
    conn_limit_mark_active(&c[0]);
    assert_ptr_equal(conn_limit_oldest_silent(&conn_limit, NULL, UINT64_MAX), &c[1]);
    assert_ptr_equal(conn_limit_oldest_silent(&conn_limit, s[0], UINT64_MAX), &c[2]);
    for (int i = 1; i < 4; i++)
        conn_limit_mark_active(&c[i]);
    assert_null(conn_limit_oldest_silent(&conn_limit, NULL, UINT64_MAX));
    assert_null(conn_limit_oldest_silent(&conn_limit, s[0], UINT64_MAX));
    for (int i = 0; i < 4; i++)
        conn_limit_leave(&conn_limit, s[i]);
}

static void one_network_is_one_source(void **state)
{
    (void)state;
    init(0, 1);
    struct io_sockaddr first = v6("2001:db8::1");
    struct io_sockaddr same = v6("2001:db8::ffff:2");
    struct io_sockaddr other = v6("2001:db8:0:1::1");
    struct io_sockaddr mapped = v6("::ffff:10.0.0.1");
    struct io_sockaddr plain = v4(0x0a000001);
    struct conn_limit_source *s[3];
    struct conn_limit_source *none = NULL;
    assert_int_equal(conn_limit_enter(&conn_limit, &first, &s[0]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &same, &none), CONN_LIMIT_PER_SOURCE);
    assert_int_equal(conn_limit_enter(&conn_limit, &other, &s[1]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &mapped, &s[2]), CONN_LIMIT_OK);
    assert_int_equal(conn_limit_enter(&conn_limit, &plain, &none), CONN_LIMIT_PER_SOURCE);
    for (int i = 0; i < 3; i++)
        conn_limit_leave(&conn_limit, s[i]);
}

/* Against a plain array as the model. */
static void random_comings_and_goings(void **state)
{
    (void)state;
    enum { SOURCES = 5000, PER_SOURCE = 3, TOTAL = 6000, STEPS = 200000 };
    static struct conn_limit_source *held[SOURCES][PER_SOURCE];
    static uint32_t count[SOURCES];
    uint32_t total = 0;
    init(TOTAL, PER_SOURCE);
    for (int i = 0; i < STEPS; i++) {
        uint32_t k = (uint32_t)rng_below(&rng, SOURCES);
        struct io_sockaddr sa = v4(k);
        struct conn_limit_source *s = NULL;
        if (rng_chance(&rng, 600000)) {
            enum conn_limit_result want = total == TOTAL           ? CONN_LIMIT_TOTAL
                                          : count[k] == PER_SOURCE ? CONN_LIMIT_PER_SOURCE
                                                                   : CONN_LIMIT_OK;
            assert_int_equal(conn_limit_enter(&conn_limit, &sa, &s), want);
            if (want == CONN_LIMIT_OK) {
                held[k][count[k]++] = s;
                total++;
            }
        } else if (count[k] > 0) {
            conn_limit_leave(&conn_limit, held[k][--count[k]]);
            total--;
        }
        assert_int_equal(conn_limit.total, total);
    }
    for (uint32_t k = 0; k < SOURCES; k++) {
        while (count[k] > 0)
            conn_limit_leave(&conn_limit, held[k][--count[k]]);
    }
    for (size_t i = 0; i < CONN_LIMIT_CHAINS; i++)
        assert_null(conn_limit.chains[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(limits_hold_and_room_comes_back),
        cmocka_unit_test(the_longest_silent_makes_room),
        cmocka_unit_test(one_network_is_one_source),
        cmocka_unit_test(random_comings_and_goings),
    };
    return cmocka_run_group_tests_name("io/admit", tests, NULL, NULL);
}
