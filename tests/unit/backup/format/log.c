/* The records of a log object, and the digests of revisions. */
#include "backup/format/log.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const uint8_t key[BACKUP_DIGEST_LEN] = {1};
static const struct backup_position start = {.revision = 4};
static const struct backup_event put = {false, SLICE_INIT("k"), SLICE_INIT("vv"), 3, 2, -1};
static const struct backup_event deletion = {.deleted = true, .key = SLICE_INIT("d")};

static void add(struct backup_log_builder *b, int64_t arrival_ms, const struct backup_event *e)
{
    backup_log_begin_revision(b, arrival_ms);
    backup_log_add_event(b, e);
    backup_log_end_revision(b);
}

/* Revision 5 has a put and a delete, and revision 6 a delete. */
static struct backup_header build(struct backup_log_builder *b)
{
    struct backup_header h = {0};
    backup_log_builder_init(b, key, &start);
    backup_log_add_lease(b, 8, 60);
    backup_log_begin_revision(b, 100);
    backup_log_add_event(b, &put);
    backup_log_add_lease(b, 9, 30);
    backup_log_add_event(b, &deletion);
    backup_log_end_revision(b);
    add(b, 90, &deletion); /* the clock went back */
    backup_log_end_object(b, &h);
    return h;
}

static enum rc read_all(const struct backup_header *h, struct slice records, const uint8_t *with)
{
    struct backup_log_reader r;
    struct backup_revision revision;
    enum rc rc;
    backup_log_reader_init(&r, h, records, with);
    do
        rc = backup_log_next(&r, &revision, NULL);
    while (rc == RC_OK);
    backup_log_reader_fini(&r);
    return rc;
}

static void the_records_have_the_documented_bytes(void **state)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder b;
    struct backup_header h = build(&b);
    (void)state;
    assert_true(slice_eq(buf_slice(&b.records),
                         SLICE_LIT("L\10\74"
                                   "R\5\144"
                                   "P\1k\2vv\3\2\377\377\377\377\377\377\377\377\377\1"
                                   "L\11\36"
                                   "D\1d"
                                   "R\6\144"
                                   "D\1d")));
    assert_true(h.name.first == 5 && h.name.last == 6 && h.name.time_ms == 100);
}

static void revisions_events_and_leases_are_read_back(void **state)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder b;
    AUTO(backup_log_reader_fini) struct backup_log_reader r;
    struct backup_header h = build(&b);
    struct backup_revision revision;
    struct backup_event e;
    struct slice leases = buf_slice(&b.records);
    int64_t id;
    int64_t ttl_s;
    (void)state;
    backup_log_reader_init(&r, &h, buf_slice(&b.records), key);
    assert_int_equal(backup_log_next(&r, &revision, NULL), RC_OK);
    assert_true(revision.at.revision == 5 && revision.arrival_ms == 100 && revision.events_n == 2);
    assert_true(backup_revision_next_event(&revision, &e) && !e.deleted && slice_is(e.value, "vv"));
    assert_true(e.create_revision == 3 && e.version == 2 && e.lease == -1);
    assert_true(backup_revision_next_event(&revision, &e) && e.deleted && slice_is(e.key, "d"));
    assert_false(backup_revision_next_event(&revision, &e));
    assert_int_equal(backup_log_next(&r, &revision, NULL), RC_OK);
    assert_memory_equal(&revision.at, &h.at, sizeof(h.at));
    assert_int_equal(backup_log_next(&r, &revision, NULL), RC_END);
    assert_true(backup_log_next_lease(&leases, &id, &ttl_s) && id == 8 && ttl_s == 60);
    assert_true(backup_log_next_lease(&leases, &id, &ttl_s) && id == 9 && ttl_s == 30);
    assert_false(backup_log_next_lease(&leases, &id, &ttl_s));
}

static void truncated_or_foreign_records_are_rejected(void **state)
{
    static const uint8_t other_key[BACKUP_DIGEST_LEN] = {2};
    AUTO(backup_log_builder_fini) struct backup_log_builder b;
    struct backup_header h = build(&b);
    (void)state;
    for (size_t n = 0; n < b.records.n; n++)
        assert_int_equal(read_all(&h, slice_of(b.records.p, n), NULL), RC_CORRUPT);
    assert_int_equal(read_all(&h, buf_slice(&b.records), NULL), RC_END);
    assert_int_equal(read_all(&h, buf_slice(&b.records), other_key), RC_CORRUPT);
    h.name.last = 5;
    assert_int_equal(read_all(&h, buf_slice(&b.records), NULL), RC_CORRUPT);
}

static void the_digests_depend_only_on_the_history(void **state)
{
    AUTO(backup_log_builder_fini) struct backup_log_builder first;
    AUTO(backup_log_builder_fini) struct backup_log_builder second;
    AUTO(backup_log_builder_fini) struct backup_log_builder diverged;
    struct backup_header h = build(&first);
    struct backup_header cut = {0};
    (void)state;
    /* Another writer has other arrival times, no leases and other object boundaries. */
    backup_log_builder_init(&second, key, &start);
    backup_log_begin_revision(&second, 7);
    backup_log_add_event(&second, &put);
    buf_clear(&second.records);
    backup_log_add_event(&second, &deletion);
    backup_log_end_revision(&second);
    backup_log_end_object(&second, &cut);
    add(&second, 8, &deletion);
    assert_memory_equal(&second.at, &h.at, sizeof(h.at));

    backup_log_builder_init(&diverged, key, &start);
    add(&diverged, 7, &put);
    add(&diverged, 8, &deletion);
    assert_memory_equal(diverged.at.events, h.at.events, BACKUP_DIGEST_LEN);
    assert_memory_not_equal(diverged.at.digest, h.at.digest, BACKUP_DIGEST_LEN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_records_have_the_documented_bytes),
        cmocka_unit_test(revisions_events_and_leases_are_read_back),
        cmocka_unit_test(truncated_or_foreign_records_are_rejected),
        cmocka_unit_test(the_digests_depend_only_on_the_history),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
