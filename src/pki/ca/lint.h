/* lint - what is unwise about a certificate, although it may work: beside the rules of
 * pki/doctor/tls.h, which say what others refuse. */
#ifndef MOAT_PKI_CA_LINT_H
#define MOAT_PKI_CA_LINT_H

#include "core/diag/rule.h"
#include "core/x509/template.h"

#define LINT_DAYS_MAX 825 /* Apple's programs trust no server's certificate that lives longer */

/* Judge a certificate of a machine or a person, found at `where`. */
void lint_certificate(const struct pki_template *t, const char *where, struct rule_report *out);

#endif
