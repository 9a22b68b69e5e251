/* policy - the signing profiles of a CA, read from the -config file (cfssl's ca-config.json). */
#ifndef MOAT_PKI_CFSSL_POLICY_H
#define MOAT_PKI_CFSSL_POLICY_H

#include "core/x509/template.h"
#include "pki/cfssl/doc.h"
#include "pki/cfssl/remote.h"
#include "pki/cfssl/whitelist.h"

/* Certificates are backdated by default by this many seconds, to allow for slow clocks. */
#define POLICY_BACKDATE_S 300

struct profile {
    struct slice name; /* empty for the default profile */
    uint32_t usages;
    int64_t life_s;        /* certificate lifetime; 0 means the default profile's lifetime */
    int64_t backdate_s;    /* how far certificates are backdated; 0 means five minutes */
    struct pki_life fixed; /* fixed start and end of validity; 0 if not given */
    /* OCSP, issuer and CRL URLs; a missing kind comes from the default profile */
    struct pki_list urls;
    /* the profile sets issuer URLs; even an empty list overrides the default profile's */
    bool has_issuer_urls;
    struct pki_list policies;
    bool copy_extensions;
    bool ca;
    bool path_limited;
    unsigned path_len;
    bool ocsp_no_check;
    struct whitelist *names; /* name_whitelist; NULL allows all names */
    bool remote;             /* a remote server signs for this profile */
    const struct node *json; /* the profile's object in the file; NULL for a built-in profile */
};

struct policy {
    struct profile *v; /* the profiles; the default profile is first */
    size_t n;
    struct doc file;
};

/* Read a policy file, or use cfssl's built-in defaults if path is NULL. Call policy_fini
 * afterwards, even on failure. */
MUST_USE enum rc policy_read(struct cfssl *c, const char *path, struct policy *out);
void policy_fini(struct policy *p);

/* Return the named profile. An empty name selects the default profile; so does an unknown name,
 * with a warning. */
const struct profile *policy_profile(const struct cfssl *c, const struct policy *p,
                                     const char *name);

/* Return the validity period for a certificate that is signed at now_s with this profile. */
struct pki_life policy_life(const struct policy *p, const struct profile *profile, int64_t now_s);

/* Read a key name from a member of a JSON object, such as "auth_key", and get the key with that
 * name from the policy's "auth_keys". out stays empty if the member names no key. */
MUST_USE enum rc policy_auth_key(struct cfssl *c, const struct policy *p, const struct node *object,
                                 const char *member, struct secret *out);

/* Get the remote server that signs for the profile selected by -profile. out->url is NULL if this
 * process signs. */
MUST_USE enum rc policy_remote(struct cfssl *c, const struct policy *p, struct remote *out);

#endif
