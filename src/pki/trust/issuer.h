/* issuer - replaces the issuer in a member's --pki directory with a newer one from the cluster. */
#ifndef MOAT_PKI_TRUST_ISSUER_H
#define MOAT_PKI_TRUST_ISSUER_H

#include "core/text/url.h"
#include "core/x509/cert.h"

struct issuer_offer {
    const char *dir;
    const struct conf_urls *peer_urls;
    int64_t now_s;
    struct slice issuers; /* untrusted PEM texts */
    struct slice server_certs;
    bool (*is_revoked)(void *arg, struct slice pem);
    void *arg;
};

/* Adopt the first offered certificate that has the member's key, together with its certificate for
 * client URLs. It must have the member's name and peer hosts, be valid, and have a newer CA or a
 * later notBefore, which the CA raises with each issuer. Returns RC_END if that issuer is already
 * in use. err gives only the reason. */
MUST_USE enum rc issuer_adopt(const struct issuer_offer *o, struct err *err);

#endif
