/* rules - finds the problems of a cluster in the result of a survey. No request is made.
 *
 * One cause gives one finding: two members that are down are reported as a lost quorum, and a
 * member that its peers refuse is not also reported as having no leader. Whatever the survey could
 * not see is recorded as not checked. */
#ifndef MOAT_DOCTOR_CLUSTER_RULES_H
#define MOAT_DOCTOR_CLUSTER_RULES_H

#include "doctor/cluster/survey.h"
#include "doctor/machine/machine.h"

/* A bit in diag_rule.about: the rule concerns the present state, which can change within seconds.
 * These rules apply after a survey of any depth, and the others only after a thorough one. */
#define CLUSTER_RULE_STATE (1u << 16)
/* A bit in diag_rule.about: normal operation violates the rule for a fraction of a second. */
#define CLUSTER_RULE_TRANSIENT (1u << 17)
/* A bit in diag_rule.about: like CLUSTER_RULE_STATE, but the rule needs the members' metrics. */
#define CLUSTER_RULE_MEASURED (1u << 18)

#define CLUSTER_OWN_FINDINGS_MAX 100u /* findings that are taken from one member */

struct ca_dir;
struct profile;

/* How `moat ctl` gets its endpoints in the user's shell. */
enum cluster_endpoints {
    ENDPOINTS_BY_FLAG,     /* it needs --endpoints */
    ENDPOINTS_BY_VARIABLE, /* ETCDCTL_ENDPOINTS, which conflicts with the flag */
    ENDPOINTS_BY_DEFAULT,  /* the client directory, or the default */
};

/* What the fixes need to know about the user. */
struct cluster_context {
    /* The other flags that `moat ctl` needs, quoted, each after a space; NULL for none. */
    const char *ctl_flags;
    enum cluster_endpoints endpoints;
    bool invites; /* `moat init` built the cluster, so `moat invite` adds members */
    /* The user gave no settings, so it is no fault of the cluster if they are not accepted. */
    bool inferred;
    bool stranger; /* the endpoints come from another user's process, whose fixes are not shown */
    /* The certificate was found beside a server's files, so it need not name a user. */
    bool borrowed_certificate;
    /* The number of members that `moat init` was asked for, if one of its tokens has expired and no
     * other member is invited; otherwise 0. */
    size_t abandoned_size;
    const struct ca_dir *ca;        /* the cluster's CA directory (pki/ca/ca.h); may be NULL */
    const char *client_dir;         /* has the pinned trust bundle; may be NULL */
    const struct profile *identity; /* the client directory if its certificate is used, or NULL */
    /* The servers of this machine, whose findings are in the report already; may be NULL. */
    const struct machine *machine;
};

/* Add the findings, and what was or was not checked, to report. */
void cluster_examine(const struct survey_result *r, const struct cluster_context *context,
                     struct rule_report *report);

/* Return a sentence that says why the leader last moved, or NULL after an ordinary election. This
 * is not a finding, because the cause may have ended, or may not be a fault. The caller frees it.
 */
char *cluster_describe_move(const struct survey_result *r);

#endif
