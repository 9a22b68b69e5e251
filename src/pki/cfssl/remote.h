/* remote - the client for a remote signing server, which is `cfssl serve` from moat or from
 * cfssl. */
#ifndef MOAT_PKI_CFSSL_REMOTE_H
#define MOAT_PKI_CFSSL_REMOTE_H

#include "core/base/secret.h"
#include "core/x509/template.h"
#include "pki/cfssl/inner.h"

#define REMOTE_PORT "8888" /* default port of an address without a scheme, as in cfssl */
#define REMOTE_MS   30000u /* timeout for a response, in milliseconds */

struct remote {
    const char *url;   /* such as "host:port" or "https://host" */
    struct secret key; /* authentication key; empty for unauthenticated requests */
    bool sets_subject; /* also send a subject, which overrides the subject in the CSR */
};

/* Ask the server to sign a certificate, and append the certificate to out as PEM. */
MUST_USE enum rc remote_sign(struct cfssl *c, const struct remote *r, const char *profile,
                             const struct pki_template *asked, struct slice csr, struct buf *out);

/* Call the server's info endpoint, and append its JSON result, which has the CA's certificate. */
MUST_USE enum rc remote_info(struct cfssl *c, const struct remote *r, const char *profile,
                             struct buf *out);

#endif
