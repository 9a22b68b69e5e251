/* bundle - builds a bundle: a certificate plus the intermediate CAs that lead to a trusted root. */
#ifndef MOAT_PKI_CFSSL_BUNDLE_H
#define MOAT_PKI_CFSSL_BUNDLE_H

#include "core/x509/path.h"
#include "pki/cfssl/inner.h"

struct bundler {
    struct pki_chain roots;         /* from -ca-bundle, or the system trust store */
    struct pki_chain intermediates; /* from -int-bundle */
};

/* Load the root and intermediate CAs. Call bundler_close afterwards, even on failure. */
MUST_USE enum rc bundler_open(struct cfssl *c, struct bundler *out);
void bundler_close(struct bundler *b);

/* Build the certificate bundle for a PEM certificate with cfssl's flavor "optimal", and append it
 * to out as a JSON object. */
MUST_USE enum rc bundler_answer(struct cfssl *c, const struct bundler *b, struct slice pem,
                                struct buf *out);

#endif
