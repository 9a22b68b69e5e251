/* rules - what a CA issues: the file policy.yaml, which people edit. */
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
    uint32_t usages; /* TO(PKI_SERVER_AUTH), TO(PKI_CLIENT_AUTH) or both */
    int64_t life_s;
    bool nameless; /* the subject has no common name */
    bool issuer;   /* it is a CA's, with which a member issues its own (core/x509/member.h) */
};

struct rules {
    struct rules_key key;
    int64_t crl_life_s;
    struct rules_profile *v;
    size_t n;
};

extern const char rules_initial[]; /* the file of a new directory */

/* path is for err, whose sentence begins with the file and line. out is to be {0}, and to be freed
 * in any case. */
MUST_USE enum rc rules_parse(const char *path, struct slice text, struct rules *out,
                             struct err *err);
void rules_fini(struct rules *p);

/* RC_NOT_FOUND: err names those that there are. */
MUST_USE enum rc rules_find(const struct rules *p, const char *name,
                            const struct rules_profile **out, struct err *err);

/* "ecdsa-256", "rsa-4096", "ed25519"; "ecdsa" and "rsa" alone are the shortest that are good. */
MUST_USE enum rc rules_key_parse(const char *text, struct rules_key *out, struct err *err);

/* Append the names of all profiles, comma-separated. */
void rules_names(const struct rules *p, struct buf *out);

#endif
