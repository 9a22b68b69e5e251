/* path - the paths of v2 nodes. A clean path has the form "/a/b", where no name is empty, "." or
 * "..". The clean path of the root is empty, as etcd prints it. Names may contain any bytes. */
#ifndef MOAT_DB_V2STORE_PATH_H
#define MOAT_DB_V2STORE_PATH_H

#include "core/base/buf.h"

bool v2_path_is_name(struct slice name);
bool v2_path_is_clean(struct slice path);
/* Clean a path as Go's path.Clean does; ".." stops at the root. The result is either path itself or
 * points into scratch, which is overwritten. */
struct slice v2_path_clean(struct slice path, struct buf *scratch);
/* Remove and return the first component of a normalized, non-empty path. */
struct slice v2_path_take(struct slice *path);
/* Return true if the normalized path is below dir, at any depth. */
bool v2_path_is_below(struct slice path, struct slice dir);

#endif
