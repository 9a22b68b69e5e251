/* layout_summary - describes the layout of a cluster that has outbound members, and its weaknesses.
 *
 * A weakness is not a finding: the operator may have only one reachable machine, and a finding
 * would make `moat doctor` fail for as long as that cluster exists. Nothing is written about a
 * cluster without outbound members. */
#ifndef MOAT_DOCTOR_CLUSTER_LAYOUT_SUMMARY_H
#define MOAT_DOCTOR_CLUSTER_LAYOUT_SUMMARY_H

#include "core/text/json_write.h"
#include "doctor/cluster/survey.h"

/* Append one sentence per line: the losses that would stop the cluster or cut off a member, and the
 * remedy. Appends nothing if there is no such loss, or while a voter is down. */
void layout_summary_weaknesses(const struct survey_result *r, struct buf *out);
/* Append the section of doctor's report. r may be NULL. */
void layout_summary_print(const struct survey_result *r, struct buf *out);
/* Write "layout" into the open object. r may be NULL. */
void layout_summary_write_json(const struct survey_result *r, struct json_writer *w);

#endif
