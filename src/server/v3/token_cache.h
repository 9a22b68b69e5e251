/* token_cache - caches recently verified JSON Web Tokens, so that a signature is not verified on
 * every call.
 *
 * An entry holds the whole token, its user and its expiry time. Private to this folder. */
#ifndef MOAT_SERVER_V3_TOKEN_CACHE_H
#define MOAT_SERVER_V3_TOKEN_CACHE_H

#include "server/v3/inner.h"

#define TOKEN_CACHE_SIZE 1024u /* number of entries; must be a power of two */

/* Verify the token and store its user in *out. Returns false if the token is not valid now. The
 * user name is valid until the next call. */
MUST_USE bool token_cache_verify(struct api *a, struct slice token, struct auth_who *out);
void token_cache_free(struct api *a);

#endif
