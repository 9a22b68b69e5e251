/* backup_reader - fills a view's backups from the members' reports and from the bucket. */
#ifndef MOAT_DOCTOR_STATUS_BACKUP_READER_H
#define MOAT_DOCTOR_STATUS_BACKUP_READER_H

#include "doctor/cluster/backups.h"
#include "doctor/status/view.h"

/* Pause between two readings of the bucket. Each reading lists all objects. */
#define BACKUP_READER_PAUSE_MS 60000u

/* Initialize the first field, which is borrowed, and leave the rest zero. */
struct backup_reader {
    struct bucket *bucket;       /* from --backup, or NULL */
    uint64_t due_ns;             /* of the next reading */
    enum backups_source members; /* the answer in the last thorough run */
    struct rule_report findings;
    struct arena texts; /* of the view */
};

/* Update the view and the findings after a run that is deeper than SURVEY_STATUS. Never blocks. */
void backup_reader_update(struct backup_reader *r, const struct survey_result *result,
                          const struct cluster_context *context, struct view_backups *v);
void backup_reader_fini(struct backup_reader *r);

#endif
