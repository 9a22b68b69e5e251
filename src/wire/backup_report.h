/* backup_report - the limits of a backup writer's report (moatpb.BackupReport), and the arithmetic
 * on its times.
 *
 * A report has times from two clocks, the writer's and the member's. The functions here subtract
 * only times of the same clock, so an age is right even if the two clocks differ. */
#ifndef MOAT_WIRE_BACKUP_REPORT_H
#define MOAT_WIRE_BACKUP_REPORT_H

#include "wire/etcd.h"

#define BACKUP_REPORTS_MAX       16u                /* backups whose reports a member keeps */
#define BACKUP_REPORT_TEXT_MAX   1024u              /* bytes of each text in a report */
#define BACKUP_REPORT_GAPS_MAX   8u                 /* gaps that a report lists */
#define BACKUP_REPORT_NUMBER_MAX (INT64_C(1) << 60) /* leaves room to add and subtract times */
#define BACKUP_REPORT_ID_MAX     9u                 /* buffer size for an ID such as 3fa91c07 */
/* A writer that has sent no report for this long counts as down. */
#define BACKUP_REPORT_SILENCE_MS 60000
/* A backup is stale if its age exceeds the writer's interval by this much. */
#define BACKUP_REPORT_GRACE_MS 300000
/* The same for base_every_ms, because a base takes a while and timers are imprecise. */
#define BACKUP_REPORT_BASE_GRACE_MS 3600000

/* Return NULL if the report is within the limits, and otherwise a sentence that says why not. The
 * other functions need a report that has passed this check. */
const char *backup_report_check(const struct pb_backup_report *r);

/* Return true if both reports describe one backup. The marker stays the same when the writer moves
 * to another host, and the writer stays the same while it cannot read the marker. */
bool backup_report_same(const struct pb_backup_report *a, const struct pb_backup_report *b);
/* Write the ID by which metrics and commands name the backup, and return out. */
const char *backup_report_id(const struct pb_backup_report *r, char out[BACKUP_REPORT_ID_MAX]);

/* Return the milliseconds since the member received the report. now_ms is the member's clock. */
int64_t backup_report_silence_ms(const struct pb_backup_report *r, int64_t now_ms);
/* Return the milliseconds since then_ms, which is one of the writer's times in the report, or -1 if
 * then_ms is 0 (never). */
int64_t backup_report_since_ms(const struct pb_backup_report *r, int64_t then_ms, int64_t now_ms);

/* Return true if a writer that should keep running has stopped, or has been silent for too long. */
bool backup_report_writer_is_down(const struct pb_backup_report *r, int64_t now_ms);
/* Return true if the backup is too old. A writer that runs once is expected again after
 * base_every_ms. Before the first confirmation, the age counts from started_ms. */
bool backup_report_is_stale(const struct pb_backup_report *r, int64_t now_ms);

#endif
