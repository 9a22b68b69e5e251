/* report - what was found, for people and for scripts. */
#ifndef MOAT_PKI_DOCTOR_REPORT_H
#define MOAT_PKI_DOCTOR_REPORT_H

#include "core/base/buf.h"
#include "core/diag/rule.h"

/* Three lines for each finding: where and what, the rule, the fix. Characters that a terminal would
 * obey are escaped. */
void doctor_print(const struct rule_report *r, struct buf *out);

/* {"findings":[{"id","severity","where","cause","rule","fix"}, …]}; severity is "error" or
 * "warning". */
void doctor_print_json(const struct rule_report *r, struct buf *out);

#endif
