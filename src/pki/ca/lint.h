/* lint - warns about certificates that work but are bad practice. Problems that make a peer reject
 * a certificate are found by pki/doctor/tls.h. */
#ifndef MOAT_PKI_CA_LINT_H
#define MOAT_PKI_CA_LINT_H

#include "core/diag/rule.h"
#include "core/x509/template.h"

/* Apple's software rejects server certificates that are valid for more days than this. */
#define LINT_DAYS_MAX 825

/* Check a host's or user's certificate and add the warnings to out. `where` names its location in
 * the report. */
void lint_certificate(const struct pki_template *t, const char *where, struct rule_report *out);

#endif
