/* backup - the v2 command `etcdctl backup`, which makes a copy of a data directory that starts as a
 * new cluster. The original is not changed.
 *
 * If the server is stopped, its files are copied and then treated as by `moat recover take`: every
 * entry in the log counts as committed, the copy is the only member, and the cluster gets a new ID.
 * If the server is running, a snapshot is fetched from it instead, as by `moat import --from`. */
#ifndef MOAT_SETUP_IMPORT_BACKUP_H
#define MOAT_SETUP_IMPORT_BACKUP_H

#include "net/tls/tls.h"

/* The options of `etcdctl backup`. The two WAL directories may be "". */
struct backup_make_options {
    const char *data_dir;
    const char *wal_dir;
    const char *backup_dir;
    const char *backup_wal_dir;
    /* How to connect to the server if it is running. */
    const char *endpoints; /* NULL if not given */
    const char *user;      /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
};

/* Make the backup. It is built under a temporary name, so a server never finds an incomplete
 * copy. */
MUST_USE enum rc backup_make(const struct backup_make_options *what, struct err *err);

#endif
