/* http_member - a bounds check for an array that is a member of a struct.
 *
 * CBMC checks a memcpy or a pointer only against the whole struct. */
#ifndef PROOFS_LIB_HTTP_MEMBER_H
#define PROOFS_LIB_HTTP_MEMBER_H

#include "lib/proof.h"

/* Return true if the n bytes at p are a part of the array. */
static bool is_within(const void *p, size_t n, const void *array, size_t size)
{
    size_t at = (size_t)__CPROVER_POINTER_OFFSET(p) - (size_t)__CPROVER_POINTER_OFFSET(array);
    return __CPROVER_same_object(p, array) && at <= size && n <= size - at;
}

#endif
