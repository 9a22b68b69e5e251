/* issued - the checks of `moat pki lint`, with the command that fixes each finding. */
#ifndef MOAT_PKI_DOCTOR_ISSUED_H
#define MOAT_PKI_DOCTOR_ISSUED_H

#include "core/diag/rule.h"
#include "pki/ca/ca.h"

struct doctor_lint {
    const struct ca_dir *ca; /* for doctor_lint_file, ca_open may have failed */
    const char *dir_flag;    /* the value of --dir in suggested commands, or NULL */
    int64_t now_s;
};

void doctor_lint_file(const struct doctor_lint *l, const char *path, struct rule_report *out);
/* Check the files of a name's current certificate, or of all names if `name` is NULL. */
void doctor_lint_issued(const struct doctor_lint *l, const char *name, struct rule_report *out);

#endif
