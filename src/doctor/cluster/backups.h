/* backups - what is known about a cluster's backups, and the rules about them. No I/O is done.
 *
 * There are two sources: the reports that writers have sent to the members, and a reading of the
 * bucket. Where both describe the same backup, the facts come from the bucket, and the state of the
 * writer from its report. All texts are foreign, and must be escaped before they are shown. */
#ifndef MOAT_DOCTOR_CLUSTER_BACKUPS_H
#define MOAT_DOCTOR_CLUSTER_BACKUPS_H

#include "core/text/json_write.h"
#include "doctor/backup/bucket.h"
#include "doctor/cluster/rules.h"

#define BACKUPS_MAX (BACKUP_REPORTS_MAX + 1)
/* A backup needs a drill this often: a daily drill may be late or missed once. */
#define BACKUPS_DRILL_MS (INT64_C(50) * 3600 * 1000)

/* Ages are in milliseconds, and -1 means never. */
struct known_backup {
    struct pb_backup_report facts;
    char id[BACKUP_REPORT_ID_MAX];
    bool shares_target; /* another backup has the same URL, so only the ID tells them apart */
    bool from_bucket;
    int64_t age_ms; /* since the target was known to hold everything that the cluster had */
    int64_t base_age_ms;
    int64_t drill_age_ms;
    int64_t untested_age_ms; /* of the current timeline if the last drill tested an earlier one */
    bool stale;
    bool base_overdue;
    bool drill_overdue;

    bool reported; /* a member has a report; otherwise the fields below are zero */
    struct slice host;
    struct slice error;
    int64_t silence_ms; /* since the newest report that any member has */
    bool stopped;
    bool writer_down;
};

enum backups_source { BACKUPS_UNANSWERED, BACKUPS_UNSUPPORTED, BACKUPS_DENIED, BACKUPS_LISTED };

struct backups {
    struct known_backup v[BACKUPS_MAX]; /* sorted by target and ID */
    size_t n;
    enum backups_source members;         /* the best answer of any member */
    const struct bucket_reading *bucket; /* may be NULL */
};

/* Fill in out, which points into the arguments. r and bucket may be NULL. */
void backups_collect(const struct survey_result *r, const struct bucket_reading *bucket,
                     struct backups *out);

/* Add the findings, and what was or was not checked. r is the survey that b was collected from. */
void backups_examine(const struct backups *b, const struct survey_result *r,
                     const struct cluster_context *context, struct rule_report *report);

/* Append a line for each backup, with its age, gaps and last drill. */
void backups_print(const struct backups *b, struct buf *out);
/* Write the same as the array "backups". */
void backups_write_json(const struct backups *b, struct json_writer *w);

/* Append "no gaps", or their number and the revisions of the newest. */
void backups_append_gaps(const struct pb_backup_report *facts, struct buf *out);

#endif
