/* switch_summary - says whether a cluster can be switched from etcd, or how far its switch has
 * come.
 *
 * The summary is not a finding: an etcd cluster that cannot be switched may be healthy. */
#ifndef MOAT_DOCTOR_CLUSTER_SWITCH_SUMMARY_H
#define MOAT_DOCTOR_CLUSTER_SWITCH_SUMMARY_H

#include "core/text/json_write.h"
#include "doctor/cluster/rules.h"

enum switch_verdict { /* a later value overrides an earlier one */
                      SWITCH_IS_IRRELEVANT,
                      SWITCH_IS_FINISHED,
                      SWITCH_IS_UNCHECKED,
                      SWITCH_IS_POSSIBLE,
                      SWITCH_IS_REFUSED,
                      SWITCH_IS_REVERSIBLE,
                      SWITCH_IS_IRREVERSIBLE,
};

struct switch_summary {
    enum switch_verdict verdict;
    size_t obstacles;
    struct buf details; /* escaped lines */
};

/* Summarize a survey, which may be NULL, the findings about it, and the data directories of this
 * machine. The verdict is SWITCH_IS_POSSIBLE only if a data directory was checked, and all voters
 * have reported the same hash. A stopped single member needs no survey. */
void switch_summarize(const struct survey_result *r, const struct machine *machine,
                      const struct rule_report *report, struct switch_summary *out);
/* Summarize a response in which `switching` is set. */
void switch_summarize_level(const struct pb_level_response *level, struct switch_summary *out);
void switch_summary_fini(struct switch_summary *s);

void switch_summary_print(const struct switch_summary *s, struct buf *out);
bool switch_summary_warns(const struct switch_summary *s);
void switch_summary_write_json(const struct switch_summary *s, struct json_writer *w);

#endif
