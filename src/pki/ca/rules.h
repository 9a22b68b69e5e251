/* rules - parses policy.yaml, the file in which an operator defines the certificates that a CA
 * issues. */
#ifndef MOAT_PKI_CA_RULES_H
#define MOAT_PKI_CA_RULES_H

#include "core/x509/key.h"
#include "core/x509/template.h"

struct rules_key {
    enum pki_key_type type;
    unsigned bits; /* 0 for Ed25519 */
};

struct rules_profile {
    char *name;
    uint32_t usages; /* bit set with PKI_SERVER_AUTH, PKI_CLIENT_AUTH or both */
    int64_t life_s;
    bool nameless; /* certificates of this profile have no common name */
    /* Certificates of this profile are intermediate CAs, with which a cluster member signs its own
     * certificates (core/x509/member.h). */
    bool issuer;
};

struct rules {
    struct rules_key key;
    int64_t crl_life_s;
    bool no_remote_requests;
    struct rules_profile *v;
    size_t n;
};

/* Profiles that exist even if policy.yaml does not define them: for the clients that `moat init`
 * and `moat join` enrol, and for the certificates in tokens. */
#define RULES_ENROLLED   "enrolled"
#define RULES_INVITATION "invitation"

extern const char rules_initial[]; /* contents of policy.yaml in a new directory */

/* Parse the text of policy.yaml. path is used only in error messages, which begin with the file
 * name and line number. out must be zeroed; call rules_fini afterwards, even on failure. */
MUST_USE enum rc rules_parse(const char *path, struct slice text, struct rules *out,
                             struct err *err);
void rules_fini(struct rules *p);

/* Find a profile by name. Returns RC_NOT_FOUND if there is none, and err then lists the available
 * profiles. */
MUST_USE enum rc rules_find(const struct rules *p, const char *name,
                            const struct rules_profile **out, struct err *err);

/* Parse a key type such as "ecdsa-256", "rsa-4096" or "ed25519". "ecdsa" and "rsa" without a size
 * select the smallest secure size. */
MUST_USE enum rc rules_key_parse(const char *text, struct rules_key *out, struct err *err);

/* Append the names of all profiles, comma-separated. */
void rules_names(const struct rules *p, struct buf *out);

#endif
