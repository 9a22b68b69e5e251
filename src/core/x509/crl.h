/* crl - lists of revoked certificates (RFC 5280 5). */
#ifndef MOAT_CORE_X509_CRL_H
#define MOAT_CORE_X509_CRL_H

#include "core/x509/cert.h"
#include "core/x509/serial.h"

struct pki_revoked {
    struct pki_serial serial;
    int64_t when_s; /* since 1970 */
};

struct pki_crl {
    const struct pki_revoked *v;
    size_t n;
    struct pki_life life; /* it is renewed before the end */
    uint64_t number;      /* higher than that of the issuer's last one */
};

/* Sign a list, and append it: as PEM, or as plain DER. */
MUST_USE enum rc pki_crl_write(const struct pki_crl *crl, const struct pki_issuer *issuer, bool pem,
                               struct buf *out, struct err *err);

/* Read the number of a list that this CA has signed. RC_INVALID: it has not, or there is none. */
MUST_USE enum rc pki_crl_number(struct slice list, bool pem, const struct pki_cert *ca,
                                uint64_t *out, struct err *err);

#endif
