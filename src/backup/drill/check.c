#include "backup/drill/check.h"

#include "backup/compare/pairs.h"
#include "db/snapshot/rows.h"
#include "db/snapshot/status.h"

#define HASH_TIMEOUT_MS_MIN 600000u /* HashKV reads the whole database */

enum rc drill_reference_get(struct calls *c, int64_t revision, struct drill_reference *out,
                            struct err *err)
{
    const struct pb_range_request read = {
        .key = SLICE_LIT("\0"), .revision = revision, .count_only = true};
    const struct pb_hash_kv_request ask = {.revision = revision};
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_response_header header;
    struct pb_range_response range;
    struct pb_hash_kv_response hash;
    if (calls_get_header(c, (struct slice){0}, &header) != RC_OK)
        return calls_cannot(c, "read from the cluster", err);
    *out = (struct drill_reference){
        .revision = revision, .cluster_id = header.cluster_id, .cluster_revision = header.revision};
    if (header.revision < revision)
        return RC_OK;
    /* A member remembers the hashes of its last compactions, which says nothing about reads. */
    if (calls_run_in(c, METHOD_RANGE, &read, &arena, &range) != RC_OK) {
        out->compacted = client_status_is(&c->status, ETCD_COMPACTED);
        return out->compacted ? RC_OK : calls_cannot(c, "read from the cluster", err);
    }
    uint64_t timeout_ms = c->timeout_ms > HASH_TIMEOUT_MS_MIN ? c->timeout_ms : HASH_TIMEOUT_MS_MIN;
    const struct client_request hashing = {METHOD_HASH_KV, &ask, blocking_deadline(timeout_ms)};
    out->has_hash = calls_run_until(c, &hashing, &arena, &hash) == RC_OK;
    if (out->has_hash) {
        out->hash = hash.hash;
        out->hash_compacted = hash.compact_revision;
    } else {
        (void)calls_cannot(c, "get the cluster's hash", &out->no_hash);
    }
    return RC_OK;
}

/* ---- Key by key ---- */

struct comparing {
    struct drill_check *check;
    int64_t revision;
};

static const char *difference(const struct pb_key_value *backup, const struct pb_key_value *cluster)
{
    if (!backup || !cluster)
        return backup ? "is only in the backup" : "is only in the cluster";
    if (!slice_eq(backup->value, cluster->value))
        return "has a different value";
    if (backup->lease != cluster->lease)
        return "has a different lease";
    bool same = backup->mod_revision == cluster->mod_revision &&
                backup->create_revision == cluster->create_revision &&
                backup->version == cluster->version;
    return same ? NULL : "has a different revision or version";
}

static bool compare_pair(void *arg, const struct pb_key_value *backup,
                         const struct pb_key_value *cluster)
{
    const struct comparing *c = arg;
    struct drill_check *k = c->check;
    if (k->method == DRILL_BY_UNCHANGED_KEYS && (!cluster || cluster->mod_revision > c->revision))
        return true;
    const char *what = difference(backup, cluster);
    k->compared++;
    if (what && k->differing++ == 0) {
        k->first_difference = what;
        buf_clear(&k->first_key);
        buf_append_slice(&k->first_key, cluster ? cluster->key : backup->key);
    }
    return true;
}

static void note_progress(void *arg, uint64_t done, uint64_t total)
{
    const struct drill_check *k = ((const struct comparing *)arg)->check;
    if (k->progress)
        k->progress(k->arg, done, total);
}

static enum rc compare_keys(struct drill_check *k, struct calls *c, const struct live_keys *keys,
                            int64_t revision, struct err *err)
{
    struct comparing comparing = {k, revision};
    struct pairs_options walk = {
        .revision = revision, .pair = compare_pair, .progress = note_progress, .arg = &comparing};
    struct err why = {0};
    k->method = DRILL_BY_KEYS;
    enum rc rc = pairs_walk(c, keys, &walk, &why);
    if (rc == RC_OK || k->differing > 0)
        return RC_OK;
    if (!client_status_is(&c->status, ETCD_COMPACTED))
        return err_set(err, rc, "%s", why.text);
    k->method = DRILL_BY_UNCHANGED_KEYS;
    k->compared = 0;
    walk.revision = 0;
    return pairs_walk(c, keys, &walk, err);
}

static enum rc read_keys(const struct bbolt *file, struct live_keys *keys, struct err *err)
{
    struct bbolt_bucket bucket;
    enum rc rc = bbolt_find(file, SLICE_LIT(SNAPSHOT_KEYS), &bucket);
    if (rc == RC_OK)
        rc = bbolt_rows(file, &bucket, live_keys_add_row, keys);
    if (rc != RC_OK)
        return err_set(err, RC_CORRUPT, "cannot read the restored snapshot: %s", rc_text(rc));
    return live_keys_finish(keys, err);
}

enum rc drill_check_run(struct drill_check *k, struct calls *c, const struct bbolt *file,
                        const struct drill_reference *ref, struct err *err)
{
    AUTO(live_keys_fini) struct live_keys keys = {0};
    struct kv_hash_value ours = {0};
    /* The hash cannot be computed if the base lacks revisions that the cluster's hash covers. */
    bool hashed =
        ref->has_hash && snapshot_hash_kv_compacted(file, ref->revision, ref->hash_compacted, &ours,
                                                    NULL) == ETCD_OK;
    if (hashed && ours.hash == ref->hash) {
        k->method = DRILL_BY_HASH;
        return RC_OK;
    }
    enum rc rc = read_keys(file, &keys, err);
    if (rc == RC_OK)
        rc = compare_keys(k, c, &keys, ref->revision, err);
    /* Without any live key, etcd also hashes the rows that a compaction has yet to remove. */
    k->differs = k->differing > 0 || (hashed && keys.n > 0);
    return rc == RC_CORRUPT || !k->differs ? rc : RC_OK;
}

void drill_check_fini(struct drill_check *k)
{
    buf_fini(&k->first_key);
}
