/* The place of a JSON Web Token in the cache of verified tokens, for all inputs. */
#include "lib/slice.h"

IGNORES(fnv_add); /* any hash will do */

#define LOOP_fnv_hash_1 INDUCTION(i <= s.n, HAVOC(i), HAVOC(h))

#include "server/v3/token_cache.c"

void *mem_calloc(size_t count, size_t size)
{
    return any_bytes(count * size);
}

void prove_place(void)
{
    PLANTED("server/v3/token_cache.c", "(TOKEN_CACHE_SIZE - 1)", "TOKEN_CACHE_SIZE");
    struct api api;
    api.cached_tokens =
        any_bool() ? mem_calloc(TOKEN_CACHE_SIZE, sizeof(struct cached_token)) : NULL;
    struct cached_token *place = place_of(&api, any_slice());
    CHECK(can_write(place, sizeof(*place)));
    REACH(place != api.cached_tokens);
}
