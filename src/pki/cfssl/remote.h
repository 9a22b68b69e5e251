/* remote - certificates that a server signs: `cfssl serve`, moat's or cfssl's own. */
#ifndef MOAT_PKI_CFSSL_REMOTE_H
#define MOAT_PKI_CFSSL_REMOTE_H

#include "core/base/secret.h"
#include "core/x509/template.h"
#include "pki/cfssl/inner.h"

#define REMOTE_PORT "8888" /* where none is given */
#define REMOTE_MS   30000u /* milliseconds until its answer must be there */

struct remote {
    const char *url;   /* "host:port", "https://host" */
    struct secret key; /* proves that we may ask; empty: the server asks for no proof */
    bool sets_subject; /* send the subject too, which replaces that of the CSR */
};

/* Have a certificate signed; appends PEM. */
MUST_USE enum rc remote_sign(struct cfssl *c, const struct remote *r, const char *profile,
                             const struct pki_template *asked, struct slice csr, struct buf *out);

/* Append what the server says of itself: {"certificate":…}. */
MUST_USE enum rc remote_info(struct cfssl *c, const struct remote *r, const char *profile,
                             struct buf *out);

#endif
