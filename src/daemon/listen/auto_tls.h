/* auto_tls - certificates that a server makes for itself. Those of --auto-tls and --peer-auto-tls
 * keep secrets from who only listens; nobody can tell by them whom he talks to. Those of --pki come
 * from the member's own issuer (core/x509/member.h), whom all trust for its hosts. */
#ifndef MOAT_DAEMON_LISTEN_AUTO_TLS_H
#define MOAT_DAEMON_LISTEN_AUTO_TLS_H

#include "core/env/env.h"
#include "core/text/url.h"
#include "core/x509/template.h"

struct auto_tls {
    char *cert; /* the names of the files, where etcd has them, too */
    char *key;
    bool usable;                 /* after a failure: what was there before still is, and good */
    bool made;                   /* the pair is new */
    struct pki_life issuer_life; /* {0} without one */
};

struct auto_tls_options {
    const char *dir;              /* the pair is below DIR/fixtures/KIND */
    const char *kind;             /* "client" or "peer" */
    const struct conf_urls *urls; /* a new one is for their hosts, … */
    uint64_t years;               /* … and so long; … */
    const char *issuer; /* … or the issuer in this directory decides; NULL: there is none */
};

#define AUTO_TLS_RENEW_S 86400 /* before its end a certificate is made anew */

/* Find the pair, or make one that lasts. To be called more often than that. */
MUST_USE enum rc auto_tls_find(struct auto_tls *s, struct env *env,
                               const struct auto_tls_options *wish, struct err *err);
/* The same in two steps, of which the first logs nothing and may run on a worker. */
MUST_USE enum rc auto_tls_renew(struct auto_tls *s, struct env *env,
                                const struct auto_tls_options *wish, struct err *err);
void auto_tls_log(const struct auto_tls *s, const struct auto_tls_options *wish, struct log *log);
void auto_tls_fini(struct auto_tls *s);

#endif
