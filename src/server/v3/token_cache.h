/* token_cache - recently verified JSON Web Tokens, so that a signature is not checked at each call.
 *
 * An entry is the whole token with its user and expiry. For the files of this folder. */
#ifndef MOAT_SERVER_V3_TOKEN_CACHE_H
#define MOAT_SERVER_V3_TOKEN_CACHE_H

#include "server/v3/inner.h"

#define TOKEN_CACHE_SIZE 1024u /* a power of two */

/* Who does the token name now? The name borrows until the next call. False: it is not valid. */
MUST_USE bool token_cache_verify(struct api *a, struct slice token, struct auth_who *out);
void token_cache_free(struct api *a);

#endif
