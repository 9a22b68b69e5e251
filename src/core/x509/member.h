/* member - lets a cluster member issue and renew its own certificates without an operator. The
 * member has an intermediate CA certificate that is restricted to the member's own hosts. */
#ifndef MOAT_CORE_X509_MEMBER_H
#define MOAT_CORE_X509_MEMBER_H

#include "core/x509/cert.h"

#define PKI_MEMBER_LIFE_S (30 * 86400L)

/* Add the hosts that the issuer's name constraints permit to out, as subject alternative names. */
void pki_member_hosts(const struct pki_template *issuer, struct pki_list *out);

/* Issue a certificate with the issuer's name, for all hosts that the issuer permits. It is valid
 * both as a server certificate and as a client certificate for other members. Returns RC_INVALID if
 * the issuer's certificate has expired or is not a member's issuer certificate. */
MUST_USE enum rc pki_member_issue(const struct pki_issuer *by, const struct pki_key *key,
                                  int64_t now_s, struct pki_cert **out, struct err *err);

/* Return the time at which to renew a certificate: after about two thirds of its validity period,
 * varied so that members do not renew at the same time. */
int64_t pki_member_due_s(const struct pki_template *t);

#endif
