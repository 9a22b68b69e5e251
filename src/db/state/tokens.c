#include "db/state/tokens.h"

#include "core/base/rd.h"
#include "db/state/auth_inner.h"

#include <stdlib.h>

#define ROW_PREFIX     "token/"
#define ROW_PREFIX_LEN (sizeof(ROW_PREFIX) - 1)
#define ROW_KEY_LEN    (ROW_PREFIX_LEN + sizeof(uint64_t))
#define META_TOKENS_AT "tokensAuthRevision"

static uint64_t wall_ns(const struct state *s)
{
    return s->env->clock->wall_ns(s->env->clock);
}

/* ---- Saving ---- */

static struct slice row_key(uint64_t index, uint8_t key[ROW_KEY_LEN])
{
    memcpy(key, ROW_PREFIX, ROW_PREFIX_LEN);
    store_u64_big(key + ROW_PREFIX_LEN, index);
    return slice_of(key, ROW_KEY_LEN);
}

void tokens_save_revision(struct auth *a)
{
    uint8_t value[sizeof(uint64_t)];
    store_u64(value, a->revision);
    pending_put(a->pending, TABLE_META, SLICE_LIT(META_TOKENS_AT), slice_of(value, sizeof(value)));
    a->tokens_saved = true;
}

static void on_renewed(void *arg, const struct simple_token *token, bool used)
{
    struct state *s = arg;
    struct auth *a = s->auth;
    uint8_t key[ROW_KEY_LEN];
    AUTO(buf_fini) struct buf row = {0};
    buf_append(&row, token->digest, sizeof(token->digest));
    buf_append_u64(&row, wall_ns(s));
    buf_append_slice(&row, token->user);
    pending_put(&s->pending, TABLE_META, row_key(token->index, key), buf_slice(&row));
    if (!a->tokens_saved)
        tokens_save_revision(a);
    if (!used)
        return;
    /* Schedule a database commit for the token's row. Normally applying a Raft entry does that, but
     * a token is used without one. */
    flush_note(s);
    if (a->tokens_used.n < SIMPLE_TOKENS_MAX * sizeof(uint64_t))
        buf_append_u64(&a->tokens_used, token->index);
}

/* Delete the token's row with the next database commit, but do not schedule a commit just for this.
 * The row of an expired token is harmless. */
static void on_forgotten(void *arg, uint64_t index)
{
    struct state *s = arg;
    uint8_t key[ROW_KEY_LEN];
    pending_delete(&s->pending, TABLE_META, row_key(index, key));
}

struct simple_tokens *tokens_new(struct state *s)
{
    const struct simple_token_observer observer = {on_renewed, on_forgotten, s};
    return s->opt.token_ttl_ns > 0 ? simple_tokens_new(s->env, s->opt.token_ttl_ns, &observer)
                                   : NULL;
}

/* ---- Loading ---- */

struct row {
    struct simple_token token; /* token.user points into the database */
    uint64_t used_ns;          /* wall clock time of the last use */
};

struct loading {
    struct buf rows;
    enum rc rc;
};

static bool read_row(void *arg, struct slice key, struct slice value)
{
    struct loading *l = arg;
    struct rd r = {.in = value};
    if (!slice_has_prefix(key, SLICE_LIT(ROW_PREFIX)))
        return false;
    struct slice digest = rd_bytes(&r, SIMPLE_TOKEN_DIGEST_LEN);
    struct row row = {.used_ns = rd_u64(&r)};
    if (r.failed || key.n != ROW_KEY_LEN) {
        l->rc = RC_CORRUPT;
        return false;
    }
    row.token.index = load_u64_big(key.p + ROW_PREFIX_LEN);
    row.token.user = r.in;
    memcpy(row.token.digest, digest.p, digest.n);
    buf_append(&l->rows, &row, sizeof(row));
    return true;
}

static int by_last_use(const void *a, const void *b)
{
    const struct row *x = a;
    const struct row *y = b;
    if (x->used_ns != y->used_ns)
        return x->used_ns < y->used_ns ? -1 : 1;
    return (x->token.index > y->token.index) - (x->token.index < y->token.index);
}

static bool rows_are_current(const struct state *s)
{
    struct slice value;
    return storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_TOKENS_AT), &value) == RC_OK &&
           value.n == sizeof(uint64_t) && load_u64(value.p) == s->auth->revision;
}

enum rc tokens_restore(struct state *s, struct err *err)
{
    struct loading l = {.rc = RC_OK};
    bool keeps = s->auth->tokens && rows_are_current(s);
    enum rc rc = storage_scan(s->opt.storage, TABLE_META, SLICE_LIT(ROW_PREFIX), read_row, &l);
    rc = rc == RC_OK ? l.rc : rc;
    struct row *rows = (struct row *)(void *)l.rows.p;
    size_t n = rc == RC_OK ? l.rows.n / sizeof(*rows) : 0;
    uint64_t now = n > 0 ? wall_ns(s) : 0;
    if (n > 0)
        qsort(rows, n, sizeof(*rows), by_last_use);
    for (size_t i = 0; i < n; i++) {
        uint64_t idle_ns = now > rows[i].used_ns ? now - rows[i].used_ns : 0;
        if (keeps)
            simple_tokens_load(s->auth->tokens, &rows[i].token, idle_ns);
        else
            on_forgotten(s, rows[i].token.index);
    }
    s->auth->tokens_saved = keeps;
    buf_fini(&l.rows);
    if (rc != RC_OK)
        return err_set(err, rc,
                       "the stored login tokens cannot be read (%s); restore a snapshot into an "
                       "empty data directory",
                       rc_text(rc));
    return RC_OK;
}

/* ---- Renewal entries, whose body is a list of token indexes (u64) ---- */

bool tokens_take_used(struct state *s, struct buf *out)
{
    struct buf *used = &s->auth->tokens_used;
    const size_t max = TOKENS_RENEWED_MAX * sizeof(uint64_t);
    size_t n = used->n < max ? used->n : max;
    if (n == 0)
        return false;
    buf_append(out, used->p, n);
    used->n -= n;
    memmove(used->p, used->p + n, used->n);
    return true;
}

bool tokens_renewal_is_valid(struct slice body)
{
    return body.n % sizeof(uint64_t) == 0;
}

void tokens_apply_renewal(struct state *s, struct slice body)
{
    for (size_t at = 0; s->auth->tokens && at + sizeof(uint64_t) <= body.n; at += sizeof(uint64_t))
        simple_tokens_renew(s->auth->tokens, load_u64(body.p + at));
}
