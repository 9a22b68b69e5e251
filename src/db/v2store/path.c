#include "db/v2store/path.h"

bool v2_path_is_name(struct slice name)
{
    return name.n > 0 && !slice_eq(name, SLICE_LIT(".")) && !slice_eq(name, SLICE_LIT("..")) &&
           !memchr(name.p, '/', name.n);
}

bool v2_path_is_clean(struct slice path)
{
    while (path.n > 0)
        if (path.p[0] != '/' || !v2_path_is_name(v2_path_take(&path)))
            return false;
    return true;
}

struct slice v2_path_clean(struct slice path, struct buf *scratch)
{
    if (v2_path_is_clean(path))
        return path;
    buf_clear(scratch);
    while (path.n > 0) {
        struct slice name = v2_path_take(&path);
        if (v2_path_is_name(name)) {
            buf_append_u8(scratch, '/');
            buf_append_slice(scratch, name);
        } else if (name.n == 2) { /* the name is ".." */
            while (scratch->n > 0 && scratch->p[--scratch->n] != '/')
                continue;
        }
    }
    return buf_slice(scratch);
}

struct slice v2_path_take(struct slice *path)
{
    struct slice rest = slice_skip(*path, path->p[0] == '/');
    struct slice name = slice_before(rest, '/');
    *path = slice_skip(rest, name.n);
    return name;
}

bool v2_path_is_below(struct slice path, struct slice dir)
{
    return path.n > dir.n && path.p[dir.n] == '/' && slice_has_prefix(path, dir);
}
