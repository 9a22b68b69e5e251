/* pem_rules - diagnostic rules for a PEM file, and for a certificate together with its key. */
#ifndef MOAT_CORE_DIAG_PEM_RULES_H
#define MOAT_CORE_DIAG_PEM_RULES_H

#include "core/diag/pem_file.h"
#include "core/diag/rule.h"

struct file_subject {
    const struct pem_file *file;
    const struct pem_file *other; /* the other file of a certificate and key pair, or NULL */
    int64_t now_s;
};

/* Check a PEM file's format. Returns false, and adds one finding to out, if the file cannot be read
 * completely or lacks the expected kind of content (certificate, key or revocation list). */
bool pem_rules_check_format(const struct file_subject *s, struct rule_report *out);
/* Check a PEM file's format and then its contents. Returns false if the file cannot be used for the
 * purpose for which it was supplied. */
bool pem_rules_check_file(const struct file_subject *s, struct rule_report *out);
/* Check a certificate (s->file) against its key (s->other). Each file must be usable on its own. */
bool pem_rules_check_pair(const struct file_subject *s, struct rule_report *out);

#endif
