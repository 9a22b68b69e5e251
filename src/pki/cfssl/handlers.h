/* handlers - what cfssl's server answers to a request, without a connection.
 *
 * info says whom to trust. authsign signs for who proves, by a key that a profile names, to be
 * allowed to ask. The same request gets the same certificate until two thirds of its life are over:
 * so nobody gains anything by repeating what he has overheard. */
#ifndef MOAT_PKI_CFSSL_HANDLERS_H
#define MOAT_PKI_CFSSL_HANDLERS_H

#include "pki/cfssl/sign.h"

#define HANDLERS_CACHE_MAX    4096        /* certificates that are remembered, the latest ones */
#define HANDLERS_BODY_MAX     (64u << 10) /* bytes of a request */
#define HANDLERS_BUFFERED_MAX (64u << 20) /* of all requests half read, together */

struct handlers;

/* Both are borrowed. Fails if no profile lets anybody ask. */
MUST_USE enum rc handlers_new(struct cfssl *c, const struct signer *s, struct handlers **out);
void handlers_free(struct handlers *d); /* NULL is fine */

/* Append the answer, JSON, and return the HTTP status. */
unsigned handlers_respond(struct handlers *d, struct slice method, struct slice path,
                          struct slice body, int64_t now_s, struct buf *out);

#endif
