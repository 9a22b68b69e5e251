/* atomic_file - replaces files so that a reader or a power failure never sees a partial file.
 *
 * The data is written to a temporary file in the same directory and synced. That file is then
 * renamed, and the directory is synced. */
#ifndef MOAT_CORE_OS_ATOMIC_FILE_H
#define MOAT_CORE_OS_ATOMIC_FILE_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define ATOMIC_FILE_READ_MAX (4u << 20) /* the largest file that atomic_file_read accepts */

enum atomic_file_kind { ATOMIC_FILE_PUBLIC, ATOMIC_FILE_SECRET };

/* Create or replace a file. A new file gets mode 0600 if it is secret, and otherwise 0666 minus the
 * umask. A replaced file keeps its owner and mode, and a symbolic link to it is followed. If a
 * secret replaces a file that all users could access, only the owner keeps access. */
MUST_USE enum rc atomic_file_write(const char *path, struct slice bytes, enum atomic_file_kind kind,
                                   struct err *err);

/* Files that are replaced together, such as a key and its certificate. All temporary files are
 * written before the first is renamed. A full disk therefore changes none of the files, and a
 * reader rarely sees a mix of old and new files. {0} is an empty set. */
struct atomic_file_set {
    struct atomic_file_part {
        char *part; /* the path of the temporary file, or NULL after it has been renamed */
        char *path;
    } * v;
    size_t n;
};

/* Write and sync the temporary file for path. Owner and mode are as for atomic_file_write. */
MUST_USE enum rc atomic_file_set_add(struct atomic_file_set *f, const char *path,
                                     struct slice bytes, enum atomic_file_kind kind,
                                     struct err *err);
MUST_USE enum rc atomic_file_set_commit(struct atomic_file_set *f, struct err *err);
void atomic_file_set_fini(struct atomic_file_set *f); /* removes uncommitted temporary files */

/* Create or truncate the temporary file named by `part`, with mode 0600, for a caller that writes
 * and syncs the data itself. dir is a directory descriptor or AT_FDCWD. Returns -1 and sets errno
 * on failure. */
int atomic_file_begin(int dir, const char *part);
/* Rename the synced temporary file `part` to `path`, and sync the directory. Unless dir is
 * AT_FDCWD, both files must be directly in dir. Returns false and sets errno on failure. */
MUST_USE bool atomic_file_commit(int dir, const char *part, const char *path);

/* Create a directory and any missing parents with mode 0700, and sync the new directory entries.
 * An existing directory is left unchanged. */
MUST_USE enum rc atomic_file_make_dir(const char *path, struct err *err);

/* Append the contents of a file to out; the path "-" means standard input. If the file may contain
 * a key, free out with secret_buf_fini. */
MUST_USE enum rc atomic_file_read(const char *path, struct buf *out, struct err *err);
MUST_USE enum rc atomic_file_read_large(const char *path, unsigned bytes_max, struct buf *out,
                                        struct err *err);

#endif
