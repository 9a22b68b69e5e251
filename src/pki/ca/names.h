/* names - validates certificate names and hosts, and handles the name constraints of a CA. */
#ifndef MOAT_PKI_CA_NAMES_H
#define MOAT_PKI_CA_NAMES_H

#include "core/base/err.h"
#include "core/x509/chain.h"

#define NAMES_MAX 64 /* Maximum bytes in a common name or organizational unit (RFC 5280 A.1). */

/* Return RC_INVALID unless name can be used both as a file name and as a common name. */
MUST_USE enum rc names_check(const char *name, struct err *err);

/* Return whether text is a valid domain name. Its first label may be the wildcard "*". */
bool names_is_domain(const char *text);

/* Add a host to a CA's permitted names: a domain (including its subdomains), an IP address or a
 * network. */
void names_permit(struct pki_list *permitted, const char *host);

/* Set name constraints (RFC 5280 4.2.1.10) so that the CA can sign only for the permitted hosts. An
 * empty list sets no constraints. */
void names_constrain(struct pki_template *ca, const struct pki_list *permitted);

/* Get the name constraints of the first CA in the chain. If that CA has none, get those of the
 * nearest issuer that has name constraints. Pass two empty lists; the caller frees them. */
void names_limits(const struct pki_chain *chain, struct pki_list *permitted,
                  struct pki_list *excluded);

/* Return whether two lists contain the same names, ignoring order and case. */
bool names_equal(const struct pki_list *a, const struct pki_list *b);

/* Return a static message that explains why text is not a valid host and what to write instead. */
const char *names_host_hint(const char *text);

#endif
