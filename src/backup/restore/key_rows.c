#include "backup/restore/key_rows.h"

#include "core/base/must.h"
#include "core/base/wr.h"
#include "core/os/random.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

/* In the scratch file, a row begins with the lengths of its key (u8) and its value (u32). */
#define ROW_HEAD_LEN 5

struct row {
    struct slice key;
    struct slice value;
};

void backup_key_rows_fini(struct backup_key_rows *k)
{
    live_rows_fini(&k->live);
    live_rows_fini(&k->kept);
    backup_scratch_close(&k->log);
}

enum rc backup_key_rows_add(struct backup_key_rows *k, struct backup_revision *revision,
                            struct err *err)
{
    struct revision at = {.main = revision->at.revision};
    struct backup_event e;
    enum rc rc = RC_OK;
    for (; rc == RC_OK && backup_revision_next_event(revision, &e); at.sub++) {
        struct pb_key_value pair = {.key = e.key};
        uint8_t key[REVISION_TOMBSTONE_LEN];
        if (!e.deleted)
            pair = (struct pb_key_value){.key = e.key,
                                         .create_revision = e.create_revision,
                                         .mod_revision = at.main,
                                         .version = e.version,
                                         .value = e.value,
                                         .lease = e.lease};
        size_t key_n = e.deleted ? REVISION_TOMBSTONE_LEN : REVISION_KEY_LEN;
        size_t value_n = codec_key_value_len(&pair);
        uint8_t *p = buf_extend(&k->log.pending, ROW_HEAD_LEN + key_n + value_n);
        revision_key_store(key, at, e.deleted);
        p[0] = (uint8_t)key_n;
        store_u32(p + 1, (uint32_t)value_n);
        memcpy(p + ROW_HEAD_LEN, key, key_n);
        codec_key_value_store(p + ROW_HEAD_LEN + key_n, &pair);
        rc = backup_scratch_drain(&k->log, err);
    }
    return rc;
}

/* Every row has been validated, by backup_source or by being written here. */
static int64_t revision_of(struct slice row_key)
{
    return (int64_t)load_u64_big(row_key.p);
}

static struct pb_key_value pair_of(struct slice row_value)
{
    struct pb_key_value pair;
    enum rc rc = codec_key_value_parse(row_value, &pair);
    must(rc == RC_OK);
    return pair;
}

static bool take_row(struct slice *log, struct row *out)
{
    if (log->n == 0)
        return false;
    out->key = slice_of(log->p + ROW_HEAD_LEN, log->p[0]);
    out->value = slice_of(out->key.p + out->key.n, load_u32(log->p + 1));
    *log = slice_skip(*log, ROW_HEAD_LEN + out->key.n + out->value.n);
    return true;
}

/* ---- The overlap of base and log ---- */

struct overlap {
    struct slice log; /* the rows that have not been compared */
    int64_t first;
    int64_t last;
    int64_t differs;
};

/* Return the log's next row of the overlap. */
static bool take_overlapping(struct overlap *o, struct row *out)
{
    while (take_row(&o->log, out))
        if (revision_of(out->key) >= o->first)
            return revision_of(out->key) <= o->last;
    return false;
}

static bool compare_row(void *arg, struct slice key, struct slice value)
{
    struct overlap *o = arg;
    struct row logged;
    int64_t at = revision_of(key);
    if (at < o->first || at > o->last)
        return at < o->first;
    if (!take_overlapping(o, &logged) || !slice_eq(key, logged.key) ||
        !slice_eq(value, logged.value))
        o->differs = at;
    return o->differs == 0;
}

/* A snapshot can be newer than the revision in its name, where the log begins. It lacks some of the
 * rows up to its compaction revision. */
static int64_t first_difference(const struct backup_key_rows *k)
{
    struct overlap o = {.log = k->log.map,
                        .last = k->base->revision < k->revision ? k->base->revision : k->revision};
    struct row row;
    if (!take_row(&(struct slice){o.log.p, o.log.n}, &row))
        return 0;
    o.first = revision_of(row.key);
    if (o.first <= k->base->compacted)
        o.first = k->base->compacted + 1;
    if (o.first > o.last)
        return 0;
    backup_source_rows(k->base, k->base->keys.name, compare_row, &o);
    return o.differs == 0 && take_overlapping(&o, &row) ? revision_of(row.key) : o.differs;
}

/* ---- All rows ---- */

struct walk {
    int64_t last;
    backup_row_fn *fn;
    void *arg;
    bool stopped;
};

static bool visit_base_row(void *arg, struct slice key, struct slice value)
{
    struct walk *w = arg;
    if (revision_of(key) > w->last)
        return false;
    w->stopped = !w->fn(w->arg, key, value);
    return !w->stopped;
}

static void each_uncompacted(const struct backup_key_rows *k, backup_row_fn *fn, void *arg)
{
    struct walk w = {.last = k->revision, .fn = fn, .arg = arg};
    struct slice log = k->log.map;
    struct row row;
    backup_source_rows(k->base, k->base->keys.name, visit_base_row, &w);
    while (!w.stopped && take_row(&log, &row))
        if (revision_of(row.key) > k->base->revision)
            w.stopped = !fn(arg, row.key, row.value);
}

/* ---- The keys that exist at the end ---- */

static bool track_row(void *arg, struct slice key, struct slice value)
{
    struct backup_key_rows *k = arg;
    k->last_row = revision_of(key);
    k->history_bytes += REVISION_KEY_LEN + value.n;
    if (k->compact < k->revision && k->last_row <= k->compact)
        live_rows_add(&k->kept, key, value);
    return live_rows_add(&k->live, key, value);
}

enum rc backup_key_rows_finish(struct backup_key_rows *k, int64_t *differs, struct err *err)
{
    struct rng rng;
    enum rc rc = backup_scratch_map(&k->log, err);
    if (rc != RC_OK)
        return rc;
    os_random(&rng, sizeof(rng));
    map_init(&k->live, &rng);
    map_init(&k->kept, &rng);
    each_uncompacted(k, track_row, k);
    for (struct map_node *node = map_after(&k->live, NULL); node; node = map_after(&k->live, node))
        k->history_bytes -= REVISION_KEY_LEN + CONTAINER_OF(node, struct live_row, node)->value.n;
    *differs = first_difference(k);
    return RC_OK;
}

struct filter {
    const struct backup_key_rows *k;
    backup_row_fn *fn;
    void *arg;
};

/* Like etcd, a compaction keeps the tombstones of its own revision. */
static bool visit_if_live(void *arg, struct slice key, struct slice value)
{
    const struct filter *f = arg;
    const struct map *live = f->k->compact < f->k->revision ? &f->k->kept : &f->k->live;
    bool kept = revision_of(key) >= f->k->compact || live_rows_has(live, pair_of(value).key, value);
    return !kept || f->fn(f->arg, key, value);
}

void backup_key_rows_each(const struct backup_key_rows *k, backup_row_fn *fn, void *arg)
{
    if (k->compact > 0)
        each_uncompacted(k, visit_if_live, &(struct filter){k, fn, arg});
    else
        each_uncompacted(k, fn, arg);
}

void backup_key_rows_leases(const struct backup_key_rows *k, void (*fn)(void *arg, int64_t id),
                            void *arg)
{
    for (struct map_node *node = map_after(&k->live, NULL); node;
         node = map_after(&k->live, node)) {
        const struct live_row *one = CONTAINER_OF(node, struct live_row, node);
        if (one->lease != 0)
            fn(arg, one->lease);
    }
}
