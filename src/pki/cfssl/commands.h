/* commands - cfssl's, one function each; what they share. */
#ifndef MOAT_PKI_CFSSL_COMMANDS_H
#define MOAT_PKI_CFSSL_COMMANDS_H

#include "core/x509/cert.h"
#include "pki/cfssl/inner.h"

#define CFSSL_TIME_MAX 32 /* bytes, with the zero */

/* The argument i, which the command cannot do without. */
MUST_USE enum rc cfssl_argument(struct cfssl *c, size_t i, const char **out);

/* bundle.c */
MUST_USE enum rc cfssl_bundle(struct cfssl *c);

/* generate.c */
MUST_USE enum rc cfssl_gencert(struct cfssl *c);
MUST_USE enum rc cfssl_gencsr(struct cfssl *c);
MUST_USE enum rc cfssl_genkey(struct cfssl *c);
MUST_USE enum rc cfssl_selfsign(struct cfssl *c);
MUST_USE enum rc cfssl_sign(struct cfssl *c);

/* info.c */
MUST_USE enum rc cfssl_certinfo(struct cfssl *c);
MUST_USE enum rc cfssl_gencrl(struct cfssl *c);
MUST_USE enum rc cfssl_info(struct cfssl *c);
const char *cfssl_time(int64_t at_s, char out[CFSSL_TIME_MAX]); /* RFC 3339; returns out */
const char *cfssl_algorithm(const struct pki_cert *cert);       /* "SHA256WithRSA"; static */
void cfssl_hint_domain(struct cfssl *c); /* if -domain was given, say what to do instead */

/* serve.c */
MUST_USE enum rc cfssl_serve(struct cfssl *c);

#endif
