/* datadir - the paths in a data directory, and the checks of its contents that run before anything
 * is changed. */
#ifndef MOAT_SERVER_DATADIR_DATADIR_H
#define MOAT_SERVER_DATADIR_DATADIR_H

#include "core/base/err.h"
#include "core/env/disk.h"
#include "core/env/env.h"
#include "server/datadir/layout.h"

struct datadir {
    enum layout layout;
    char *data; /* --data-dir */
    /* DATA/moat or DATA/member; moving this directory away removes all of the member's data. */
    char *home;
    char *root; /* the directory that contains db */
    char *db;
    char *part;   /* name of the database while a restore is writing it */
    char *unused; /* Name of the database while it is being discarded (server/datadir/inspect.h). */
    char *damaged;   /* name of a damaged database that a repair has set aside */
    char *repairing; /* an empty file that exists until a repaired database has caught up */
    char *wal;
    char *index;    /* checkpoint of the index (db/state/checkpointer.h) */
    char *sources;  /* addresses of other members (server/peer/sources.c) */
    char *contacts; /* the members that an outbound member dials (server/peer/contacts.h) */
    char *keys;     /* pinned keys of other members (server/peer/identity.h) */
    char *spool;    /* path prefix of temporary files (server/v3/spool.h) */
    char *backups;  /* reports of backup writers (server/v3/backup_reports.h) */
    bool wal_apart; /* --wal-dir was given */
    /* The database is missing or empty. If a WAL exists, the database needs a repair. */
    bool fresh;
    uint64_t request_bytes; /* for the check of free space in datadir_make; may be 0 */
};

/* Determine the layout and the paths of a data directory without changing it. Returns RC_FOREIGN if
 * etcd has written into the directory. Call datadir_fini on out even after a failure. */
MUST_USE enum rc datadir_find(const char *data_dir, const char *wal_dir, struct datadir *out,
                              struct err *err);
/* Like datadir_find, but if as_etcd is true, a directory that has no layout yet gets etcd's
 * layout. */
MUST_USE enum rc datadir_find_as(const char *data_dir, const char *wal_dir, bool as_etcd,
                                 struct datadir *out, struct err *err);
/* Set the paths of etcd's layout without checks, for a directory that src/switch has accepted. */
void datadir_for_switch(const char *data_dir, const char *wal_dir, struct datadir *out);
/* Return true if a WAL exists at the expected path. */
bool datadir_has_log(const struct datadir *d, struct disk *disk);
/* Return true if the WAL exists, and has moved beyond entry 1. */
bool datadir_log_continues(const struct datadir *d, struct env *env);
/* Check that it is safe to create a new database. Fails if the data directory has a WAL but
 * --wal-dir has none, or if a restore was not completed. */
MUST_USE enum rc datadir_check(const struct datadir *d, struct disk *disk, struct err *err);
/* Check that the WAL exists for a database that contains entries up to `index`. If the WAL is
 * missing, fail with a message that says where it may be, so that no new WAL is started. */
MUST_USE enum rc datadir_check_log(const struct datadir *d, struct disk *disk, uint64_t index,
                                   struct err *err);
/* Create the missing directories with mode 0700, and sync each new directory entry. */
MUST_USE enum rc datadir_make(const struct datadir *d, struct disk *disk, struct err *err);
/* Remove the WAL segments, oldest first, so that a crash still leaves a valid WAL. */
MUST_USE enum rc datadir_remove_log(const struct datadir *d, struct disk *disk, struct err *err);
/* Remove the temporary files that a killed process has left; each can be as large as the database.
 * Call it with the database open, which guarantees that no other process uses them. */
void datadir_sweep(const struct datadir *d, struct disk *disk);
/* Append advice for the operator to an error about a file in the data directory that could not be
 * opened. The advice is the same for every file. */
void datadir_advise(struct err *err);
void datadir_fini(struct datadir *d);

#endif
