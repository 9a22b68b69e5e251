/* The credentials of etcd's clients: simple tokens, JWTs and passwords. */
#include "check.h"

#include "core/crypto/digest.h"
#include "core/crypto/jwt.h"
#include "db/authz/password.h"
#include "db/authz/simple_token.h"

#include <crypt.h>
#include <valgrind/memcheck.h>

#define BCRYPT_DIGEST_CHARS 31 /* they follow the cost and the salt */

void test_simple_token_letters(void)
{
    uint8_t random[SIMPLE_TOKEN_LETTERS] = {0};
    char letters[SIMPLE_TOKEN_LETTERS + 1];
    mark_secret(random, sizeof(random));
    simple_token_letters(random, letters);
    must(is_secret(letters, SIMPLE_TOKEN_LETTERS));
}

static uint64_t no_time(struct clock *c)
{
    (void)c;
    return 0;
}

/* The index after the dot is public: it is the position of the login in the Raft log. */
static bool finds(struct simple_tokens *tokens, const char *letters)
{
    AUTO(buf_fini) struct buf text = {0};
    struct slice user;
    simple_token_text(slice_str(letters), 1, &text);
    mark_secret(text.p, SIMPLE_TOKEN_LETTERS);
    bool found = simple_tokens_find(tokens, buf_slice(&text), &user);
    expect_secret_comparisons(1);
    return found;
}

void test_simple_token_lookup(void)
{
    struct clock clock = {no_time, no_time};
    struct rng rng;
    struct env env = {.clock = &clock, .rng = &rng};
    struct simple_token token = {.index = 1, .user = SLICE_LIT("alice")};
    struct slice user;
    rng_seed(&rng, 1);
    struct simple_tokens *tokens = simple_tokens_new(&env, NS_PER_S, NULL);
    digest_sha256(SLICE_LIT("abcdefghijklmnop"), token.digest);
    mark_secret(token.digest, sizeof(token.digest));
    simple_tokens_add(tokens, &token);
    /* The first round compares digests, and the second compares the cached letters. */
    for (int round = 0; round < 2; round++) {
        must(!finds(tokens, "abcdefghijklmnoX"));
        must(finds(tokens, "abcdefghijklmnop"));
    }
    must(simple_tokens_find_digest(tokens, 1, token.digest, &user));
    token.digest[0] ^= 1;
    must(!simple_tokens_find_digest(tokens, 1, token.digest, &user));
    expect_secret_comparisons(2);
    simple_tokens_free(tokens);
}

/* The key is secret, and so is the signature that it gives. The presented token is not marked. */
static void check_jwt(const char *method)
{
    AUTO(buf_fini) struct buf token = {0};
    uint8_t key[64] = {1};
    const struct jwt_options options = {method, .private_key = {key, sizeof(key)}, .ttl_s = 60};
    struct jwt *signer;
    struct jwt *verifier;
    struct jwt_claims claims;
    must(jwt_new(&options, &signer, NULL) == RC_OK);
    must(jwt_sign(signer, SLICE_LIT("alice"), 1, 0, &token) == RC_OK);
    mark_secret(key, sizeof(key));
    must(jwt_new(&options, &verifier, NULL) == RC_OK);
    must(jwt_verify(verifier, buf_slice(&token), 0, &claims) == RC_OK);
    buf_fini(&claims.user);
    token.p[token.n - 2] = token.p[token.n - 2] == 'A' ? 'B' : 'A';
    must(jwt_verify(verifier, buf_slice(&token), 0, &claims) == RC_PERMISSION);
    expect_secret_comparisons(2);
    jwt_free(signer);
    jwt_free(verifier);
}

void test_jwt_hmac(void)
{
    check_jwt("HS256");
    check_jwt("HS384");
    check_jwt("HS512");
}

char *__real_crypt_r(const char *password, const char *setting, struct crypt_data *data);
char *__wrap_crypt_r(const char *password, const char *setting, struct crypt_data *data);

/* bcrypt indexes tables with the password by design, so only its output is marked. The upper three
 * bits of each character stay public, which lets strlen see that no character is NUL. */
char *__wrap_crypt_r(const char *password, const char *setting, struct crypt_data *data)
{
    uint8_t secret_bits[BCRYPT_DIGEST_CHARS];
    char *hash = __real_crypt_r(password, setting, data);
    must(hash && strlen(hash) == PASSWORD_HASH_LEN);
    memset(secret_bits, 0x1f, sizeof(secret_bits));
    (void)VALGRIND_SET_VBITS(hash + PASSWORD_HASH_LEN - sizeof(secret_bits), secret_bits,
                             sizeof(secret_bits));
    return hash;
}

void test_password_hash(void)
{
    const uint8_t salt[PASSWORD_SALT_LEN] = {1};
    char stored[PASSWORD_HASH_LEN + 1];
    must(password_hash(SLICE_LIT("password"), PASSWORD_COST_MIN, salt, stored) == RC_OK);
    mark_public(stored, sizeof(stored)); /* libcrypt parses it; the computed hash is the secret */
    must(password_matches(SLICE_LIT("password"), slice_str(stored)));
    stored[PASSWORD_HASH_LEN - 2] ^=
        1; /* a difference in a public bit would give a public result */
    must(!password_matches(SLICE_LIT("password"), slice_str(stored)));
    expect_secret_comparisons(2);
}
