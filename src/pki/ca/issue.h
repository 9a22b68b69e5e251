/* issue - issues certificates for hosts and users according to the directory's policy.yaml.
 *
 * The directory must be open for writing and unlocked (ca_unlock). These functions only add the
 * certificate to the record. Call ca_finish (pki/ca/revoke.h) afterwards to write its files. */
#ifndef MOAT_PKI_CA_ISSUE_H
#define MOAT_PKI_CA_ISSUE_H

#include "pki/ca/ca.h"

/* No certificate is issued once the CA's record file has this size (about 200,000 certificates).
 * The space up to the file's size limit is reserved for revocations. */
#define ISSUE_BYTES_MAX (256u << 20)

/* Parse a recorded certificate into out, which must be {0}. i may be NULL. */
bool issue_read_template(const struct issued *i, struct pki_template *out);

/* Return RC_LIMIT if the CA's record file is too large to issue another certificate. */
MUST_USE enum rc issue_check_room(const struct ca_dir *a, struct err *err);

struct issue_request {
    const char *name; /* the common name, and the name of the directory under issued/ */
    const char *profile;
    char *const *hosts; /* subject alternative names: DNS names, IP addresses and URIs */
    size_t host_count;
    bool replace; /* issue even if the name already has a valid certificate */
    /* For ca_issue_for_key: the names that all members share (core/x509/server_cert.h). */
    struct pki_list shared;
};

/* Generate a key and issue a certificate for it. If the name already has a valid certificate that
 * matches the request, do nothing and set *made to false. Returns RC_EXISTS if the name has a
 * different valid certificate. Returns RC_INVALID or RC_PERMISSION, with the rule in err, if a rule
 * forbids the request. */
MUST_USE enum rc ca_issue(struct ca_dir *a, const struct issue_request *r, bool *made,
                          struct err *err);

/* Issue a certificate for a public key whose private key stays with its owner. The caller has
 * verified that the requester holds that key. r->replace is ignored, and other certificates of the
 * name stay valid. A member's issuer covers exactly r->hosts, without their subdomains. life_s
 * overrides the profile's lifetime, unless it is 0. Fails like ca_issue. */
MUST_USE enum rc ca_issue_for_key(struct ca_dir *a, const struct issue_request *r,
                                  const struct pki_key *key, int64_t life_s, struct err *err);

/* Reissue a name's certificate with the lifetime that its profile now specifies. Unless new_key is
 * set, the public key stays the same, and the private key need not be in the directory. */
MUST_USE enum rc ca_renew(struct ca_dir *a, const char *name, bool new_key, struct err *err);

struct ca_renewal {
    int64_t due_s; /* certificates that expire after this time are skipped */
    bool new_key;
    /* Called after each attempt. `failure` is NULL if the certificate was renewed. */
    void (*report)(void *arg, const char *name, const struct err *failure);
    void *arg;
};

/* Renew the names that are due, and call ca_finish. If a name fails, the others are still renewed,
 * and the result is RC_INVALID. */
MUST_USE enum rc ca_renew_names(struct ca_dir *a, const struct ca_renewal *r,
                                const char *const *names, size_t n, struct err *err);
/* Like ca_renew_names, for all names except revoked and unconfirmed ones and those of invitations.
 */
MUST_USE enum rc ca_renew_all(struct ca_dir *a, const struct ca_renewal *r, struct err *err);

#endif
