/* tokens_path - a model of db/v2store/path.h.
 *
 * parsers/v2_path.c proves that the real functions do what the model assumes. */
#ifndef PROOFS_LIB_TOKENS_PATH_H
#define PROOFS_LIB_TOKENS_PATH_H

#include "lib/buf.h"

struct slice stub_v2_path_take(struct slice *path)
{
    CHECK(is_slice(*path) && path->n > 0);
    *path = any_slice_of(any_up_to(path->n - 1));
    return any_slice();
}

bool stub_v2_path_is_clean(struct slice path)
{
    CHECK(is_slice(path));
    return path.n == 0 || any_bool();
}

struct slice stub_v2_path_clean(struct slice path, struct buf *scratch)
{
    if (stub_v2_path_is_clean(path))
        return path;
    havoc_buf(scratch);
    return buf_slice(scratch);
}

#endif
