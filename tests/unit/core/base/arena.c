/* A request's memory is aligned, stays where it is, and takes nothing from the heap while it fits
 * the block its owner gave. */
#include "core/base/arena.h"

#include <setjmp.h>
#include <signal.h>
#include <stdalign.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static void what_fits_the_first_block_costs_nothing(void **state)
{
    (void)state;
    alignas(max_align_t) uint8_t first[256];
    struct arena a;
    arena_init(&a, first, sizeof(first));
    for (int i = 0; i < 4; i++) {
        uint8_t *p = arena_alloc(&a, 60);
        assert_true(p >= first && p + 60 <= first + sizeof(first));
    }
    assert_int_equal(a.total, 0);
    uint8_t *beyond = arena_alloc(&a, 1);
    assert_true(beyond < first || beyond >= first + sizeof(first));
    assert_true(a.total > 0);
    arena_fini(&a);
    assert_int_equal(a.total, 0);
}

static void an_odd_first_block_is_used_from_its_first_aligned_byte(void **state)
{
    (void)state;
    alignas(max_align_t) uint8_t first[64];
    for (size_t at = 0; at < sizeof(first); at++) {
        struct arena a;
        arena_init(&a, first + at, sizeof(first) - at);
        for (int i = 0; i < 5; i++) {
            uint8_t *p = arena_alloc(&a, 1);
            assert_int_equal((uintptr_t)p % alignof(max_align_t), 0);
            *p = 1;
        }
        arena_fini(&a);
    }
}

static void what_was_given_stays(void **state)
{
    (void)state;
    struct arena a = {0};
    uint8_t *given[500];
    for (size_t i = 0; i < 500; i++) {
        given[i] = arena_alloc(&a, i);
        memset(given[i], (int)(i & 0xff), i);
    }
    for (size_t i = 0; i < 500; i++)
        for (size_t b = 0; b < i; b++)
            assert_int_equal(given[i][b], i & 0xff);
    assert_true(a.total >= 500 * 499 / 2 && a.total < 500 * 499);
    arena_fini(&a);
}

static void large_pieces_have_room(void **state)
{
    (void)state;
    struct arena a = {0};
    memset(arena_alloc(&a, 5u << 20), 1, 5u << 20);
    memset(arena_alloc(&a, 10), 2, 10);
    uint8_t *zero = arena_zalloc(&a, 3000);
    for (size_t i = 0; i < 3000; i++)
        assert_int_equal(zero[i], 0);
    arena_fini(&a);
}

static void a_copy_is_its_own(void **state)
{
    (void)state;
    struct arena a = {0};
    char text[] = "text";
    struct slice copy = arena_copy(&a, slice_str(text));
    text[0] = 'n';
    assert_true(slice_eq(copy, SLICE_LIT("text")));
    assert_int_equal(arena_copy(&a, (struct slice){0}).n, 0);
    arena_fini(&a);
    arena_fini(&a); /* empty: harmless */
}

static void a_secret_is_wiped_wherever_it_is(void **state)
{
    (void)state;
    struct arena a = {0};
    struct slice first = arena_copy(&a, SLICE_LIT("secret"));
    char *last = arena_alloc(&a, 5000);
    memset(last, 'x', 5000);
    arena_wipe(&a);
    assert_int_equal(first.p[0] | first.p[5], 0);
    assert_int_equal(last[0] | last[4999], 0);
    arena_fini(&a);
}

static void a_string_is_terminated(void **state)
{
    (void)state;
    struct arena a = {0};
    assert_string_equal(arena_string(&a, slice_of("abc", 2)), "ab");
    assert_string_equal(arena_string(&a, (struct slice){0}), "");
    assert_string_equal(arena_printf(&a, "%s%d", "a", 1), "a1");
    arena_fini(&a);
}

static void a_size_that_overflows_ends_the_process(void **state)
{
    (void)state;
    int status;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        struct arena a = {0};
        close(STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        _exit(arena_alloc(&a, SIZE_MAX) != NULL);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_fits_the_first_block_costs_nothing),
        cmocka_unit_test(an_odd_first_block_is_used_from_its_first_aligned_byte),
        cmocka_unit_test(what_was_given_stays),
        cmocka_unit_test(large_pieces_have_room),
        cmocka_unit_test(a_copy_is_its_own),
        cmocka_unit_test(a_secret_is_wiped_wherever_it_is),
        cmocka_unit_test(a_string_is_terminated),
        cmocka_unit_test(a_size_that_overflows_ends_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
