/* auto_tls - certificates that a server creates and renews for itself.
 *
 * With --auto-tls or --peer-auto-tls the certificate is self-signed: it prevents eavesdropping but
 * does not authenticate the server. With --pki the certificate is signed by the member's own issuer
 * (core/x509/member.h), which the cluster trusts for that member's hosts. */
#ifndef MOAT_DAEMON_LISTEN_AUTO_TLS_H
#define MOAT_DAEMON_LISTEN_AUTO_TLS_H

#include "core/env/env.h"
#include "core/text/url.h"
#include "core/x509/cert.h"

struct auto_tls {
    char *cert; /* path of the certificate file, which is the same as in etcd */
    char *key;
    bool usable; /* the existing certificate is still valid, even if its renewal failed */
    bool made;   /* a new certificate was just created */
    struct pki_life issuer_life; /* validity period of the issuer; {0} if there is no issuer */
};

struct auto_tls_options {
    const char *dir;              /* the files are stored in DIR/fixtures/KIND */
    const char *kind;             /* "client", "peer" or "proxy" */
    const struct conf_urls *urls; /* a self-signed certificate covers the hosts of these URLs */
    uint64_t years;               /* validity period of a self-signed certificate */
    const char *issuer; /* directory of the issuer that signs the certificate; NULL: self-signed */
};

#define AUTO_TLS_RENEW_S 86400 /* a self-signed certificate is renewed this long before expiry */

/* Find the certificate and key, and create them if they are missing or due for renewal. Call this
 * more often than every AUTO_TLS_RENEW_S seconds. */
MUST_USE enum rc auto_tls_find(struct auto_tls *s, struct env *env,
                               const struct auto_tls_options *opt, struct err *err);
/* Like auto_tls_find, but logs nothing, so it can run on a worker thread. */
MUST_USE enum rc auto_tls_renew(struct auto_tls *s, struct env *env,
                                const struct auto_tls_options *opt, struct err *err);
/* Log a line if auto_tls_renew created a new certificate. */
void auto_tls_log(const struct auto_tls *s, const struct auto_tls_options *opt, struct log *log);
/* Read the issuer's certificate, and verify that its key is next to it. The caller frees *out. */
MUST_USE enum rc auto_tls_read_issuer(const struct auto_tls_options *opt, struct pki_cert **out,
                                      struct err *err);
void auto_tls_fini(struct auto_tls *s);

#endif
