/* merge - updates an older copy of a CA directory from certificates and CRLs that the original has
 * published. Without this, the copy would sign CRLs with numbers that servers have already seen,
 * and could neither renew nor revoke the newer certificates.
 *
 * The input is not trusted. Whatever a CA of this directory has not signed is ignored. */
#ifndef MOAT_PKI_CA_MERGE_H
#define MOAT_PKI_CA_MERGE_H

#include "pki/ca/ca.h"

struct merge {
    struct ca_dir *ca;
    /* Add what is missing to the record. The directory must then be open for writing and unlocked;
     * call ca_finish afterwards. */
    bool write;
    struct err *err;
    bool lacks;   /* set if something is, or was, missing */
    bool has_gap; /* set if merge_record has found a gap (foreign.h) that was unknown here */
    enum rc rc;   /* the first failure */
};

/* Take over the certificates of a name: members' issuers and enrolled clients. */
void merge_certificates(struct merge *m, struct slice name, struct slice pem);
/* Take over the revocations of a CRL, and continue after its number unless it suffices. */
void merge_crl(struct merge *m, enum ca_role role, struct slice pem);
/* Take over the revocations, machines and SSH certificates of another copy's verified record, and
 * list its other certificates in notes (foreign.h), but skip the certificates of the name `except`.
 * Returns false if the record has a CA that is unknown here. */
bool merge_record(struct merge *m, struct slice other, const char *except);

/* Return whether a CRL can be used in place of the directory's own: it is at least as new, is not
 * due for renewal, and lists all revocations. Two copies in use thus do not outbid each other. */
bool merge_crl_suffices(const struct ca_dir *a, enum ca_role role, struct slice pem);

#endif
