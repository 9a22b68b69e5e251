/* The server takes the letters from the token of a request, for all inputs. simple_token.c proves
 * that the real functions do what the stubs assume. */
#include "lib/buf.h"

IGNORES(state_auth); /* it gets no bytes of the token */

#include "server/v3/access.c"

uint64_t simple_token_index(struct slice text)
{
    CHECK(is_slice(text));
    return text.n > SIMPLE_TOKEN_LETTERS ? ANY(uint64_t) : 0;
}

bool simple_token_digest(struct slice carried, uint8_t out[SIMPLE_TOKEN_DIGEST_LEN])
{
    CHECK(is_slice(carried));
    overwrite(out, SIMPLE_TOKEN_DIGEST_LEN);
    return any_bool();
}

bool auth_find_token(struct auth *a, struct slice token, struct auth_who *out)
{
    CHECK(is_slice(token));
    out->user = any_slice();
    return any_bool();
}

bool token_cache_verify(struct api *a, struct slice token, struct auth_who *out)
{
    return auth_find_token(NULL, token, out);
}

void prove_describe(void)
{
    PLANTED("server/v3/access.c", "(simple_token_index(call->token) != 0)", "(call->token.n > 0)");
    struct api api;
    struct rpc_call call = {.token = any_slice(), .name = any_slice()};
    struct buf user = {0};
    struct auth_caller caller;
    access_describe_caller(&api, &call, &user, &caller);
    REACH(caller.token_index != 0);
}
