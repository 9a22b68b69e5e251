/* status_report - the findings of `moat backup status`, and its output as text or JSON. */
#ifndef MOAT_CMD_BACKUP_STATUS_REPORT_H
#define MOAT_CMD_BACKUP_STATUS_REPORT_H

#include "backup/catalog/summary.h"

/* A time that is further in the future shows a wrong clock, which would hide a stale backup. */
#define BACKUP_STATUS_SKEW_MS 300000

struct backup_status_report {
    const struct backup_catalog *catalog;
    const struct backup_summary *summary;
    struct slice start_writer; /* an instruction that ends with a command */
    struct slice drill_command;
    int64_t now_ms;
    int64_t max_age_ms; /* 0 if any age is fine */
    uint64_t unread;    /* objects that were not verified */
};

/* Both append the report to out, and return the number of findings. */
size_t backup_status_text(const struct backup_status_report *r, struct buf *out);
size_t backup_status_json(const struct backup_status_report *r, struct buf *out);
/* Append the timelines with their revisions and times. */
void backup_status_timelines(const struct backup_summary *s, struct buf *out);

#endif
