/* handlers - computes the responses of `cfssl serve`. The network code is in serve.c.
 *
 * The endpoint `info` returns the CA's certificate. `authsign` signs for a client that
 * authenticates with the key named in a profile. A repeated request gets the same certificate until
 * two thirds of its lifetime have passed, so replaying a captured request gains an attacker
 * nothing. */
#ifndef MOAT_PKI_CFSSL_HANDLERS_H
#define MOAT_PKI_CFSSL_HANDLERS_H

#include "pki/cfssl/sign.h"

/* Number of recent certificates that are cached for repeated requests. */
#define HANDLERS_CACHE_MAX 4096
#define HANDLERS_BODY_MAX  (64u << 10) /* maximum bytes in a request body */
/* Maximum total bytes of all partly received requests. */
#define HANDLERS_BUFFERED_MAX (64u << 20)

struct handlers;

/* Create the handlers, which borrow c and s. Fails if no profile has an authentication key. */
MUST_USE enum rc handlers_new(struct cfssl *c, const struct signer *s, struct handlers **out);
void handlers_free(struct handlers *d); /* accepts NULL */

/* Handle one request: append the JSON response to out, and return the HTTP status. */
unsigned handlers_respond(struct handlers *d, struct slice method, struct slice path,
                          struct slice body, int64_t now_s, struct buf *out);

#endif
