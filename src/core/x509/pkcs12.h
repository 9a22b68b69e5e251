/* pkcs12 - writes a key and its certificates to one file, for browsers, Java and Windows (RFC
 * 7292). */
#ifndef MOAT_CORE_X509_PKCS12_H
#define MOAT_CORE_X509_PKCS12_H

#include "core/x509/chain.h"

/* Append a PKCS#12 file that is encrypted with the passphrase. The chain has the key's certificate
 * first, followed by CA certificates. name is the friendly name that other programs display.
 * Returns RC_INVALID if the key does not match the first certificate. */
MUST_USE enum rc pki_pkcs12_write(const char *name, const struct pki_key *key,
                                  const struct pki_chain *chain, const char *passphrase,
                                  struct buf *out, struct err *err);

#endif
