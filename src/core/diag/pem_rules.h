/* pem_rules - what can be wrong with a file, and with a pair of a certificate and its key. */
#ifndef MOAT_CORE_DIAG_PEM_RULES_H
#define MOAT_CORE_DIAG_PEM_RULES_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"

struct file_subject {
    const struct pem_file *file;
    const struct pem_file *other; /* of the pair; NULL: not given */
    int64_t now_s;
};

/* False: the file cannot be read whole, or lacks what its role requires; out has one finding. */
bool pem_rules_check_format(const struct file_subject *s, struct rule_report *out);
/* The same, followed by the rules about its content. False: it cannot be used in its role. */
bool pem_rules_check_file(const struct file_subject *s, struct rule_report *out);
/* The file is a certificate's, the other one its key's, and both can be used. */
bool pem_rules_check_pair(const struct file_subject *s, struct rule_report *out);

#endif
