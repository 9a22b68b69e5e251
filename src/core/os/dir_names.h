/* dir_names - the names in a directory, without "." and "..", sorted by their bytes. */
#ifndef MOAT_CORE_OS_DIR_NAMES_H
#define MOAT_CORE_OS_DIR_NAMES_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#include <stddef.h>

struct dir_names {
    char **v;
    size_t n;
    enum rc rc; /* on failure there are no names, and errno has the cause */
};

MUST_USE struct dir_names dir_names_read(const char *path);
MUST_USE struct dir_names dir_names_read_at(int dir, const char *path); /* as in openat(2) */
void dir_names_fini(struct dir_names *names);

#endif
