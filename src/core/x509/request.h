/* request - requests for certificates (RFC 2986), made of and read into templates. */
#ifndef MOAT_CORE_X509_REQUEST_H
#define MOAT_CORE_X509_REQUEST_H

#include "core/x509/key.h"
#include "core/x509/template.h"

/* Append a request as PEM, signed by the key that it is for. Of the template it has the subject,
 * the alternative names, the list of extensions and, for a CA, that it is one. */
MUST_USE enum rc pki_request_write(const struct pki_template *t, const struct pki_key *key,
                                   struct buf *out, struct err *err);

/* Read the first request in a PEM text; its signature must be its key's. key: the public half. */
MUST_USE enum rc pki_request_read(struct slice pem, struct pki_template *t, struct pki_key **key,
                                  struct err *err);

#endif
