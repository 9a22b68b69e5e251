/* pkcs12 - a key with its certificates in one file, for browsers, Java and Windows (RFC 7292). */
#ifndef MOAT_CORE_X509_PKCS12_H
#define MOAT_CORE_X509_PKCS12_H

#include "core/x509/chain.h"

/* Append such a file, sealed by a passphrase. The first certificate of the chain is the key's, the
 * others are of CAs. name is what others show for it. RC_INVALID: the key is another one's. */
MUST_USE enum rc pki_pkcs12_write(const char *name, const struct pki_key *key,
                                  const struct pki_chain *chain, const char *passphrase,
                                  struct buf *out, struct err *err);

#endif
