/* atomic_file - certificates and keys on disk, replaced whole or not at all. */
#ifndef MOAT_CORE_OS_ATOMIC_FILE_H
#define MOAT_CORE_OS_ATOMIC_FILE_H

#include "core/base/buf.h"
#include "core/base/err.h"

#define ATOMIC_FILE_READ_MAX (4u << 20) /* bytes of a file that is read */

enum atomic_file_kind { ATOMIC_FILE_PUBLIC, ATOMIC_FILE_SECRET };

/* Write a file so that neither a reader nor a loss of power finds half of it, by a temporary one
 * beside it. A new file has mode 0600 if it is secret, else what umask leaves of 0666. One that was
 * there keeps its owner and mode, and a symbolic link stays. A secret that replaces a file to which
 * all users had access is for its owner alone. */
MUST_USE enum rc atomic_file_write(const char *path, struct slice bytes, enum atomic_file_kind kind,
                                   struct err *err);

/* Files that belong together, such as a key and its certificate. All are written beside their
 * places before the first gets there: a full disk changes none of them, and a server that reads
 * them meanwhile hardly ever finds a new one beside an old one. {0} is empty. */
struct atomic_file_set {
    struct atomic_file_part {
        char *part; /* the temporary file; NULL: it is in its place */
        char *path;
    } * v;
    size_t n;
};

/* Write the temporary one; everything else is as with atomic_file_write. */
MUST_USE enum rc atomic_file_set_add(struct atomic_file_set *f, const char *path,
                                     struct slice bytes, enum atomic_file_kind kind,
                                     struct err *err);
MUST_USE enum rc atomic_file_set_commit(struct atomic_file_set *f, struct err *err);
void atomic_file_set_fini(struct atomic_file_set *f); /* removes what was not placed */

/* Make a directory of mode 0700, and those above it that are missing; their names are durable then.
 * One that is there stays as it is. */
MUST_USE enum rc atomic_file_make_dir(const char *path, struct err *err);

/* Append a file's bytes; "-": standard input's. out may have a key in it: secret_buf_fini. */
MUST_USE enum rc atomic_file_read(const char *path, struct buf *out, struct err *err);

#endif
