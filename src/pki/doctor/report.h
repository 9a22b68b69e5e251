/* report - prints the findings of `moat doctor` as text or as JSON. */
#ifndef MOAT_PKI_DOCTOR_REPORT_H
#define MOAT_PKI_DOCTOR_REPORT_H

#include "core/base/buf.h"
#include "core/diag/rule.h"
#include "core/text/json_write.h"

/* Append three lines for each finding: the location and cause, the rule, and the fix. Terminal
 * control characters are escaped. */
void doctor_print(const struct rule_report *r, struct buf *out);

/* Append a JSON object whose "findings" array has one object per finding, with the keys "id",
 * "severity", "where", "cause", "rule" and "fix". The severity is "error" or "warning". "cis" is
 * added if the rule is a control of the CIS Kubernetes Benchmark. */
void doctor_print_json(const struct rule_report *r, struct buf *out);

/* How `moat doctor` has reached the cluster. */
struct doctor_connection {
    const char *source; /* where the settings came from; "" if there are none */
    const struct slice *endpoints;
    size_t endpoints_n;
    bool unexamined; /* there is a cluster, but it did not let this client see its members */
    bool verbose;    /* print the endpoints and what was checked, also if all is well */
};

/* Append the findings, errors first, then what was not checked, and a verdict. `facts` is
 * printed as it is, before the lists. */
void doctor_print_summary(const struct rule_report *r, const struct doctor_connection *c,
                          struct slice facts, struct buf *out);
/* Write "findings" as doctor_print_json does, and "checked", "not_checked" and "connection", into
 * the open object. */
void doctor_write_summary_json(const struct rule_report *r, const struct doctor_connection *c,
                               struct json_writer *w);

#endif
