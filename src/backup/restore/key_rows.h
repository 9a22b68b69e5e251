/* key_rows - the rows of etcd's bucket `key` up to one revision: a base's, and then the log's. */
#ifndef MOAT_BACKUP_RESTORE_KEY_ROWS_H
#define MOAT_BACKUP_RESTORE_KEY_ROWS_H

#include "backup/format/log.h"
#include "backup/restore/source.h"
#include "db/snapshot/live_rows.h"

typedef bool backup_row_fn(void *arg, struct slice key, struct slice value);

struct backup_key_rows { /* {0} is valid for backup_key_rows_fini */
    /* Set by the caller, which also opens `log`. */
    const struct backup_source *base;
    int64_t revision; /* later rows of the base are left out */
    int64_t compact;  /* rows that a compaction at this revision deletes are left out; or 0 */
    struct backup_scratch log;

    /* Set by backup_key_rows_finish. */
    int64_t last_row;       /* the revision of the last row; 0 if there is none */
    struct map live;        /* the keys that exist at `revision` */
    struct map kept;        /* those that exist at `compact`, if that is earlier */
    uint64_t history_bytes; /* of the other rows than those in `live` */
};

void backup_key_rows_fini(struct backup_key_rows *k);

/* Add the next revision of the log. The log may begin with revisions that the base also has. */
MUST_USE enum rc backup_key_rows_add(struct backup_key_rows *k, struct backup_revision *revision,
                                     struct err *err);
/* End the log. *differs is set to the first revision at which the base and the log disagree, or to
 * 0. */
MUST_USE enum rc backup_key_rows_finish(struct backup_key_rows *k, int64_t *differs,
                                        struct err *err);

/* Call fn for each row in order, until it returns false. */
void backup_key_rows_each(const struct backup_key_rows *k, backup_row_fn *fn, void *arg);
/* Call fn with the lease of each key that has one at k->revision. */
void backup_key_rows_leases(const struct backup_key_rows *k, void (*fn)(void *arg, int64_t id),
                            void *arg);

#endif
