/* inspector - fills a view's sizes by prefix, hot prefixes and slow watchers, from the service
 * moatpb.Inspect of moat servers. */
#ifndef MOAT_DOCTOR_STATUS_INSPECTOR_H
#define MOAT_DOCTOR_STATUS_INSPECTOR_H

#include "doctor/cluster/survey.h"
#include "doctor/status/view.h"

#define INSPECTOR_TOP_MS 5000u /* between two questions to one member about its load */
/* A call that was refused is repeated only after this time, because the server logs it. */
#define INSPECTOR_REFUSED_MS 300000u
/* Sizes by prefix are read again only if keys have changed, and after a pause that is
 * INSPECTOR_USAGE_FACTOR times the duration of the last call, within these bounds. */
#define INSPECTOR_USAGE_MS_MIN 10000u
#define INSPECTOR_USAGE_MS_MAX 300000u
#define INSPECTOR_USAGE_FACTOR 1000u

/* The last result of one kind of call. */
struct inspector_call {
    enum view_access access;
    uint64_t due_ns;
    struct arena arena; /* holds what is kept of the response */
};

/* {0} is a new inspector. */
struct inspector {
    struct inspector_member { /* in the order of the member list */
        uint64_t id;
        struct inspector_call call;
        struct pb_top_response top;
    } members[VIEW_MEMBERS_MAX];
    struct inspector_call usage_call;
    int64_t usage_revision;
    struct arena texts; /* of the view's activity */
};

/* Make the calls that are due, one after another until the deadline, on the connections of the
 * survey's last run. Then update the view, whose texts are valid until the next update. */
void inspector_update(struct inspector *in, struct survey *survey, const struct survey_result *r,
                      uint64_t deadline_ns, struct view *v);
void inspector_fini(struct inspector *in);

#endif
