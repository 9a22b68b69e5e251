/* source - a snapshot from the backup, decrypted into a scratch file: a base or a meta object. */
#ifndef MOAT_BACKUP_RESTORE_SOURCE_H
#define MOAT_BACKUP_RESTORE_SOURCE_H

#include "backup/restore/reader.h"
#include "backup/restore/scratch.h"
#include "db/bbolt/reader.h"

#define BACKUP_META_SNAPSHOT_MAX (16ull << 30) /* bytes of a meta object after unsealing */

struct backup_source { /* {0} is valid for backup_source_close */
    struct backup_scratch scratch;
    struct bbolt file; /* every row of every bucket has been checked to be readable */
    struct bbolt_bucket keys;
    int64_t
        revision; /* the newest revision in `keys`, or the compaction revision if it is higher */
    int64_t compacted; /* the revision of the last compaction that began; 0 if there was none */
    int64_t swept;     /* the same for the last one that finished */
};

/* Both return RC_CORRUPT if the object must be rejected, with its name and the cause. Call
 * backup_source_close in either case. */
MUST_USE enum rc backup_source_open_base(struct backup_source *s, struct backup_reader *r,
                                         const struct backup_manifest *m, struct err *err);
MUST_USE enum rc backup_source_open_meta(struct backup_source *s, struct backup_reader *r,
                                         struct backup_entry *meta, struct err *err);
void backup_source_close(struct backup_source *s);

/* Call fn for each row of a bucket, until it returns false. A missing bucket has no rows. */
void backup_source_rows(const struct backup_source *s, struct slice bucket,
                        bool (*fn)(void *arg, struct slice key, struct slice value), void *arg);

#endif
