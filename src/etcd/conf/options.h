/* options - converts the configuration of a member or a v2 proxy into the options of src/daemon.
 * The results point into the configuration, which must outlive them. */
#ifndef MOAT_ETCD_CONF_OPTIONS_H
#define MOAT_ETCD_CONF_OPTIONS_H

#include "daemon/listen/listeners.h"
#include "daemon/log/logger.h"
#include "etcd/conf/conf.h"

struct logger_options conf_options_log(const struct conf *conf);
/* The listen URLs of all roles. The caller adds the event loop and the serve functions. */
struct listeners_options conf_options_listeners(const struct conf *conf, struct tls_config *clients,
                                                struct tls_config *peers);
/* TLS for the client and metrics listeners. strict rejects a world-readable private key. */
struct tls_config_options conf_options_client_tls(const struct conf *conf, bool strict);
/* TLS for the peer listeners. strict rejects a world-readable private key. */
struct tls_config_options conf_options_peer_tls(const struct conf *conf, bool strict);
/* The CA, revocation list, allowed names and TLS versions that apply to the other side of a
 * connection. The result has no certificate or key. */
struct tls_options conf_options_trust(const struct conf *conf, const struct conf_tls *tls);
/* Convert a valid value of --tls-min-version or --tls-max-version. */
enum tls_version conf_options_tls_version(const char *text);

#endif
