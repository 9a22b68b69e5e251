/* kept_cert - keeps a member's newest server certificate (core/x509/server_cert.h) in its data
 * directory, so that the member depends on neither the CA nor the key space to present it. */
#ifndef MOAT_DAEMON_LISTEN_KEPT_CERT_H
#define MOAT_DAEMON_LISTEN_KEPT_CERT_H

#include "core/base/buf.h"
#include "daemon/listen/auto_tls.h"

char *kept_cert_path(const struct auto_tls_options *opt); /* the caller frees the result */

/* Store the newest valid certificate from the issuer's directory and from the untrusted PEM text
 * `published`. Returns RC_OK if the stored file can then be served with the issuer's key. May run
 * on a worker thread. */
MUST_USE enum rc kept_cert_update(const struct auto_tls_options *opt, struct slice published,
                                  struct env *env, struct err *err);

#endif
