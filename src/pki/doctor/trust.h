/* trust - determines from a probe (pki/doctor/probe.h) whether a server trusts a CA. It uses the CA
 * names in the server's certificate request, and the issuer of the server's own certificate. */
#ifndef MOAT_PKI_DOCTOR_TRUST_H
#define MOAT_PKI_DOCTOR_TRUST_H

#include "core/base/slice.h"
#include "pki/doctor/probe.h"

enum trust {
    TRUST_YES,
    TRUST_NO,
    TRUST_UNKNOWN,        /* the server requests client certificates, but lists no CAs */
    TRUST_NO_CLIENT_AUTH, /* the server does not request client certificates */
    TRUST_NO_TLS,         /* the server was unreachable, or the TLS handshake failed */
};

/* Return whether the probed server accepts client certificates from a CA. ca is the CA's
 * certificate as PEM. */
enum trust trust_in(const struct probe *p, struct slice ca);
/* Return whether the CA signed any certificate in the chain that the server presented. */
bool trust_is_issuer(const struct probe *p, struct slice ca);
/* Return whether name is the common name of the certificate that the server presented. */
bool trust_is_named(const struct probe *p, const char *name);

#endif
