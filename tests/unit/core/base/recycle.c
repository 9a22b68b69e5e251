/* Freed blocks are reused for requests that they can hold, within the cache's limits. */
#include "core/base/recycle.h"

#include "core/base/mem.h"

#include <malloc.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static struct recycle_cache cache;

static int set_up(void **state)
{
    (void)state;
    recycle_use(&cache);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    recycle_use(NULL);
    recycle_cache_fini(&cache);
    return 0;
}

static void a_freed_block_is_reused(void **state)
{
    (void)state;
    for (size_t n = 24; n <= RECYCLE_BLOCK_MAX; n += 7) {
        void *p = recycle_alloc(n);
        size_t usable = malloc_usable_size(p); /* malloc may have rounded up by a whole step */
        if (usable > RECYCLE_BLOCK_MAX) {
            free(p);
            continue;
        }
        recycle_free(p);
        assert_int_equal(cache.bytes, usable);
        assert_ptr_equal(recycle_alloc(usable), p);
        assert_int_equal(cache.bytes, 0);
        free(p);
    }
}

static void a_block_is_never_too_small(void **state)
{
    (void)state;
    for (size_t n = 0; n <= RECYCLE_BLOCK_MAX + 40; n++) {
        for (size_t smaller = n > 20 ? n - 20 : 0; smaller < n; smaller++)
            recycle_free(mem_alloc(smaller));
        void *p = recycle_alloc(n);
        assert_true(malloc_usable_size(p) >= n);
        free(mem_realloc(p, 2 * n));
        recycle_flush();
    }
}

static void large_blocks_and_null_are_not_kept(void **state)
{
    (void)state;
    recycle_free(recycle_alloc(RECYCLE_BLOCK_MAX + 1));
    recycle_free(NULL);
    assert_int_equal(cache.bytes, 0);
}

static void the_cache_is_limited(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * RECYCLE_BYTES_MAX / 1000; i++)
        recycle_free(mem_alloc(1000));
    assert_in_range(cache.bytes, RECYCLE_BYTES_MAX - RECYCLE_BLOCK_MAX, RECYCLE_BYTES_MAX);
    recycle_flush();
    assert_int_equal(cache.bytes, 0);
}

static void without_a_cache_nothing_is_kept(void **state)
{
    (void)state;
    assert_ptr_equal(recycle_use(NULL), &cache);
    recycle_free(recycle_alloc(100));
    recycle_flush();
    assert_int_equal(cache.bytes, 0);
}

static void data_that_equals_the_mark_is_no_double_free(void **state)
{
    (void)state;
    void *first = recycle_alloc(100);
    void *second = recycle_alloc(100);
    recycle_free(first);
    size_t one = cache.bytes;
    memcpy(second, first, sizeof(uintptr_t));
    recycle_free(second);
    assert_true(cache.bytes > one);
}

static void a_double_free_ends_the_process(void **state)
{
    (void)state;
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        int quiet = close(STDERR_FILENO);
        signal(SIGABRT, SIG_DFL);
        void *p = recycle_alloc(100);
        recycle_free(p);
        recycle_free(mem_alloc(100));
        recycle_free(p);
        _exit(quiet);
    }
    int status = 0;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_freed_block_is_reused),
        TEST(a_block_is_never_too_small),
        TEST(large_blocks_and_null_are_not_kept),
        TEST(the_cache_is_limited),
        TEST(without_a_cache_nothing_is_kept),
        TEST(data_that_equals_the_mark_is_no_double_free),
        TEST(a_double_free_ends_the_process),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
