#include "server/v3/token_cache.h"

#include "core/base/fnv.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/crypto/jwt.h"

#include <stdlib.h>

struct cached_token {
    struct secret text;
    struct jwt_claims claims;
};

static void drop(struct cached_token *k)
{
    secret_fini(&k->text);
    buf_fini(&k->claims.user);
}

static struct cached_token *place_of(struct api *a, struct slice token)
{
    uint64_t h = fnv_hash(FNV_SEED, token);
    if (!a->cached_tokens)
        a->cached_tokens = mem_calloc(TOKEN_CACHE_SIZE, sizeof(*a->cached_tokens));
    return &a->cached_tokens[(h ^ h >> 32) & (TOKEN_CACHE_SIZE - 1)];
}

bool token_cache_verify(struct api *a, struct slice token, struct auth_who *out)
{
    struct clock *clock = a->opt.env->clock;
    uint64_t now_s = clock->wall_ns(clock) / NS_PER_S;
    struct cached_token *k = place_of(a, token);
    if (!k->text.p || !secret_eq(secret_slice(&k->text), token)) {
        struct jwt_claims claims;
        if (jwt_verify(a->opt.jwt, token, now_s, &claims) != RC_OK)
            return false;
        drop(k);
        *k = (struct cached_token){.text = secret_copy(token), .claims = claims};
    }
    *out = (struct auth_who){buf_slice(&k->claims.user), k->claims.revision};
    return now_s < k->claims.expires_s;
}

void token_cache_free(struct api *a)
{
    for (size_t i = 0; a->cached_tokens && i < TOKEN_CACHE_SIZE; i++)
        drop(&a->cached_tokens[i]);
    free(a->cached_tokens);
}
