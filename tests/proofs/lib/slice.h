/* slice - arbitrary slices, and stubs for the functions of core/base/slice.h.
 *
 * A stub returns a new object instead of a pointer into its argument. Every slice is then exactly
 * as large as its object, so that any access outside the slice fails, and the solver need not add
 * offsets. The stubs forget the contents, and also the slice's owner: the new object stays
 * valid when the owner is freed, so the proofs say nothing about lifetimes.
 *
 * primitives/slice.c proves that the real functions do what the stubs assume. */
#ifndef PROOFS_LIB_SLICE_H
#define PROOFS_LIB_SLICE_H

#include "lib/libc.h"
/* The models must come first. */
#include "core/base/slice.h"

static bool is_slice(struct slice s)
{
    return can_read(s.p, s.n);
}

/* Return a slice of n arbitrary bytes. If it is empty, its pointer may be NULL. */
static struct slice any_slice_of(size_t n)
{
    const uint8_t *p = any_bytes(n);
    return (struct slice){n > 0 || any_bool() ? p : NULL, n};
}

static struct slice any_slice(void)
{
    return any_slice_of(any_up_to(OBJECT_MAX));
}

/* Return a slice that may begin and end anywhere in its object. This costs the solver more time. */
static struct slice any_inner_slice(void)
{
    struct slice whole = any_slice();
    size_t at = any_up_to(whole.n);
    return (struct slice){at > 0 ? whole.p + at : whole.p, any_up_to(whole.n - at)};
}

/* For INDUCTION: check that *s is valid, and replace it with any other valid slice. */
static void havoc_slice(struct slice *s)
{
    CHECK(is_slice(*s));
    *s = any_slice();
}

struct slice stub_slice_skip(struct slice s, size_t n)
{
    CHECK(is_slice(s) && n <= s.n);
    const uint8_t *p = any_bytes(s.n - n);
    return (struct slice){s.p ? p : NULL, s.n - n};
}

bool stub_slice_is(struct slice s, const char *word)
{
    CHECK(is_slice(s));
    return s.n == strlen(word) && any_bool();
}

bool stub_slice_eq_fold(struct slice a, struct slice b)
{
    CHECK(is_slice(a) && is_slice(b));
    return a.n == b.n && any_bool();
}

#endif
