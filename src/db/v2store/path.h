/* path - the names of nodes. A clean path is "/a/b": no name in it is empty, "." or "..". The
 * root's is empty, as etcd prints it. Names are any bytes. */
#ifndef MOAT_DB_V2STORE_PATH_H
#define MOAT_DB_V2STORE_PATH_H

#include "core/base/buf.h"

bool v2_path_is_name(struct slice name);
bool v2_path_is_clean(struct slice path);
/* Any path as a clean one, as by Go's path.Clean; ".." ends at the root. Returns path itself, or
 * the bytes of scratch, which it overwrites. */
struct slice v2_path_clean(struct slice path, struct buf *scratch);
/* Take the first name off a clean path that is not the root's. */
struct slice v2_path_take(struct slice *path);
/* Is the clean path below dir, at any depth? */
bool v2_path_is_below(struct slice path, struct slice dir);

#endif
