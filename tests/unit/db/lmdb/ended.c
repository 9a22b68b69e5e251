/* LMDB commits no more once a header page could not be written. Where only room was missing, the
 * file is as good as before, and so is the store. */
#include "helper.h"

#include "core/base/cc.h"
#include "db/lmdb/impl.h"

#include <dlfcn.h>
#include <errno.h>
#include <unistd.h>

static bool full; /* the disk has no block for a header page */

/* Called by LMDB, under the name that it uses. */
ssize_t write_at(int fd, const void *bytes, size_t n, off_t at) __asm__("pwrite");

ssize_t write_at(int fd, const void *bytes, size_t n, off_t at)
{
    static ssize_t (*real)(int, const void *, size_t, off_t);
    if (!real)
        *(void **)&real = dlsym(RTLD_NEXT, "pwrite");
    if (!full || at >= 2 * (off_t)lmdb_page_bytes())
        return real(fd, bytes, n, at);
    errno = ENOSPC;
    return -1;
}

static enum rc commit(struct place *p, const char *value)
{
    const struct storage_op op = op_put(TABLE_META, "k", value);
    return storage_commit(p->s, &op, 1);
}

/* Open it, and let a commit find no room for its header page. */
static void end(struct place *p)
{
    assert_int_equal(place_open(p), RC_OK);
    put(p, "k", "1");
    full = true;
    assert_int_equal(commit(p, "2"), RC_NO_SPACE);
    assert_false(storage_shrink(p->s)); /* as the server does then */
    full = false;
}

static void goes_on(struct place *p)
{
    storage_refresh(p->s);
    holds(p, TABLE_META, "k", "1");
    assert_int_equal(commit(p, "2"), RC_OK);
    storage_refresh(p->s);
    holds(p, TABLE_META, "k", "2");
    place_reopen(p);
    holds(p, TABLE_META, "k", "2");
}

static void it_is_opened_anew(void **state)
{
    struct place *p = *state;
    end(p);
    goes_on(p);
}

static void so_it_is_with_nothing_in_hand(void **state)
{
    struct place *p = *state;
    arm(p, "store.room", 0, 100);
    end(p);
    goes_on(p);
}

static void both_views_stay_until_the_workers_closes(void **state)
{
    struct place *p = *state;
    struct slice got;
    assert_int_equal(place_open(p), RC_OK);
    put(p, "k", "1");
    struct storage_view *view = p->s->ops->view_open(p->s);
    assert_non_null(view);
    full = true;
    assert_int_equal(commit(p, "2"), RC_NO_SPACE);
    full = false;
    storage_refresh(p->s);
    holds(p, TABLE_META, "k", "1");
    assert_int_equal(commit(p, "2"), RC_NO_SPACE);
    assert_int_equal(p->s->ops->view_get(view, TABLE_META, slice_str("k"), &got), RC_OK);
    assert_true(slice_eq(got, slice_str("1")));
    p->s->ops->view_close(view);
    goes_on(p);
}

static void one_that_cannot_be_opened_again_is_dead(void **state)
{
    struct place *p = *state;
    struct slice got;
    end(p);
    arm(p, "store.map", 0, 1);
    storage_refresh(p->s);
    assert_null(p->s->ops->view_open(p->s));
    assert_int_equal(storage_get(p->s, TABLE_META, slice_str("k"), &got), RC_IO);
    store_trim_resident(p->s);
    storage_refresh(p->s);
    assert_int_equal(commit(p, "2"), RC_IO);
    place_reopen(p);
    holds(p, TABLE_META, "k", "1");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(it_is_opened_anew),
        TEST(so_it_is_with_nothing_in_hand),
        TEST(both_views_stay_until_the_workers_closes),
        TEST(one_that_cannot_be_opened_again_is_dead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
