/* ssh_part - slices that lie within another slice.
 *
 * The other models put each slice into an object of its own. That is too coarse for the code that
 * finds an SSH certificate's signature by subtracting the blob's address from the signer's. */
#ifndef PROOFS_LIB_SSH_PART_H
#define PROOFS_LIB_SSH_PART_H

#include "lib/slice.h"

static bool is_part_of(struct slice part, struct slice whole)
{
    size_t at = (size_t)__CPROVER_POINTER_OFFSET(part.p) - __CPROVER_POINTER_OFFSET(whole.p);
    return __CPROVER_same_object(part.p, whole.p) && at <= whole.n && part.n <= whole.n - at;
}

/* whole.p must not be NULL. */
static struct slice any_inner_part_of(struct slice whole)
{
    size_t at = any_up_to(whole.n);
    return slice_of(whole.p + at, any_up_to(whole.n - at));
}

#endif
