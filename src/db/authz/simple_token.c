#include "db/authz/simple_token.h"

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/value.h"
#include "core/crypto/digest.h"

#include <stdlib.h>

#define CONCEALED        "sha256:"
#define INDEX_DIGITS_MAX 19u /* 19 decimal digits cannot overflow a uint64_t */

_Static_assert(SIMPLE_TOKEN_DIGEST_LEN == DIGEST_SHA256_LEN, "the digest is SHA-256");

struct token {
    struct list age; /* node in simple_tokens.ages, least recently used first */
    struct map_node node;
    /* Times on the monotonic clock. A token loaded from the database may have been last used before
     * that clock started. The value then wraps around, so use it only as `now - value`. */
    uint64_t used_ns;
    uint64_t reported_ns;
    struct simple_token record;
    /* The random part of the token. It is cached here once a client has sent it and its SHA-256 has
     * matched the stored digest, so that later requests need no hashing. */
    bool has_letters;
    uint8_t letters[SIMPLE_TOKEN_LETTERS];
    uint8_t user[];
};

struct simple_tokens {
    struct env *env;
    uint64_t ttl_ns;
    struct simple_token_observer observer;
    struct list ages;
    struct map by_index;
};

struct simple_tokens *simple_tokens_new(struct env *env, uint64_t ttl_ns,
                                        const struct simple_token_observer *observer)
{
    struct simple_tokens *t = mem_zalloc(sizeof(*t));
    t->env = env;
    t->ttl_ns = ttl_ns;
    if (observer)
        t->observer = *observer;
    list_init(&t->ages);
    map_init(&t->by_index, env->rng);
    return t;
}

void simple_tokens_free(struct simple_tokens *t)
{
    if (!t)
        return;
    t->observer = (struct simple_token_observer){0};
    simple_tokens_forget_all(t);
    map_fini(&t->by_index);
    free(t);
}

/* ---- Token format ---- */

void simple_token_letters(const uint8_t random[SIMPLE_TOKEN_LETTERS],
                          char out[SIMPLE_TOKEN_LETTERS + 1])
{
    /* 256 is not a multiple of 52, so some letters are more frequent than others, by a ratio of 5
     * to 4. The 16 letters still have 90 bits of entropy. They are secret, so they are computed
     * without a table or a branch: 0 to 25 give a to z, and 26 to 51 give A to Z. */
    for (unsigned i = 0; i < SIMPLE_TOKEN_LETTERS; i++) {
        unsigned n = random[i] % 52u;
        out[i] = (char)('a' + n - ((25 - n) >> 8 & ('a' + 26 - 'A')));
    }
    out[SIMPLE_TOKEN_LETTERS] = '\0';
}

void simple_token_text(struct slice letters, uint64_t index, struct buf *out)
{
    buf_append_slice(out, letters);
    buf_printf(out, ".%llu", (unsigned long long)index);
}

uint64_t simple_token_index(struct slice text)
{
    const size_t first = SIMPLE_TOKEN_LETTERS + 1;
    uint64_t index = 0;
    if (text.n <= first || text.n > first + INDEX_DIGITS_MAX || text.p[first - 1] != '.' ||
        text.p[first] == '0')
        return 0;
    return value_digits(slice_skip(text, first), 10, UINT64_MAX, &index) == RC_OK ? index : 0;
}

void simple_token_conceal(struct slice letters, struct buf *out)
{
    uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN];
    digest_sha256(letters, digest);
    buf_append_str(out, CONCEALED);
    for (size_t i = 0; i < sizeof(digest); i++)
        buf_printf(out, "%02x", (unsigned)digest[i]);
}

static bool read_concealed(struct slice carried, uint8_t out[SIMPLE_TOKEN_DIGEST_LEN])
{
    const struct slice prefix = SLICE_LIT(CONCEALED);
    return slice_has_prefix(carried, prefix) &&
           value_hex_read(slice_skip(carried, prefix.n), SIMPLE_TOKEN_DIGEST_LEN, out);
}

bool simple_token_digest(struct slice carried, uint8_t out[SIMPLE_TOKEN_DIGEST_LEN])
{
    if (read_concealed(carried, out))
        return false;
    digest_sha256(carried, out);
    return true;
}

/* ---- Token table ---- */

/* Hash the Raft log index that identifies a token. A simple multiplicative hash is enough, because
 * clients cannot choose the index. */
static uint64_t hash_of(uint64_t index)
{
    uint64_t h = index * 0x9e3779b97f4a7c15u;
    return h ^ h >> 32;
}

static struct token *lookup(const struct simple_tokens *t, uint64_t index)
{
    for (struct map_node *n = map_find(&t->by_index, hash_of(index)); n; n = map_find_next(n)) {
        struct token *token = CONTAINER_OF(n, struct token, node);
        if (token->record.index == index)
            return token;
    }
    return NULL;
}

static struct token *oldest(const struct simple_tokens *t)
{
    return list_empty(&t->ages) ? NULL : CONTAINER_OF(t->ages.next, struct token, age);
}

static void forget(struct simple_tokens *t, struct token *token)
{
    if (t->observer.forgotten)
        t->observer.forgotten(t->observer.arg, token->record.index);
    map_remove(&t->by_index, &token->node);
    list_remove(&token->age);
    secret_wipe(token->letters, sizeof(token->letters));
    free(token);
}

static void forget_old(struct simple_tokens *t, uint64_t now)
{
    for (struct token *token; (token = oldest(t)) && (now - token->used_ns) / 2 >= t->ttl_ns;)
        forget(t, token);
}

static void touch(struct simple_tokens *t, struct token *token, uint64_t now)
{
    token->used_ns = now;
    list_remove(&token->age);
    list_add_tail(&t->ages, &token->age);
}

static void report(struct simple_tokens *t, struct token *token, bool used)
{
    token->reported_ns = token->used_ns;
    if (t->observer.renewed)
        t->observer.renewed(t->observer.arg, &token->record, used);
}

static struct token *insert(struct simple_tokens *t, const struct simple_token *record,
                            uint64_t used_ns)
{
    struct token *same = lookup(t, record->index);
    if (same)
        forget(t, same);
    if (t->by_index.n >= SIMPLE_TOKENS_MAX)
        forget(t, oldest(t));
    struct token *token = mem_zalloc(sizeof(*token) + record->user.n);
    token->used_ns = token->reported_ns = used_ns;
    token->record = *record;
    token->record.user = slice_of(token->user, record->user.n);
    if (record->user.n > 0)
        memcpy(token->user, record->user.p, record->user.n);
    map_add(&t->by_index, &token->node, hash_of(record->index));
    list_add_tail(&t->ages, &token->age);
    return token;
}

void simple_tokens_add(struct simple_tokens *t, const struct simple_token *token)
{
    uint64_t now = env_now_ns(t->env);
    forget_old(t, now);
    report(t, insert(t, token, now), false);
}

void simple_tokens_load(struct simple_tokens *t, const struct simple_token *token, uint64_t idle_ns)
{
    (void)insert(t, token, env_now_ns(t->env) - idle_ns);
}

static bool matches(struct token *token, struct slice letters)
{
    uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN];
    if (token->has_letters)
        return secret_eq(slice_of(token->letters, sizeof(token->letters)), letters);
    digest_sha256(letters, digest);
    token->has_letters =
        secret_eq(slice_of(digest, sizeof(digest)), slice_of(token->record.digest, sizeof(digest)));
    if (token->has_letters)
        memcpy(token->letters, letters.p, sizeof(token->letters));
    return token->has_letters;
}

static struct token *find_valid(struct simple_tokens *t, uint64_t index, uint64_t now)
{
    forget_old(t, now);
    struct token *token = index != 0 ? lookup(t, index) : NULL;
    return token && now - token->used_ns < t->ttl_ns ? token : NULL;
}

/* Renew the token, and return its user. */
static struct slice use(struct simple_tokens *t, struct token *token, uint64_t now)
{
    touch(t, token, now);
    if (now - token->reported_ns >= t->ttl_ns / SIMPLE_TOKEN_REPORTS)
        report(t, token, true);
    return token->record.user;
}

bool simple_tokens_find(struct simple_tokens *t, struct slice text, struct slice *user)
{
    uint64_t now = env_now_ns(t->env);
    struct token *token = find_valid(t, simple_token_index(text), now);
    if (!token || !matches(token, slice_of(text.p, SIMPLE_TOKEN_LETTERS)))
        return false;
    *user = use(t, token, now);
    return true;
}

bool simple_tokens_find_digest(struct simple_tokens *t, uint64_t index,
                               const uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN], struct slice *user)
{
    uint64_t now = env_now_ns(t->env);
    struct token *token = find_valid(t, index, now);
    if (!token || !secret_eq(slice_of(digest, SIMPLE_TOKEN_DIGEST_LEN),
                             slice_of(token->record.digest, SIMPLE_TOKEN_DIGEST_LEN)))
        return false;
    *user = use(t, token, now);
    return true;
}

void simple_tokens_renew(struct simple_tokens *t, uint64_t index)
{
    uint64_t now = env_now_ns(t->env);
    forget_old(t, now);
    struct token *token = lookup(t, index);
    if (!token)
        return;
    touch(t, token, now);
    report(t, token, false);
}

void simple_tokens_forget_user(struct simple_tokens *t, struct slice user)
{
    list_each (item, &t->ages) {
        struct token *token = CONTAINER_OF(item, struct token, age);
        if (slice_eq(token->record.user, user))
            forget(t, token);
    }
}

void simple_tokens_forget_all(struct simple_tokens *t)
{
    for (struct token *token; (token = oldest(t));)
        forget(t, token);
}

size_t simple_tokens_count(const struct simple_tokens *t)
{
    uint64_t now = env_now_ns(t->env);
    size_t n = 0;
    list_each (item, &t->ages)
        n += now - CONTAINER_OF(item, struct token, age)->used_ns < t->ttl_ns;
    return n;
}
