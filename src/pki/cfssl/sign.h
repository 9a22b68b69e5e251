/* sign - signs certificates according to a profile, either with a CA's key or self-signed. */
#ifndef MOAT_PKI_CFSSL_SIGN_H
#define MOAT_PKI_CFSSL_SIGN_H

#include "pki/cfssl/policy.h"
#include "pki/cfssl/request.h"

/* A CA loaded from -ca and -ca-key, with its policy; or a remote server that signs instead. */
struct signer {
    struct remote remote; /* remote.url is NULL if this process signs */
    struct pki_cert *cert;
    struct pki_key *key;
    struct policy policy;
};

/* Set up the signer from the command's flags. Call cfssl_signer_close afterwards, even on
 * failure. */
MUST_USE enum rc cfssl_signer_open(struct cfssl *c, struct signer *out);
void cfssl_signer_close(struct signer *s);

/* Sign a request, locally or remotely, with the profile selected by -profile. Appends the
 * certificate to out as PEM. */
MUST_USE enum rc signer_answer(struct cfssl *c, const struct signer *s,
                               const struct pki_template *asked, const struct pki_key *key,
                               struct slice csr, struct buf *out);

/* Sign a request locally with the named profile. Appends the certificate to out as PEM. */
MUST_USE enum rc cfssl_signer_sign(struct cfssl *c, const struct signer *s, const char *profile,
                                   const struct pki_template *asked, const struct pki_key *key,
                                   struct buf *out);

/* Append the JSON object that `cfssl info` prints, with "certificate", "usages" and "expiry". */
void signer_info(const struct cfssl *c, const struct signer *s, const char *profile,
                 struct buf *out);

/* Create a self-signed CA certificate. It is valid for five years unless the request sets a
 * lifetime. */
MUST_USE enum rc sign_root(struct cfssl *c, const struct request *r, const struct pki_key *key,
                           struct buf *out);

/* Renew the CA certificate given by -ca, with the same key and the same lifetime. */
MUST_USE enum rc sign_again(struct cfssl *c, struct buf *out);

/* Create a self-signed certificate for testing. It is valid for three months by default. */
MUST_USE enum rc sign_self(struct cfssl *c, const struct request *r, const struct pki_key *key,
                           struct buf *out);

/* Fail unless both -ca and -ca-key are given. */
MUST_USE enum rc sign_need_ca(struct cfssl *c);

/* Read data from a path, from "file:PATH", or from the environment variable in "env:NAME". */
MUST_USE enum rc sign_read_source(struct cfssl *c, const char *from, enum cfssl_code code,
                                  struct buf *out);

/* Read a certificate or a key from a PEM file. Failures are reported with cfssl's error codes. */
MUST_USE enum rc sign_read_cert(struct cfssl *c, const char *path, struct pki_cert **out);
MUST_USE enum rc sign_read_key(struct cfssl *c, const char *path, struct pki_key **out);
/* Like sign_read_key, for PEM text that was already read from path. */
MUST_USE enum rc sign_parse_key(struct cfssl *c, const char *path, struct slice pem,
                                struct pki_key **out);
/* Read a certificate request (CSR): its text into pem, its fields into t and, unless key is NULL,
 * its public key into *key. */
MUST_USE enum rc sign_read_csr(struct cfssl *c, const char *path, struct buf *pem,
                               struct pki_template *t, struct pki_key **key);

#endif
