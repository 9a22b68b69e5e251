/* disk - files of the operating system, as struct disk (core/env/disk.h).
 *
 * New files have mode 0600, new directories 0700; descriptors are not inherited by children.
 * Stateless: any thread may use it, and so may commands that have no loop. */
#ifndef MOAT_CORE_OS_DISK_H
#define MOAT_CORE_OS_DISK_H

#include "core/env/disk.h"

void os_disk_init(struct disk *d);

/* Returns the directory part of path, like dirname(1). The caller frees the result. */
MUST_USE char *os_disk_parent(const char *path);
/* Create a directory and its missing parents, like mkdir -p, and sync each new entry to disk. */
MUST_USE enum rc os_disk_make_path(struct disk *disk, const char *path, struct err *err);

#endif
