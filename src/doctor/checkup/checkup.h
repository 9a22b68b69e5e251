/* checkup - one examination of this machine and its cluster, for `moat doctor` and `moat status`.
 *
 * The caller examines the machine into `machine` and `report`, and then calls the functions below
 * in their order. */
#ifndef MOAT_DOCTOR_CHECKUP_CHECKUP_H
#define MOAT_DOCTOR_CHECKUP_CHECKUP_H

#include "doctor/cluster/backups.h"
#include "doctor/cluster/login_guard.h"
#include "doctor/cluster/switch_summary.h"

/* The ID of the finding that there is nothing to examine. */
#define CHECKUP_NO_CLUSTER "no-cluster"
/* What is not checked on a machine that has only tunnels. */
#define CHECKUP_ANY_CLUSTER "a cluster"
/* A repeated survey begins at most this long after the first one. */
#define CHECKUP_REPEAT_MS 450u

struct checkup {
    /* The caller sets these fields, and zeroes the others. */
    int64_t now_s;
    struct bucket *bucket; /* owned; may be NULL */
    const char *data_dir;  /* may be NULL */
    const char *password;  /* if the caller has asked for it already; otherwise NULL */
    /* For the renewal, the survey and the bucket, by blocking_now_ns; 0 selects their defaults. */
    uint64_t deadline_ns;

    struct rule_report report;
    struct machine machine;
    struct connection connection;
    struct login_guard guard;
    struct err failure; /* why the connection settings cannot be used */
    const char *source; /* where they came from; NULL if they name no endpoint */
    struct survey_options options;
    struct cluster_context context;
    struct survey *survey;              /* `backups` points into its result */
    const struct survey_result *result; /* may be NULL */
    struct backups backups;
    struct switch_summary summary;
    char *leader_move; /* may be NULL */
    bool unexamined;
};
void checkup_fini(struct checkup *d);

/* Choose the connection settings. Returns false, with d->failure, for a mistake in the flags. */
MUST_USE bool checkup_prepare(struct checkup *d, const struct flag_values *flags,
                              bool has_config_file);
/* On an SSH route, ask the server on this machine which hosts to avoid, and update the route. */
void checkup_connect(struct checkup *d);
/* Survey the cluster, and add the findings about it and its backups to the report. */
void checkup_examine(struct checkup *d);

#endif
