#include "sim/lib/rebuild.h"

#include "core/base/mem.h"

#define REVISIONS_COMPARED 16 /* spread over the history, because each costs a full range */

static bool read_all(struct state *s, int64_t revision, struct buf *out)
{
    const struct pb_range_request all = {
        .key = SLICE_LIT("\0"), .range_end = SLICE_LIT("\0"), .revision = revision};
    struct kv_range range;
    if (kv_range_open(state_kv(s), &all, &range) != ETCD_OK)
        return false;
    enum rc rc = kv_range_read(&range, out, range.body_len + 1);
    kv_range_close(&range);
    return rc == RC_END;
}

static bool same_at(struct state *a, struct state *b, int64_t revision)
{
    AUTO(buf_fini) struct buf x = {0};
    AUTO(buf_fini) struct buf y = {0};
    return read_all(a, revision, &x) && read_all(b, revision, &y) &&
           slice_eq(buf_slice(&x), buf_slice(&y));
}

bool rebuild_matches(struct state *loaded, const struct env *env, struct storage *storage)
{
    struct rng rng;
    struct timers timers = {0};
    struct env own = *env; /* so that the comparison does not change the simulation */
    rng_seed(&rng, 1);
    own.rng = &rng;
    own.timers = &timers;
    struct state_restored restored = {0};
    struct state *rebuilt = state_new(&(struct state_options){.env = &own, .storage = storage});
    bool same = state_restore(rebuilt, &restored, NULL) == RC_OK &&
                state_hash(rebuilt) == state_hash(loaded);
    int64_t last = kv_revision(state_kv(loaded));
    int64_t first = kv_compacted(state_kv(loaded)) > 0 ? kv_compacted(state_kv(loaded)) : 1;
    for (int64_t r = first; same && r <= last; r += (last - first) / REVISIONS_COMPARED + 1)
        same = same_at(loaded, rebuilt, r);
    buf_fini(&restored.conf);
    state_free(rebuilt);
    timers_fini(&timers);
    return same;
}
