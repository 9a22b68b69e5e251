/* policy - the profiles by which a CA signs: the file behind -config (cfssl's ca-config.json). */
#ifndef MOAT_PKI_CFSSL_POLICY_H
#define MOAT_PKI_CFSSL_POLICY_H

#include "core/x509/template.h"
#include "pki/cfssl/doc.h"
#include "pki/cfssl/remote.h"
#include "pki/cfssl/whitelist.h"

#define POLICY_BACKDATE_S 300 /* for those whose clocks are late */

struct profile {
    struct slice name; /* of the default one, empty */
    uint32_t usages;
    int64_t life_s;        /* 0: the default one's */
    int64_t backdate_s;    /* 0: five minutes */
    struct pki_life fixed; /* 0: not given */
    struct pki_list urls;  /* those of a kind that is not there are the default one's */
    bool has_issuer_urls;  /* even an empty list replaces the default profile's */
    struct pki_list policies;
    bool copy_extensions;
    bool ca;
    bool path_limited;
    unsigned path_len;
    bool ocsp_no_check;
    struct whitelist *names; /* NULL: all are allowed */
    bool remote;             /* it is for another server to sign by */
    const struct node *json; /* its object in the file; NULL: it is built in */
};

struct policy {
    struct profile *v; /* the default one comes first */
    size_t n;
    struct doc file;
};

/* Read the file; path NULL: what cfssl does without one. out is to be freed in any case. */
MUST_USE enum rc policy_read(struct cfssl *c, const char *path, struct policy *out);
void policy_fini(struct policy *p);

/* The profile of that name; "" and unknown ones, with a warning: the default one. */
const struct profile *policy_profile(const struct cfssl *c, const struct policy *p,
                                     const char *name);

/* The life of a certificate that is signed now. */
struct pki_life policy_life(const struct policy *p, const struct profile *profile, int64_t now_s);

/* The key that a member of an object, such as "auth_key", names out of "auth_keys"; empty: it names
 * none. */
MUST_USE enum rc policy_auth_key(struct cfssl *c, const struct policy *p, const struct node *object,
                                 const char *member, struct secret *out);

/* Who signs by the profile -profile; out->url is NULL if it is to be done here. */
MUST_USE enum rc policy_remote(struct cfssl *c, const struct policy *p, struct remote *out);

#endif
