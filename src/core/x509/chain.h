/* chain - reads a list of certificates from PEM text, and verifies certificates against that
 * list. */
#ifndef MOAT_CORE_X509_CHAIN_H
#define MOAT_CORE_X509_CHAIN_H

#include "core/x509/cert.h"

struct pki_chain { /* owns its certificates; {0} is an empty chain */
    struct pki_cert **v;
    size_t n;
};

/* Parse all certificates in a PEM text, in order. Returns RC_NOT_FOUND if there are none. */
MUST_USE enum rc pki_chain_read(struct slice pem, struct pki_chain *out, struct err *err);
void pki_chain_fini(struct pki_chain *chain);

/* Append the certificates that are not self-signed, as PEM. Peers already have the root CAs. */
void pki_chain_write_intermediates(const struct pki_chain *chain, struct buf *out);

/* Verify cert with OpenSSL at the time at_s, using the chain's self-signed certificates as the
 * trusted roots. If `usages` includes TLS server or client use, cert must be valid for that use.
 * Returns RC_PERMISSION if a CA's name constraints forbid one of its names, and RC_INVALID, with
 * the reason in err, for any other failure. */
MUST_USE enum rc pki_chain_verify(const struct pki_chain *chain, const struct pki_cert *cert,
                                  uint32_t usages, int64_t at_s, struct err *err);

#endif
