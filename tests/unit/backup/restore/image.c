/* Restores from backups that are made here object by object, including those that no correct
 * writer makes. Revision R puts the key "k<R mod 3>", but every fifth deletes it. Revision 7 puts a
 * key with the lease LEASE. */
#include "backup/restore/image.h"

#include "../store/scratch.h"
#include "backup/restore/history.h"
#include "backup/seal/stream.h"
#include "core/base/wr.h"
#include "core/crypto/digest.h"
#include "db/bbolt/writer.h"
#include "db/mvcc/write_buffer.h"
#include "wire/kv_codec.h"

#include <stdio.h>

#define TIMELINE "20260101T000000Z-0001"
#define LEASE    (-77) /* IDs may be negative */
#define EPOCH_MS INT64_C(1767225600000)

struct lab {
    struct backup_store *store;
    struct backup_keys keys;
    int64_t fork;  /* from this revision on, new objects have other values; 0 for never */
    int64_t ttl_s; /* recorded in new logs, unless it is 0 */
    uint32_t run;
    char name[BACKUP_NAME_MAX]; /* of the object that was stored last */
    struct backup_reader reader;
    struct backup_image *image;
    struct backup_image_options options;
    struct backup_image_loss loss;
    struct err err;
};

static void lab_fini(struct lab *l)
{
    backup_image_free(l->image);
    backup_reader_close(&l->reader);
    l->image = NULL;
}

static struct lab lab_of(void **state)
{
    struct lab l = {.store = *state};
    backup_keys_generate(&l.keys);
    return l;
}

static struct backup_event event_at(const struct lab *l, int64_t revision)
{
    static const char *const keys[] = {"k0", "k1", "k2"};
    return (struct backup_event){.deleted = revision % 5 == 0,
                                 .key = slice_str(keys[revision % 3]),
                                 .value =
                                     slice_str(l->fork && revision >= l->fork ? "forked" : "value"),
                                 .create_revision = revision,
                                 .version = 1,
                                 .lease = revision == 7 ? LEASE : 0};
}

static void add_revisions(const struct lab *l, struct backup_log_builder *b, int64_t last)
{
    while (b->at.revision < last) {
        struct backup_event e = event_at(l, b->at.revision + 1);
        backup_log_begin_revision(b, EPOCH_MS + 1000 * (b->at.revision + 1));
        backup_log_add_event(b, &e);
        backup_log_end_revision(b);
    }
}

static struct backup_position position_at(const struct lab *l, int64_t revision)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder b;
    backup_log_builder_init(&b, l->keys.digest_key, &(struct backup_position){.revision = 1});
    add_revisions(l, &b, revision);
    return b.at;
}

static struct backup_header header_of(struct lab *l, enum backup_kind kind, int64_t revision)
{
    return (struct backup_header){.name = {kind, TIMELINE, .last = revision,
                                           .time_ms = EPOCH_MS + 1000 * revision, .run = ++l->run},
                                  .at = position_at(l, revision)};
}

static void store(struct lab *l, const struct backup_name *name, struct buf *bytes)
{
    backup_name_text(name, l->name);
    assert_int_equal(backup_store_put(l->store, l->name, buf_slice(bytes), NULL), RC_OK);
    buf_fini(bytes);
}

static void store_sealed(struct lab *l, const struct backup_header *h, struct slice plain)
{
    AUTO(buf_fini) struct buf body = {0};
    struct buf object = {0};
    seal_bytes(&l->keys, plain, &body);
    backup_object_sign(h, buf_slice(&body), &l->keys, &object);
    store(l, &h->name, &object);
}

static void store_log(struct lab *l, int64_t first, int64_t last)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder b;
    struct backup_position before = position_at(l, first - 1);
    struct backup_header h = header_of(l, BACKUP_LOG, last);
    backup_log_builder_init(&b, l->keys.digest_key, &before);
    add_revisions(l, &b, last);
    if (l->ttl_s)
        backup_log_add_lease(&b, LEASE, l->ttl_s);
    backup_log_end_object(&b, &h);
    store_sealed(l, &h, buf_slice(&b.records));
}

static void put_key_row(const struct lab *l, struct bbolt_writer *w, int64_t revision)
{
    AUTO(buf_fini) struct buf value = {0};
    struct backup_event e = event_at(l, revision);
    struct pb_key_value put = {e.key, revision, revision, 1, e.value, e.lease};
    uint8_t key[REVISION_TOMBSTONE_LEN];
    revision_key_store(key, (struct revision){revision}, e.deleted);
    codec_key_value(e.deleted ? &(struct pb_key_value){.key = e.key} : &put, &value);
    bbolt_put(w, slice_of(key, REVISION_KEY_LEN + e.deleted), buf_slice(&value));
}

/* The snapshot has the revisions up to `last`, one alarm, and `users` users. */
static void make_snapshot(const struct lab *l, int64_t last, unsigned users, struct buf *out)
{
    static const char *const buckets[] = {"alarm", "authUsers", "key", "lease", "meta"};
    struct bbolt_shape shape;
    for (int pass = 0; pass < 2; pass++) {
        struct bbolt_writer *w = pass ? bbolt_writer_new(out, &shape) : bbolt_counter_new();
        for (size_t i = 0; i < ARRAY_LEN(buckets); i++) {
            bbolt_bucket_begin(w, slice_str(buckets[i]));
            for (unsigned n = 1; n <= (i == 0 ? 1 : i == 1 ? users : 0); n++)
                bbolt_put(w, slice_of("uuuu", n), SLICE_LIT(""));
            for (int64_t revision = 2; i == 2 && revision <= last; revision++)
                put_key_row(l, w, revision);
            bbolt_bucket_end(w);
        }
        assert_int_equal(bbolt_writer_finish(w, &shape), RC_OK);
        bbolt_writer_free(w);
    }
    uint8_t sum[DIGEST_SHA256_LEN];
    digest_sha256(buf_slice(out), sum);
    buf_append(out, sum, sizeof(sum));
}

static void store_snapshot_as_base(struct lab *l, int64_t named, struct slice snapshot)
{
    AUTO(backup_manifest_fini)
    struct backup_manifest m = {.header = header_of(l, BACKUP_MANIFEST, named)};
    struct backup_name part = backup_name_of_part(&m.header.name, 0);
    struct buf bytes = {0};
    m.header.base.snapshot_size = (int64_t)snapshot.n;
    m.header.base.origin.cause = BACKUP_CAUSE_FIRST;
    seal_bytes(&l->keys, snapshot, &bytes);
    backup_manifest_add(&m, buf_slice(&bytes));
    store(l, &part, &bytes);
    backup_manifest_sign(&m, &l->keys, &bytes);
    store(l, &m.header.name, &bytes);
}

/* The base is named after one revision, but has the rows up to another. */
static void store_base(struct lab *l, int64_t named, int64_t last)
{
    AUTO(buf_fini) struct buf snapshot = {0};
    make_snapshot(l, last, 1, &snapshot);
    store_snapshot_as_base(l, named, buf_slice(&snapshot));
}

static void store_meta(struct lab *l, int64_t revision, unsigned users)
{
    AUTO(buf_fini) struct buf snapshot = {0};
    struct backup_header h = header_of(l, BACKUP_META, revision);
    make_snapshot(l, 0, users, &snapshot);
    store_sealed(l, &h, buf_slice(&snapshot));
}

static void damage_last_object(struct lab *l)
{
    AUTO(buf_fini) struct buf bytes = {0};
    assert_int_equal(backup_store_get(l->store, l->name, 1u << 20, &bytes, NULL), RC_OK);
    bytes.p[bytes.n - 1] ^= 1;
    assert_int_equal(backup_store_delete(l->store, l->name, NULL), RC_OK);
    assert_int_equal(backup_store_put(l->store, l->name, buf_slice(&bytes), NULL), RC_OK);
}

static void open_reader(struct lab *l)
{
    lab_fini(l);
    l->err = (struct err){0};
    l->reader = (struct backup_reader){.store = l->store, .keys = &l->keys, .scratch_dir = "."};
    assert_int_equal(backup_reader_open(&l->reader, NULL), RC_OK);
}

static enum rc load(struct lab *l, int64_t revision)
{
    open_reader(l);
    l->options.target = (struct backup_target){
        .timeline = backup_catalog_timeline(l->reader.catalog, TIMELINE), .revision = revision};
    return backup_image_load(&l->reader, &l->options, &l->image, &l->loss, &l->err);
}

static bool list_row(void *text, struct slice key, struct slice value)
{
    (void)value;
    buf_printf(text, "%d%s ", (int)load_u64_big(key.p), key.n > REVISION_KEY_LEN ? "t" : "");
    return true;
}

static bool list_lease(void *text, struct slice key, struct slice value)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_lease lease;
    assert_int_equal(wire_decode(&wire_lease, value, &arena, &lease), RC_OK);
    assert_int_equal(load_u64_big(key.p), lease.id);
    buf_printf(text, "%d:%d ", (int)lease.id, (int)lease.ttl);
    return true;
}

/* Assert the rows of a bucket in the snapshot that the image writes. */
static void expect_rows(struct lab *l, const char *name, const char *rows)
{
    AUTO(buf_fini) struct buf text = {0};
    struct bbolt file;
    struct bbolt_bucket bucket;
    assert_int_equal(backup_image_map(l->image, &file, NULL), RC_OK);
    assert_int_equal(file.file.n, backup_image_facts(l->image)->size);
    assert_int_equal(bbolt_find(&file, slice_str(name), &bucket), RC_OK);
    assert_int_equal(
        bbolt_rows(&file, &bucket, strcmp(name, "lease") == 0 ? list_lease : list_row, &text),
        RC_OK);
    buf_append_u8(&text, 0);
    assert_string_equal((const char *)text.p, rows);
}

static void expect_problem(const struct lab *l, const char *words)
{
    assert_int_equal(l->reader.catalog->problems_n, 1);
    if (!strstr(l->reader.catalog->problems[0], words))
        fail_msg("%s", l->reader.catalog->problems[0]);
}

static void revisions_before_within_and_after_the_base_are_restored(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    static const char *const rows[] = {"",          "2 ",          "2 3 ",         "2 3 4 ",
                                       "2 3 4 5t ", "2 3 4 5t 6 ", "2 3 4 5t 6 7 "};
    store_base(&l, 3, 5);
    store_log(&l, 3, 4);
    store_log(&l, 5, 9);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(load(&l, (int64_t)i + 1), RC_OK);
        expect_rows(&l, "key", rows[i]);
    }
    expect_rows(&l, "alarm", "");
    assert_int_equal(backup_image_facts(l.image)->alarms, 1);
}

static void a_compacted_image_has_the_live_keys_and_its_own_tombstones(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 6, 6);
    store_log(&l, 7, 11);
    l.options.compact = INT64_MAX;
    assert_int_equal(load(&l, 10), RC_OK);
    expect_rows(&l, "key", "8 9 10t ");
    assert_int_equal(load(&l, 11), RC_OK);
    expect_rows(&l, "key", "9 11 ");
    assert_int_equal(backup_image_facts(l.image)->compact_revision, 11);
}

static void a_base_that_contradicts_the_log_is_bypassed(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 1, 1);
    store_log(&l, 2, 9);
    l.fork = 6;
    store_base(&l, 4, 7);
    assert_int_equal(load(&l, 9), RC_OK);
    expect_problem(&l, "differs from the log at revision 6");
    assert_int_equal(backup_image_facts(l.image)->base.last, 1);
}

static void a_signed_base_with_a_bad_snapshot_is_bypassed(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    AUTO(buf_fini) struct buf snapshot = {0};
    store_base(&l, 1, 1);
    store_log(&l, 2, 9);
    store_base(&l, 4, 3);
    assert_int_equal(load(&l, 4), RC_OK);
    expect_problem(&l, "the snapshot ends at revision 3");
    assert_int_equal(backup_store_delete(l.store, l.name, NULL), RC_OK);
    make_snapshot(&l, 6, 1, &snapshot);
    snapshot.p[snapshot.n / 2] ^= 1;
    store_snapshot_as_base(&l, 6, buf_slice(&snapshot));
    assert_int_equal(load(&l, 9), RC_OK);
    expect_problem(&l, "does not match its SHA-256");
    expect_rows(&l, "key", "2 3 4 5t 6 7 8 9 ");
}

static void two_histories_are_never_mixed(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 1, 1);
    store_log(&l, 2, 6);
    l.fork = 4;
    for (int64_t first = 5; first <= 7; first += 2) { /* overlapping, and then adjacent */
        store_log(&l, first, 9);
        assert_int_equal(load(&l, 9), RC_NOT_FOUND);
        expect_problem(&l, "belongs to another history");
        assert_int_equal(l.reader.offer.revision, 6);
        assert_int_equal(backup_store_delete(l.store, l.name, NULL), RC_OK);
    }
}

static enum rc list_revision(void *text, struct backup_revision *revision, struct err *err)
{
    (void)err;
    buf_printf(text, "%d ", (int)revision->at.revision);
    return RC_OK;
}

static void a_second_writers_log_replaces_a_damaged_one(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    AUTO(buf_fini) struct buf text = {0};
    store_log(&l, 2, 4);
    store_log(&l, 5, 9);
    damage_last_object(&l);
    store_log(&l, 4, 6);
    store_log(&l, 7, 8);
    open_reader(&l);
    struct backup_history h = {.timeline = backup_catalog_timeline(l.reader.catalog, TIMELINE),
                               .at.revision = 2,
                               .last = 9,
                               .revision = list_revision,
                               .arg = &text};
    scratch_expect_error(backup_history_read(&l.reader, &h, &l.err), RC_NOT_FOUND, &l.err,
                         "has revision 9");
    buf_append_u8(&text, 0);
    assert_string_equal((const char *)text.p, "3 4 5 6 7 8 ");
}

static void a_lease_exists_as_long_as_a_key_names_it(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 1, 1);
    store_log(&l, 2, 7);
    assert_int_equal(load(&l, 7), RC_OK);
    expect_rows(&l, "lease", "-77:60 ");
    assert_int_equal(backup_image_facts(l.image)->leases_unknown, 1);
    l.ttl_s = 500;
    store_log(&l, 8, 10);
    for (int64_t revision = 6; revision <= 10; revision++) {
        assert_int_equal(load(&l, revision), RC_OK);
        expect_rows(&l, "lease", revision == 6 || revision == 10 ? "" : "-77:500 ");
        assert_int_equal(backup_image_facts(l.image)->leases_unknown, 0);
    }
}

static void older_users_replace_damaged_ones_only_on_request(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 1, 1);
    store_log(&l, 2, 9);
    store_meta(&l, 3, 2);
    store_meta(&l, 6, 3);
    damage_last_object(&l);
    store_meta(&l, 9, 4);
    scratch_expect_error(load(&l, 8), RC_NOT_FOUND, &l.err, "can be restored is 5");
    assert_true(l.loss.meta_only);
    assert_int_equal(load(&l, 5), RC_OK);
    assert_int_equal(backup_image_facts(l.image)->users, 2);
    assert_int_equal(load(&l, 9), RC_OK);
    assert_int_equal(backup_image_facts(l.image)->users, 4);
    l.options.older_meta = true;
    assert_int_equal(load(&l, 8), RC_OK);
    assert_int_equal(backup_image_facts(l.image)->users, 2);
}

static void another_identity_is_not_taken_for_damage(void **state)
{
    AUTO(lab_fini) struct lab l = lab_of(state);
    store_base(&l, 3, 3);
    l.keys.identities[0] = lab_of(state).keys.identities[0];
    scratch_expect_error(load(&l, 3), RC_FOREIGN, &l.err, "cannot decrypt");
    assert_int_equal(l.reader.catalog->problems_n, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRATCH_TEST(revisions_before_within_and_after_the_base_are_restored),
        SCRATCH_TEST(a_compacted_image_has_the_live_keys_and_its_own_tombstones),
        SCRATCH_TEST(a_base_that_contradicts_the_log_is_bypassed),
        SCRATCH_TEST(a_signed_base_with_a_bad_snapshot_is_bypassed),
        SCRATCH_TEST(two_histories_are_never_mixed),
        SCRATCH_TEST(a_second_writers_log_replaces_a_damaged_one),
        SCRATCH_TEST(a_lease_exists_as_long_as_a_key_names_it),
        SCRATCH_TEST(older_users_replace_damaged_ones_only_on_request),
        SCRATCH_TEST(another_identity_is_not_taken_for_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
