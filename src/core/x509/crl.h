/* crl - certificate revocation lists (RFC 5280 5). */
#ifndef MOAT_CORE_X509_CRL_H
#define MOAT_CORE_X509_CRL_H

#include "core/base/arena.h"
#include "core/x509/cert.h"
#include "core/x509/serial.h"

struct pki_revoked {
    struct pki_serial serial;
    int64_t when_s; /* time of revocation, as Unix time */
};

struct pki_crl {
    const struct pki_revoked *v;
    size_t n;
    struct pki_life life; /* thisUpdate and nextUpdate */
    uint64_t number;      /* must be greater than that of the issuer's previous CRL */
};

/* Sign a CRL and append it to out, as PEM or as DER. */
MUST_USE enum rc pki_crl_write(const struct pki_crl *crl, const struct pki_issuer *issuer, bool pem,
                               struct buf *out, struct err *err);

/* Read the CRL number from a CRL. Returns RC_INVALID if the CA did not sign the CRL, or if there is
 * no CRL number. */
MUST_USE enum rc pki_crl_number(struct slice list, bool pem, const struct pki_cert *ca,
                                uint64_t *out, struct err *err);

/* Parse the first CRL of a PEM text. The entries are allocated in the arena, and their revocation
 * times are not read. Returns false unless the CA signed the CRL and the CRL has a number. */
MUST_USE bool pki_crl_read_signed(struct slice pem, const struct pki_cert *ca, struct arena *arena,
                                  struct pki_crl *out);

#endif
