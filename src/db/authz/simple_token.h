/* simple_token - the users behind etcd's "simple" tokens: random letters without content.
 *
 * A token is 16 random letters, a dot, and the index of the log entry that made it. The table needs
 * only the SHA-256 of the letters, so its records can be stored and replicated without giving
 * anybody a token. The letters have 90 bits, so the digest needs no salt and no stretching.
 *
 * A token is valid for ttl_ns after its last use. Its record is kept for as long again, because a
 * renewal from another member may still arrive. */
#ifndef MOAT_DB_AUTHZ_SIMPLE_TOKEN_H
#define MOAT_DB_AUTHZ_SIMPLE_TOKEN_H

#include "core/base/buf.h"
#include "core/env/env.h"

#define SIMPLE_TOKEN_LETTERS    16
#define SIMPLE_TOKEN_DIGEST_LEN 32
#define SIMPLE_TOKENS_MAX       100000u /* beyond it, the least recently used one is forgotten */
#define SIMPLE_TOKEN_REPORTS    10u     /* uses of a token that are reported per TTL, at most */

struct simple_tokens;

struct simple_token {
    uint64_t index;
    uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN];
    struct slice user; /* borrowed for the call */
};

/* Callbacks must not call the table. */
struct simple_token_observer {
    /* The token was added or renewed now. used: a client has used it on this member. */
    void (*renewed)(void *arg, const struct simple_token *token, bool used);
    void (*forgotten)(void *arg, uint64_t index);
    void *arg;
};

/* observer may be NULL. Freeing the table reports nothing. */
struct simple_tokens *simple_tokens_new(struct env *env, uint64_t ttl_ns,
                                        const struct simple_token_observer *observer);
void simple_tokens_free(struct simple_tokens *t);

/* Convert random bytes to letters. */
void simple_token_letters(const uint8_t random[SIMPLE_TOKEN_LETTERS],
                          char out[SIMPLE_TOKEN_LETTERS + 1]);
/* Append the token "LETTERS.INDEX". */
void simple_token_text(struct slice letters, uint64_t index, struct buf *out);
/* The index in a token; 0: the text does not have the form of a token. */
uint64_t simple_token_index(struct slice text);

/* Append "sha256:HEX", which a login entry can carry instead of the letters. */
void simple_token_conceal(struct slice letters, struct buf *out);
/* Compute the digest from what a login entry carries. Returns whether that is the letters. */
bool simple_token_digest(struct slice carried, uint8_t out[SIMPLE_TOKEN_DIGEST_LEN]);

/* Add a token that is used for the first time now. It replaces one with the same index. */
void simple_tokens_add(struct simple_tokens *t, const struct simple_token *token);
/* Add a stored token, without reporting it. Call this before anything else, and for the token that
 * has been idle longest first. */
void simple_tokens_load(struct simple_tokens *t, const struct simple_token *token,
                        uint64_t idle_ns);
/* Find the token's user, and renew the token. The name borrows until the next change. */
bool simple_tokens_find(struct simple_tokens *t, struct slice text, struct slice *user);
/* Another member has seen the token in use. This never brings back a forgotten token. */
void simple_tokens_renew(struct simple_tokens *t, uint64_t index);
void simple_tokens_forget_user(struct simple_tokens *t, struct slice user);
void simple_tokens_forget_all(struct simple_tokens *t);
/* The tokens that are valid now. This walks over them. */
size_t simple_tokens_count(const struct simple_tokens *t);

#endif
