#include "backup/compare/pairs.h"

#define PAGE_BYTES    (4u << 20)
#define PAGE_KEYS_MAX 10000u
#define PAGE_KEYS_NEW 200u /* for a part of the key space in which the backup has no keys */

struct walk {
    const struct live_keys *backup;
    const struct pairs_options *opt;
    size_t at; /* the backup's next key */
    bool stopped;
};

/* Range limits a page only by its number of keys. The backup's values estimate their size. */
static int64_t page_limit(const struct walk *w)
{
    size_t n = 0;
    size_t bytes = 0;
    for (; w->at + n < w->backup->n && n < PAGE_KEYS_MAX && bytes < PAGE_BYTES; n++)
        bytes += w->backup->v[w->at + n].encoded.n;
    return (int64_t)(bytes < PAGE_BYTES && n < PAGE_KEYS_NEW ? PAGE_KEYS_NEW : n);
}

static void pair_next(struct walk *w, const struct pb_key_value *cluster)
{
    struct pb_key_value kv = live_key_decode(&w->backup->v[w->at++]);
    w->stopped = !w->opt->pair(w->opt->arg, &kv, cluster);
}

/* Report the backup's keys up to the cluster's key. NULL stands for the end of the range. */
static void advance_to(struct walk *w, const struct pb_key_value *cluster)
{
    const struct live_keys *keys = w->backup;
    while (!w->stopped && w->at < keys->n &&
           (!cluster || slice_cmp(keys->v[w->at].key, cluster->key) < 0))
        pair_next(w, NULL);
    if (w->stopped || !cluster)
        return;
    if (w->at < keys->n && slice_eq(keys->v[w->at].key, cluster->key))
        pair_next(w, cluster);
    else
        w->stopped = !w->opt->pair(w->opt->arg, NULL, cluster);
}

enum rc pairs_walk(struct calls *c, const struct live_keys *backup, const struct pairs_options *opt,
                   struct err *err)
{
    struct walk w = {.backup = backup, .opt = opt};
    AUTO(arena_fini) struct arena bounds = {0};
    AUTO(buf_fini) struct buf from = {0};
    struct pb_range_request ask = {.range_end = calls_prefix_end(&bounds, backup->prefix),
                                   .revision = opt->revision};
    buf_append_slice(&from, backup->prefix.n > 0 ? backup->prefix : SLICE_LIT("\0"));
    for (bool more = true; more && !w.stopped;) {
        AUTO(arena_fini) struct arena arena = {0};
        struct pb_range_response page;
        ask.key = buf_slice(&from);
        ask.limit = page_limit(&w);
        if (calls_run_in(c, METHOD_RANGE, &ask, &arena, &page) != RC_OK)
            return calls_cannot(c, "read the cluster's keys", err);
        for (size_t i = 0; i < page.kvs_n; i++)
            advance_to(&w, &page.kvs[i]);
        more = page.more && page.kvs_n > 0;
        if (more) {
            buf_clear(&from);
            buf_append_slice(&from, page.kvs[page.kvs_n - 1].key);
            buf_append_u8(&from, '\0');
        }
        if (opt->progress)
            opt->progress(opt->arg, w.at, backup->n);
    }
    advance_to(&w, NULL);
    return RC_OK;
}
