/* rpc_separators - models of the search for a separator, in which repeated searches agree.
 *
 * The models in libc.h may find anything. These models instead give each slice an arbitrary but
 * fixed number of separators. Include this file first. */
#ifndef PROOFS_LIB_RPC_SEPARATORS_H
#define PROOFS_LIB_RPC_SEPARATORS_H

#define stub_slice_skip skip_to_new_object
#include "lib/slice.h"
#undef stub_slice_skip

static struct slice separator;

/* CBMC knows only that these functions return equal results for equal arguments. */
size_t __CPROVER_uninterpreted_count(size_t object, size_t n);
size_t __CPROVER_uninterpreted_first(size_t object, size_t n);

/* Return the number of separators in the text that do not overlap. */
static size_t separators(struct slice text)
{
    CHECK(__CPROVER_POINTER_OFFSET(text.p) == 0);
    return text.n > 0 ? __CPROVER_uninterpreted_count(__CPROVER_POINTER_OBJECT(text.p), text.n) : 0;
}

/* Return the offset after the first separator. */
static size_t first_end(struct slice text)
{
    return __CPROVER_uninterpreted_first(__CPROVER_POINTER_OBJECT(text.p), text.n);
}

static void *find_separator(struct slice text)
{
    CHECK(is_slice(text));
    if (separators(text) == 0)
        return NULL;
    size_t at = any_up_to(text.n - 1);
    ASSUME(at + separator.n == first_end(text) && first_end(text) <= text.n);
    return (void *)(text.p + at);
}

void *stub_memmem(const void *p, size_t n, const void *part, size_t part_n)
{
    CHECK(part == separator.p && part_n == separator.n && part_n > 0 && is_slice(separator));
    return find_separator(slice_of(p, n));
}

/* Any other byte may be found anywhere. */
void *stub_memchr(const void *p, int c, size_t n)
{
    if (separator.n == 1 && c == separator.p[0])
        return find_separator(slice_of(p, n));
    CHECK(can_read(p, n));
    size_t at = ANY(size_t);
    return at < n ? (char *)p + at : NULL;
}

/* Two facts hold for every text: skipping bytes adds no separator, and skipping to the end of the
 * first separator leaves all others. */
struct slice stub_slice_skip(struct slice text, size_t n)
{
    struct slice rest = skip_to_new_object(text, n);
    size_t before = separators(text);
    size_t after = separators(rest);
    ASSUME(before > 0 && n == first_end(text) ? after == before - 1 : after <= before);
    return rest;
}

#endif
