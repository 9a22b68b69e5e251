/* inner - what the steps of a restore share. */
#ifndef MOAT_BACKUP_REBUILD_INNER_H
#define MOAT_BACKUP_REBUILD_INNER_H

#include "backup/rebuild/rebuild.h"
#include "server/datadir/restore.h"
#include "setup/authority/restore_ca.h"
#include "setup/node/init_steps.h"

struct rebuild {
    struct init init; /* first, because init's steps get the same pointer */
    const struct rebuild_options *opt;
    struct rebuild_backup backup; /* for a snapshot, only `bump` is set */
    struct restore_file file;     /* for a backup, it has no keys */
    struct recovery_key key;      /* its path is NULL if there is no key yet */
    struct restore_ca ca;
    struct arena copy; /* holds ca.from.copy */
};

/* search.c: set what r->ca has from the backup. Fails if its CA needs another recovery key. */
MUST_USE enum rc rebuild_search(struct rebuild *r);
/* data.c: like init_open_store and init_prepare_store, with the backup's data. */
MUST_USE enum rc rebuild_prepare_data(struct rebuild *r);

#endif
