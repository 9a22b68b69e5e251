/* bucket - reads the state of a backup from its bucket or directory, on a thread of its own.
 *
 * This needs no help from the cluster, so it also works for etcd, and it does not rely on what the
 * writer says. Nothing is written to the bucket, and no key that decrypts is needed. */
#ifndef MOAT_DOCTOR_BACKUP_BUCKET_H
#define MOAT_DOCTOR_BACKUP_BUCKET_H

#include "core/base/err.h"
#include "net/io/blocking.h"
#include "wire/backup_report.h"

#define BUCKET_READ_MS 20000u /* how long a command waits for a reading */

struct bucket_reading {
    const char *file; /* the backup.yaml */
    const char *key;  /* the restore.key beside that file, quoted for the shell, or NULL */
    const char *load_credentials; /* a shell command that can fix `failure`, or NULL */
    bool implied;                 /* the user has not named the file */
    bool pending;                 /* the first reading has not ended; `failure` says so */
    struct err failure;           /* if set, only report.target is known, and it may be empty */
    /* What a writer would report at the time of the reading, which is in sent_ms and received_ms.
     */
    struct pb_backup_report report;
    uint64_t cluster_id;       /* whose data the backup holds; 0 if unknown */
    uint64_t damaged_n;        /* objects that were found to be missing, damaged or forged */
    char damage[ERR_TEXT_MAX]; /* what is wrong with the first of them */

    /* What the report points to. */
    struct pb_backup_gap gaps[BACKUP_REPORT_GAPS_MAX];
    char drill_error[ERR_TEXT_MAX];
};

struct bucket;

/* Read the settings in a backup.yaml, and make no request. On failure, every reading has the error.
 */
struct bucket *bucket_new(const char *file, bool implied);
/* Like bucket_new, for $MOAT_BACKUP_CONFIG or else /etc/moat/backup.yaml. Returns NULL if there is
 * no such file. */
struct bucket *bucket_new_default(void);
void bucket_free(struct bucket *b); /* cancels a reading; accepts NULL */
/* Return why the settings cannot be used, or NULL. */
const char *bucket_settings_error(const struct bucket *b);

/* Begin a reading, unless one is in progress. */
void bucket_begin(struct bucket *b);
/* Wait until the reading has ended, the deadline has passed, or the loop's stop_fd is readable.
 * loop may be NULL. Returns the last complete reading, or else a pending one. The result is valid
 * until the next call. */
const struct bucket_reading *bucket_await(struct bucket *b, struct blocking_loop *loop,
                                          uint64_t deadline_ns);
bool bucket_is_reading(const struct bucket *b);

#endif
