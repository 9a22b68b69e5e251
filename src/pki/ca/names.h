/* names - the hosts that a certificate is for, or that a CA is limited to. */
#ifndef MOAT_PKI_CA_NAMES_H
#define MOAT_PKI_CA_NAMES_H

#include "core/base/err.h"
#include "core/x509/chain.h"

#define NAMES_MAX 64 /* bytes: a common name, or a unit, has no more (RFC 5280 A.1) */

/* RC_INVALID: files and certificates cannot be called so. */
MUST_USE enum rc names_check(const char *name, struct err *err);

/* A domain, maybe with a star for its first label. */
bool names_is_domain(const char *text);

/* Add a host that a CA is trusted for: a domain with all below it, an address or a network. */
void names_permit(struct pki_list *permitted, const char *host);

/* Limit a CA to these (RFC 5280 4.2.1.10); none: it is for all. */
void names_constrain(struct pki_template *ca, const struct pki_list *permitted);

/* The limits of a CA whose chain this is: its own, or those of the nearest one above that has some.
 * Both lists are empty before, and the caller's to free. */
void names_limits(const struct pki_chain *chain, struct pki_list *permitted,
                  struct pki_list *excluded);

/* The same texts, in whatever order. */
bool names_equal(const struct pki_list *a, const struct pki_list *b);

/* Why a text that was refused as a host is none, and what to write instead. Static. */
const char *names_host_hint(const char *text);

#endif
