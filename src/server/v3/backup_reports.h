/* backup_reports - the last report of each backup, as this member has received it.
 *
 * Reports are not replicated: a writer sends its report to every member. A member keeps them in a
 * file (docs/internals/formats/datadir.md), so that a writer that has died is still noticed after a
 * restart. A report is never dropped to make room, because that would hide such a writer. */
#ifndef MOAT_SERVER_V3_BACKUP_REPORTS_H
#define MOAT_SERVER_V3_BACKUP_REPORTS_H

#include "core/env/env.h"
#include "wire/backup_report.h"

/* A report for a known backup is written to the file after this delay. A new or a forgotten backup
 * is written at once. */
#define BACKUP_REPORTS_SAVE_MS 60000u

struct backup_reports;

/* Read the file, if it exists. A damaged file is logged and ignored. path may be NULL, and must
 * outlive the result. */
struct backup_reports *backup_reports_open(struct env *env, const char *path);
/* Write what has changed, and free b. */
void backup_reports_close(struct backup_reports *b);

/* Keep a copy of a report that has passed backup_report_check. Returns false if its backup is new
 * and there are BACKUP_REPORTS_MAX others. */
MUST_USE bool backup_reports_put(struct backup_reports *b, const struct pb_backup_report *report);
/* Remove the report with this backup_report_id. Returns false if there is none. */
bool backup_reports_forget(struct backup_reports *b, struct slice id);
/* Return the reports and the current time. The result is valid until the next change. */
struct pb_backup_list_response backup_reports_list(struct backup_reports *b);

/* Append the metrics, or nothing if there are no reports. They name a backup by its ID and not by
 * its target, because reading metrics may need no login. */
void backup_reports_metrics(const struct backup_reports *b, struct buf *out);

#endif
