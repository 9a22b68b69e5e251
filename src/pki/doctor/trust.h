/* trust - does a server know a CA? What it says of itself when it was talked to
 * (pki/doctor/probe.h) is enough: whose certificates it asks for, and who has issued its own. */
#ifndef MOAT_PKI_DOCTOR_TRUST_H
#define MOAT_PKI_DOCTOR_TRUST_H

#include "core/base/slice.h"
#include "pki/doctor/probe.h"

enum trust {
    TRUST_YES,
    TRUST_NO,
    TRUST_UNKNOWN,        /* it asks for certificates, and does not say whose */
    TRUST_NO_CLIENT_AUTH, /* it asks for none */
    TRUST_NO_TLS,         /* it was not reached, or speaks no TLS */
};

/* ca: its certificate, as PEM. */
enum trust trust_in(const struct probe *p, struct slice ca);
/* Has this CA issued the certificate that the server shows, or one of those above it? */
bool trust_is_issuer(const struct probe *p, struct slice ca);
/* Is this the common name in the certificate that the server shows? */
bool trust_is_named(const struct probe *p, const char *name);

#endif
