/* cert_warnings - logs warnings about a certificate that loads but that the other side will reject.
 *
 * It is used after a reload, and by the gRPC proxy; a server's start uses etcd/review.
 * Expiry warnings for a listener's certificate come from daemon/listen/tls_config.h instead, which
 * checks it periodically. */
#ifndef MOAT_DAEMON_LISTEN_CERT_WARNINGS_H
#define MOAT_DAEMON_LISTEN_CERT_WARNINGS_H

#include "daemon/listen/tls_config.h"

/* Warn if a listener's certificate is not valid yet, has no subject alternative name, or does not
 * cover the host of a configured URL. */
void cert_warnings_served(const struct tls_config *s);

#endif
