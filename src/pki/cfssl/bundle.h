/* bundle - a certificate together with the intermediate CAs that lead to a trusted root. */
#ifndef MOAT_PKI_CFSSL_BUNDLE_H
#define MOAT_PKI_CFSSL_BUNDLE_H

#include "core/x509/path.h"
#include "pki/cfssl/inner.h"

struct bundler {
    struct pki_chain roots;         /* -ca-bundle, or the system's */
    struct pki_chain intermediates; /* -int-bundle */
};

/* Read the files. Call bundler_close in any case. */
MUST_USE enum rc bundler_open(struct cfssl *c, struct bundler *out);
void bundler_close(struct bundler *b);

/* Append the JSON object for the optimal bundle of a certificate in PEM form. */
MUST_USE enum rc bundler_answer(struct cfssl *c, const struct bundler *b, struct slice pem,
                                struct buf *out);

#endif
