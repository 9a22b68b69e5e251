/* forget - removes the report of one backup from all members. */
#ifndef MOAT_DOCTOR_CLUSTER_FORGET_H
#define MOAT_DOCTOR_CLUSTER_FORGET_H

#include "doctor/cluster/survey.h"
#include "setup/connect/connection.h"
#include "wire/backup_report.h"

struct forgetting { /* the caller sets and frees the fields up to on_failure */
    struct connection cluster;
    struct survey *survey;
    struct arena arena;
    struct slice given;     /* the backup's URL or ID */
    struct slice canonical; /* the same target, as a writer names it */
    void (*on_failure)(struct forgetting *f, const struct survey_member *m, struct slice why);
    size_t forgotten; /* counts of members */
    size_t failed;
    const struct pb_backup_report **known; /* one report for each ID */
    size_t known_n;
    const struct pb_backup_report *chosen; /* NULL if no member has the report */
};

/* r is the result of f->survey. Returns false, and removes nothing, if several backups match. */
MUST_USE bool forget_report(struct forgetting *f, const struct survey_result *r);

#endif
