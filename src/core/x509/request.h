/* request - creates certificate signing requests (RFC 2986) from templates, and parses them. */
#ifndef MOAT_CORE_X509_REQUEST_H
#define MOAT_CORE_X509_REQUEST_H

#include "core/x509/key.h"
#include "core/x509/template.h"

/* Append a request as PEM, signed by key. The request takes from the template the subject, the
 * subject alternative names, the list of extensions, and the CA flag. */
MUST_USE enum rc pki_request_write(const struct pki_template *t, const struct pki_key *key,
                                   struct buf *out, struct err *err);

/* Parse the first request in a PEM text and verify its signature. *key is set to its public key. */
MUST_USE enum rc pki_request_read(struct slice pem, struct pki_template *t, struct pki_key **key,
                                  struct err *err);

#endif
