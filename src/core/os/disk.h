/* disk - implements struct disk (core/env/disk.h) with the operating system's files.
 *
 * New files have mode 0600 and new directories 0700. Child processes do not inherit the
 * descriptors. There is no state, so any thread may use it, as may commands without an event
 * loop. */
#ifndef MOAT_CORE_OS_DISK_H
#define MOAT_CORE_OS_DISK_H

#include "core/env/disk.h"

void os_disk_init(struct disk *d);

/* Returns the directory part of path, like dirname(1). The caller frees the result. */
MUST_USE char *os_disk_parent(const char *path);
/* Create a directory and its missing parents, like mkdir -p, and sync each new entry to disk. */
MUST_USE enum rc os_disk_make_path(struct disk *disk, const char *path, struct err *err);
/* Return true if both paths, which may be NULL, lead to one existing file. */
bool os_disk_is_same_file(const char *path, const char *other);
/* Return true if path is on a read-only tmpfs, as a Secret of Kubernetes is. */
bool os_disk_is_secret_mount(const char *path);
/* Count the entries besides . and .. of path, relative to dir. Negative on failure. */
int os_disk_count_entries(int dir, const char *path);

#endif
