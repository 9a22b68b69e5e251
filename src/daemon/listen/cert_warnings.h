/* cert_warnings - logs warnings about a certificate that loads but that the other side will reject.
 *
 * Expiry warnings for a listener's certificate come from daemon/listen/tls_config.h instead, which
 * checks it periodically. */
#ifndef MOAT_DAEMON_LISTEN_CERT_WARNINGS_H
#define MOAT_DAEMON_LISTEN_CERT_WARNINGS_H

#include "daemon/listen/tls_config.h"

/* Warn if a listener's certificate is not valid yet, has no subject alternative name, or does not
 * cover the host of a configured URL. */
void cert_warnings_served(const struct tls_config *s);
/* Warn if the certificate that a member presents when it connects to a peer is not valid yet or has
 * expired. */
void cert_warnings_outgoing(const struct tls_config *peers, const struct tls *outgoing);

#endif
