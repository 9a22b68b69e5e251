/* datadir - the layout of a data directory, and checks of what is there before anything is
 * changed. */
#ifndef MOAT_SERVER_DATADIR_DATADIR_H
#define MOAT_SERVER_DATADIR_DATADIR_H

#include "core/base/err.h"
#include "core/env/disk.h"
#include "server/datadir/layout.h"

struct datadir {
    enum layout layout;
    char *data; /* --data-dir */
    char *home; /* DATA/moat or DATA/member: moving it away empties the member */
    char *root; /* the directory of db */
    char *db;
    char *part;   /* name of db while a restore still writes it */
    char *unused; /* name of db while it is being discarded (server/datadir/inspect.h) */
    char *wal;
    char *keys;     /* of members (server/peer/identity.h) */
    char *spool;    /* prefix of temporary files (server/v3/spool.h) */
    bool wal_apart; /* --wal-dir was given */
    bool fresh;     /* there is no state yet; a log, if there is one, can rebuild it */
};

/* Look, and change nothing. RC_FOREIGN: etcd has written into the directory. out owns the paths,
 * also after a failure. */
MUST_USE enum rc datadir_find(const char *data_dir, const char *wal_dir, struct datadir *out,
                              struct err *err);
/* The same, but with as_etcd a directory that has no layout yet gets etcd's. */
MUST_USE enum rc datadir_find_as(const char *data_dir, const char *wal_dir, bool as_etcd,
                                 struct datadir *out, struct err *err);
/* Is there a log where it is expected? */
bool datadir_has_log(const struct datadir *d, struct disk *disk);
/* Refuse to create a new store where data should exist already: the directory has a log but
 * --wal-dir has none, or a restore was not completed. */
MUST_USE enum rc datadir_check(const struct datadir *d, struct disk *disk, struct err *err);
/* The data hold entries up to `index`, so a log that continues from there must exist somewhere.
 * Refuse to begin a new one, and say where it may be. */
MUST_USE enum rc datadir_check_log(const struct datadir *d, struct disk *disk, uint64_t index,
                                   struct err *err);
/* Create what is missing (0700), each name synced in its directory. */
MUST_USE enum rc datadir_make(const struct datadir *d, struct disk *disk, struct err *err);
/* Remove the log's segments, oldest first, so that what a crash leaves is still a valid log. */
MUST_USE enum rc datadir_remove_log(const struct datadir *d, struct disk *disk, struct err *err);
/* Remove the temporary files of a process that was killed: copies of the state may be as large as
 * that. The data are open, so nobody else uses them. */
void datadir_sweep(const struct datadir *d, struct disk *disk);
/* err says which file could not be opened, and why: append what an operator can do, which is the
 * same for every file. */
void datadir_advise(struct err *err);
/* The same for a damaged state. */
void datadir_advise_damaged(const struct datadir *d, struct disk *disk, struct err *err);
void datadir_fini(struct datadir *d);

#endif
