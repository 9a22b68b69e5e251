/* pem_rules - what can be wrong with a file, and with a pair of a certificate and its key. */
#ifndef MOAT_CORE_DIAG_PEM_RULES_H
#define MOAT_CORE_DIAG_PEM_RULES_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"

struct file_subject {
    const struct doctor_file *file;
    const struct doctor_file *other; /* of the pair; NULL: not given */
    int64_t now_s;
};

/* False: the file cannot be read whole, or lacks what its role requires; out has one finding. */
bool doctor_judge_form(const struct file_subject *s, struct doctor_report *out);
/* The same, followed by the rules about its content. False: it cannot be used in its role. */
bool doctor_judge_file(const struct file_subject *s, struct doctor_report *out);
/* The file is a certificate's, the other one its key's, and both can be used. */
bool doctor_judge_pair(const struct file_subject *s, struct doctor_report *out);

#endif
