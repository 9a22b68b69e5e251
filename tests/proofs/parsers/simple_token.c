/* Simple tokens, for all inputs. The table of tokens sees only a token's index, and is a stub. */
#include "lib/text.h"

STUBS(slice_skip);

#include "db/authz/simple_token.c"

void digest_sha256(struct slice in, uint8_t out[DIGEST_SHA256_LEN])
{
    CHECK(is_slice(in));
    overwrite(out, DIGEST_SHA256_LEN);
}

struct token *stub_lookup(const struct simple_tokens *t, uint64_t index)
{
    struct token *token = mem_alloc(sizeof(*token));
    token->has_letters = any_bool();
    return any_bool() ? token : NULL;
}

/* Callers take the letters from any text that has an index. */
void prove_index(void)
{
    PLANTED("db/authz/simple_token.c", "text.n <= first", "text.n < first");
    struct slice text = any_slice();
    uint64_t index = simple_token_index(text);
    CHECK(index == 0 || text.n > SIMPLE_TOKEN_LETTERS);
    REACH(index != 0);
}

void prove_digest(void)
{
    PLANTED("db/authz/simple_token.c", "slice_has_prefix(carried, prefix) &&", "");
    uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN];
    bool has_letters = simple_token_digest(any_slice(), digest);
    REACH(!has_letters);
}

void prove_find(void)
{
    STUBS(lookup);
    IGNORES(env_now_ns, forget_old, use); /* these get no bytes of the token */
    PLANTED("db/authz/simple_token.c", "index != 0 ? lookup(t, index) : NULL", "lookup(t, index)");
    struct simple_tokens table = ANY(struct simple_tokens);
    struct slice user;
    bool found = simple_tokens_find(&table, any_slice(), &user);
    REACH(found);
}
