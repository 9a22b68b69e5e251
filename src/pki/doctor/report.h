/* report - prints the findings of `moat doctor` as text or as JSON. */
#ifndef MOAT_PKI_DOCTOR_REPORT_H
#define MOAT_PKI_DOCTOR_REPORT_H

#include "core/base/buf.h"
#include "core/diag/rule.h"

/* Append three lines for each finding: the location and cause, the rule, and the fix. Terminal
 * control characters are escaped. */
void doctor_print(const struct rule_report *r, struct buf *out);

/* Append a JSON object whose "findings" array has one object per finding, with the keys "id",
 * "severity", "where", "cause", "rule" and "fix". The severity is "error" or "warning". */
void doctor_print_json(const struct rule_report *r, struct buf *out);

#endif
