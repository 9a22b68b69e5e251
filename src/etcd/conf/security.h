/* security - checks that the TLS flags are consistent with each other and with the listen URLs. */
#ifndef MOAT_ETCD_CONF_SECURITY_H
#define MOAT_ETCD_CONF_SECURITY_H

#include "etcd/conf/conf.h"

/* Reject the TLS settings that etcd rejects, with etcd's messages. etcd/review has the rules for
 * settings that are accepted but unsafe. */
MUST_USE enum rc conf_check_security(const struct conf *conf, struct conf_notes *notes,
                                     struct err *err);

/* The next three functions are helpers of conf_check_security that the gRPC proxy also uses. */

/* Check --tls-min-version and --tls-max-version, given the number of configured cipher suites. */
MUST_USE enum rc conf_check_tls_versions(const char *min, const char *max, size_t suite_count,
                                         struct err *err);
/* Check --auto-tls and --self-signed-cert-validity. kind is "client" or "peer". */
MUST_USE enum rc conf_check_auto_tls(const struct conf_tls *tls, const char *kind, uint64_t years,
                                     struct conf_notes *notes, struct err *err);
/* Check that a client or metrics URL that uses TLS has a certificate and a key. */
MUST_USE enum rc conf_check_client_url(const struct conf_tls *tls, const struct conf_url *url,
                                       bool metrics, struct err *err);

#endif
