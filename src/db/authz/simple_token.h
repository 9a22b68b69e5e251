/* simple_token - maps etcd's "simple" auth tokens, which are opaque random strings, to users.
 *
 * A token consists of 16 random letters, a dot, and the index of the log entry that created it. The
 * table stores only the SHA-256 of the letters, so its records can be stored and replicated without
 * revealing a token. The letters have 90 bits of entropy, so the digest needs no salt or
 * stretching.
 *
 * A token is valid for ttl_ns after its last use. Its record is kept for another ttl_ns, because a
 * renewal from another member may still arrive. */
#ifndef MOAT_DB_AUTHZ_SIMPLE_TOKEN_H
#define MOAT_DB_AUTHZ_SIMPLE_TOKEN_H

#include "core/base/buf.h"
#include "core/env/env.h"

#define SIMPLE_TOKEN_LETTERS    16
#define SIMPLE_TOKEN_DIGEST_LEN 32
/* Maximum number of auth tokens. When the token table is full, the least recently used token is
 * evicted. */
#define SIMPLE_TOKENS_MAX 100000u
/* Maximum number of times per TTL that the use of one token is reported to the observer. */
#define SIMPLE_TOKEN_REPORTS 10u

struct simple_tokens;

struct simple_token {
    uint64_t index;
    uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN];
    struct slice user; /* borrowed for the call */
};

/* Callbacks for changes to the token table. They must not call the table's functions. */
struct simple_token_observer {
    /* Called when a token is added or renewed. `used` is true if a client used it on this
     * member. */
    void (*renewed)(void *arg, const struct simple_token *token, bool used);
    void (*forgotten)(void *arg, uint64_t index);
    void *arg;
};

/* Create a token table. observer may be NULL; it is not called when the table is freed. */
struct simple_tokens *simple_tokens_new(struct env *env, uint64_t ttl_ns,
                                        const struct simple_token_observer *observer);
void simple_tokens_free(struct simple_tokens *t);

/* Convert random bytes to the random letters with which a token begins. */
void simple_token_letters(const uint8_t random[SIMPLE_TOKEN_LETTERS],
                          char out[SIMPLE_TOKEN_LETTERS + 1]);
/* Append the token "LETTERS.INDEX". */
void simple_token_text(struct slice letters, uint64_t index, struct buf *out);
/* Return the log index in a token, or 0 if the text is not a well-formed token. */
uint64_t simple_token_index(struct slice text);

/* Append "sha256:HEX", the digest of a token's random letters. The Raft entry for a login can carry
 * this digest, so that the token itself is not in the log. */
void simple_token_conceal(struct slice letters, struct buf *out);
/* Compute a token's digest from the text in a login's Raft entry, which is either the token's
 * random letters or "sha256:HEX". Returns true if the text is the letters. */
bool simple_token_digest(struct slice carried, uint8_t out[SIMPLE_TOKEN_DIGEST_LEN]);

/* Add a new token, whose TTL starts now. It replaces any token with the same index. */
void simple_tokens_add(struct simple_tokens *t, const struct simple_token *token);
/* Add a token from the database without notifying the observer. Load all stored tokens before any
 * other call, starting with the one that has been idle longest. */
void simple_tokens_load(struct simple_tokens *t, const struct simple_token *token,
                        uint64_t idle_ns);
/* Look up the token's user and renew the token. The name is valid until the table changes. */
bool simple_tokens_find(struct simple_tokens *t, struct slice text, struct slice *user);
/* Like simple_tokens_find, but identify the token by its index and the SHA-256 of its letters. */
bool simple_tokens_find_digest(struct simple_tokens *t, uint64_t index,
                               const uint8_t digest[SIMPLE_TOKEN_DIGEST_LEN], struct slice *user);
/* Renew a token that was used on another member. A token that was removed is not restored. */
void simple_tokens_renew(struct simple_tokens *t, uint64_t index);
void simple_tokens_forget_user(struct simple_tokens *t, struct slice user);
void simple_tokens_forget_all(struct simple_tokens *t);
/* Return the number of currently valid tokens. This iterates over the tokens. */
size_t simple_tokens_count(const struct simple_tokens *t);

#endif
