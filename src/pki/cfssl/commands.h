/* commands - the function of each cfssl command, and helpers that the commands share. */
#ifndef MOAT_PKI_CFSSL_COMMANDS_H
#define MOAT_PKI_CFSSL_COMMANDS_H

#include "core/text/json_write.h"
#include "core/x509/cert.h"
#include "pki/cfssl/inner.h"

#define CFSSL_TIME_MAX 32 /* buffer size for cfssl_time, including the NUL */

/* Get the required command-line argument at index i. Fails if it is missing. */
MUST_USE enum rc cfssl_argument(struct cfssl *c, size_t i, const char **out);

/* Defined in bundle.c. */
MUST_USE enum rc cfssl_bundle(struct cfssl *c);

/* Defined in generate.c. */
MUST_USE enum rc cfssl_gencert(struct cfssl *c);
MUST_USE enum rc cfssl_gencsr(struct cfssl *c);
MUST_USE enum rc cfssl_genkey(struct cfssl *c);
MUST_USE enum rc cfssl_selfsign(struct cfssl *c);
MUST_USE enum rc cfssl_sign(struct cfssl *c);

/* Defined in info.c. */
MUST_USE enum rc cfssl_certinfo(struct cfssl *c);
MUST_USE enum rc cfssl_gencrl(struct cfssl *c);
MUST_USE enum rc cfssl_info(struct cfssl *c);
/* Format a time according to RFC 3339, and return out. */
const char *cfssl_time(int64_t at_s, char out[CFSSL_TIME_MAX]);
void cfssl_put_time(struct json_writer *w, const char *name, int64_t at_s);
/* Return the signature algorithm as a static string, such as "SHA256WithRSA". */
const char *cfssl_algorithm(const struct pki_cert *cert);
/* If the unsupported flag -domain was given, tell the user what to do instead. */
void cfssl_hint_domain(struct cfssl *c);

/* Defined in serve.c. */
MUST_USE enum rc cfssl_serve(struct cfssl *c);

#endif
