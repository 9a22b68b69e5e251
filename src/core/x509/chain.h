/* chain - the certificates of one PEM text, and whether they make others trust another one. */
#ifndef MOAT_CORE_X509_CHAIN_H
#define MOAT_CORE_X509_CHAIN_H

#include "core/x509/cert.h"

struct pki_chain { /* {0} is empty; the certificates are its own */
    struct pki_cert **v;
    size_t n;
};

/* Read all, in their order. RC_NOT_FOUND: there is none. */
MUST_USE enum rc pki_chain_read(struct slice pem, struct pki_chain *out, struct err *err);
void pki_chain_fini(struct pki_chain *chain);

/* Append those that have not signed themselves, as PEM: peers know the others. */
void pki_chain_write_intermediates(const struct pki_chain *chain, struct buf *out);

/* Ask OpenSSL's verifier, as a peer would, who trusts those of the chain that have signed
 * themselves: is the certificate good at that time, as a TLS server's and a client's where usages
 * has these? RC_PERMISSION: a CA's name constraints forbid a name in it; RC_INVALID: err has
 * another reason. */
MUST_USE enum rc pki_chain_verify(const struct pki_chain *chain, const struct pki_cert *cert,
                                  uint32_t usages, int64_t at_s, struct err *err);

#endif
