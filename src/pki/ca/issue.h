/* issue - certificates for machines and people, by the rules of the directory.
 *
 * For a directory that is open for writing, and unlocked. What is issued is in the record when a
 * function returns; ca_finish (pki/ca/revoke.h), called last, writes its files. */
#ifndef MOAT_PKI_CA_ISSUE_H
#define MOAT_PKI_CA_ISSUE_H

#include "pki/ca/ca.h"

/* Of the record: some 200,000 certificates. The room behind is for revoking them. */
#define ISSUE_BYTES_MAX (256u << 20)

/* RC_LIMIT: the record is full. */
MUST_USE enum rc issue_check_room(const struct ca_dir *a, struct err *err);

struct issue_request {
    const char *name; /* whom for: the common name, and the directory below issued */
    const char *profile;
    char *const *hosts; /* names and addresses at which it is reached; URIs that name it */
    size_t host_count;
    bool replace; /* also if the name has a certificate that is still good */
};

/* Issue a certificate for a new key. Where the name has the same one already, *made is false, and
 * nothing was done. RC_EXISTS: it has another one; RC_INVALID, RC_PERMISSION: err says which rule
 * forbids it. */
MUST_USE enum rc ca_issue(struct ca_dir *a, const struct issue_request *r, bool *made,
                          struct err *err);

/* Issue what a name has again, for as long as its profile says now: for the same key, which need
 * not be here, or for a new one. */
MUST_USE enum rc ca_renew(struct ca_dir *a, const char *name, bool new_key, struct err *err);

#endif
