/* cert_warnings - warnings about a certificate that loads but that the other end will reject.
 * Expiry of a served certificate is reported by daemon/listen/tls_config.h, which keeps watching
 * it. */
#ifndef MOAT_DAEMON_LISTEN_CERT_WARNINGS_H
#define MOAT_DAEMON_LISTEN_CERT_WARNINGS_H

#include "daemon/listen/tls_config.h"

/* For the certificates that s serves: not valid yet, no subject alternative name, or not valid for
 * the host of a URL. */
void cert_warnings_served(const struct secure *s);
/* For the certificate that a member presents when it dials a peer: not valid yet, or expired. */
void cert_warnings_outgoing(const struct secure *peers, const struct tls *outgoing);

#endif
