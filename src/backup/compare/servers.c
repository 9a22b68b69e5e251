#include "backup/compare/servers.h"

#define PAGE_KEYS 100 /* compared at once */

struct side {
    struct calls *calls;
    int64_t revision;
    struct arena arena; /* of the page */
    struct pb_range_response page;
    size_t at; /* in the page */
};

/* Read the page that follows the current one. */
static enum rc next_page(struct side *s)
{
    AUTO(buf_fini) struct buf from = {0};
    if (s->page.kvs_n > 0)
        buf_append_slice(&from, s->page.kvs[s->page.kvs_n - 1].key);
    buf_append_u8(&from, 0);
    const struct pb_range_request ask = {.key = buf_slice(&from),
                                         .range_end = SLICE_LIT("\0"),
                                         .limit = PAGE_KEYS,
                                         .revision = s->revision};
    arena_fini(&s->arena);
    s->page = (struct pb_range_response){0};
    s->at = 0;
    return calls_run_in(s->calls, METHOD_RANGE, &ask, &s->arena, &s->page);
}

/* Set *out to the next key, or to NULL at the end. */
static enum rc next_key(struct side *s, const struct pb_key_value **out)
{
    enum rc rc = s->at == s->page.kvs_n && s->page.more ? next_page(s) : RC_OK;
    *out = rc == RC_OK && s->at < s->page.kvs_n ? &s->page.kvs[s->at++] : NULL;
    return rc;
}

static const char *difference(const struct pb_key_value *a, const struct pb_key_value *b)
{
    if (!slice_eq(a->value, b->value))
        return "has a different value";
    if (a->mod_revision != b->mod_revision)
        return "has a different mod revision";
    if (a->create_revision != b->create_revision)
        return "has a different create revision";
    if (a->version != b->version)
        return "has a different version";
    return a->lease != b->lease ? "has a different lease" : NULL;
}

static enum rc walk(struct side sides[2], struct servers_difference *out)
{
    for (;;) {
        const struct pb_key_value *kv[2];
        for (size_t i = 0; i < 2; i++) {
            out->server = sides[i].calls;
            enum rc rc = next_key(&sides[i], &kv[i]);
            if (rc != RC_OK)
                return rc;
        }
        if (!kv[0] && !kv[1])
            return RC_OK;
        int order = !kv[0] ? 1 : !kv[1] ? -1 : slice_cmp(kv[0]->key, kv[1]->key);
        out->what = order == 0 ? difference(kv[0], kv[1]) : NULL;
        if (order != 0 || out->what) {
            const size_t first = order > 0 ? 1 : 0;
            out->found = true;
            out->server = sides[first].calls;
            buf_append_slice(&out->key, kv[first]->key);
            return RC_OK;
        }
    }
}

enum rc servers_compare(struct calls *a, struct calls *b, int64_t revision,
                        struct servers_difference *out)
{
    struct side sides[] = {{.calls = a, .revision = revision, .page.more = true},
                           {.calls = b, .revision = revision, .page.more = true}};
    *out = (struct servers_difference){0};
    enum rc rc = walk(sides, out);
    arena_fini(&sides[0].arena);
    arena_fini(&sides[1].arena);
    return rc;
}
