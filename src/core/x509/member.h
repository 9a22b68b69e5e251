/* member - a member of a cluster issues its own certificates, so that it can renew them without
 * anybody's help. Its issuer has a certificate that a CA has signed for the member's hosts alone.
 */
#ifndef MOAT_CORE_X509_MEMBER_H
#define MOAT_CORE_X509_MEMBER_H

#include "core/x509/cert.h"

#define PKI_MEMBER_LIFE_S (30 * 86400L)

/* The hosts that an issuer's certificate permits, added as alternative names. */
void pki_member_hosts(const struct pki_template *issuer, struct pki_list *out);

/* Issue a certificate for all of these hosts, and the name of the issuer: as a server, and as a
 * client of other members. RC_INVALID: the issuer's certificate has ended, or is none. */
MUST_USE enum rc pki_member_issue(const struct pki_issuer *by, const struct pki_key *key,
                                  int64_t now_s, struct pki_cert **out, struct err *err);

/* When it is to be renewed: after about two thirds of its life, members at different times. */
int64_t pki_member_due_s(const struct pki_template *t);

#endif
