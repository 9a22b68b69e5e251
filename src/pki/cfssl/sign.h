/* sign - certificates as a profile says, signed by a CA's files or by their own key. */
#ifndef MOAT_PKI_CFSSL_SIGN_H
#define MOAT_PKI_CFSSL_SIGN_H

#include "pki/cfssl/policy.h"
#include "pki/cfssl/request.h"

/* A CA, out of the files of -ca and -ca-key, with its policy; or who signs in its place. */
struct signer {
    struct remote remote; /* its url NULL: we sign */
    struct pki_cert *cert;
    struct pki_key *key;
    struct policy policy;
};

/* To be freed in any case. */
MUST_USE enum rc cfssl_signer_open(struct cfssl *c, struct signer *out);
void cfssl_signer_close(struct signer *s);

/* Sign a request, or have it signed, by the profile -profile; appends PEM. */
MUST_USE enum rc signer_answer(struct cfssl *c, const struct signer *s,
                               const struct pki_template *asked, const struct pki_key *key,
                               struct slice csr, struct buf *out);

/* Sign for what a request asks, by a profile of the policy; appends PEM. */
MUST_USE enum rc cfssl_signer_sign(struct cfssl *c, const struct signer *s, const char *profile,
                                   const struct pki_template *asked, const struct pki_key *key,
                                   struct buf *out);

/* Append what cfssl's info says of it: {"certificate":…,"usages":[…],"expiry":…}. */
void signer_info(const struct cfssl *c, const struct signer *s, const char *profile,
                 struct buf *out);

/* A CA's own certificate, signed by its key, for five years unless the request says otherwise. */
MUST_USE enum rc sign_root(struct cfssl *c, const struct request *r, const struct pki_key *key,
                           struct buf *out);

/* Sign the certificate of -ca again with its key, for as long again. */
MUST_USE enum rc sign_again(struct cfssl *c, struct buf *out);

/* Certificates that sign themselves, for tests; three months by default. */
MUST_USE enum rc sign_self(struct cfssl *c, const struct request *r, const struct pki_key *key,
                           struct buf *out);

/* Fails unless there are -ca and -ca-key. */
MUST_USE enum rc sign_need_ca(struct cfssl *c);

/* Read a file, or what "env:NAME" or "file:PATH" stands for. */
MUST_USE enum rc sign_read_source(struct cfssl *c, const char *from, enum cfssl_code code,
                                  struct buf *out);

/* Read PEM files; the codes are cfssl's. */
MUST_USE enum rc sign_read_cert(struct cfssl *c, const char *path, struct pki_cert **out);
MUST_USE enum rc sign_read_key(struct cfssl *c, const char *path, struct pki_key **out);
/* The same for a text that was read from path. */
MUST_USE enum rc sign_parse_key(struct cfssl *c, const char *path, struct slice pem,
                                struct pki_key **out);
/* A request: its text, what it asks for, and, unless key is NULL, for which. */
MUST_USE enum rc sign_read_csr(struct cfssl *c, const char *path, struct buf *pem,
                               struct pki_template *t, struct pki_key **key);

#endif
