/* tracker - turns successive surveys into the members, rates and certificates of a view.
 *
 * Rates and percentiles need the previous counters of each member, which the tracker keeps. It does
 * no I/O. */
#ifndef MOAT_DOCTOR_STATUS_TRACKER_H
#define MOAT_DOCTOR_STATUS_TRACKER_H

#include "doctor/cluster/metric.h"
#include "doctor/cluster/survey.h"
#include "doctor/status/view.h"

#define TRACKER_GAP_S 15 /* no rate is computed from counters that are further apart */

/* The last value of a counter. */
struct tracker_counter {
    double value;
    uint64_t at_ns; /* 0 if there is none */
    double per_s;   /* the rate since the value before; negative if it is unknown */
};

struct tracker_member {
    uint64_t id; /* 0 if the slot is free */
    int64_t seen_s;
    char release[48];
    bool standby; /* only a thorough run reads the learners' marks */
    struct tracker_counter reads;
    struct tracker_counter applied; /* log entries */
    struct metric_histogram sync;
    struct metric_histogram round_trip;
    double sync_s;
    double round_trip_s;
    double quota_bytes;
};

/* {0} is a new tracker. */
struct tracker {
    struct tracker_member members[SURVEY_SERVERS_MAX];
    uint64_t revision_of; /* the member whose revision was read last */
    struct tracker_counter revision;
    struct arena texts;             /* of the view's members */
    struct arena certificate_texts; /* of the view's certificates */
};

/* Update the view from a run that ended at now_ns, on a monotonic clock. The
 * view's texts are copies, and are valid until the next update. */
void tracker_update(struct tracker *t, const struct survey_result *r, uint64_t now_ns,
                    struct view *v);
/* Update only the rates and percentiles of one member, whose server has reported its status in a
 * run that began at now_ns. For callers that have no view. */
const struct tracker_member *tracker_measure(struct tracker *t, const struct survey_result *r,
                                             const struct survey_member *m, uint64_t now_ns);
void tracker_fini(struct tracker *t);

#endif
