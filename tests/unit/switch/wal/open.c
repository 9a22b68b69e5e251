#include "rig.h"

#include "core/base/wr.h"
#include "switch/wal/record.h"

#include <stdlib.h>

#define SECOND RIG_DIR "/0000000000000001-0000000000000003.wal"
#define THIRD  RIG_DIR "/0000000000000002-0000000000000005.wal"

/* Encode a segment. Each word of the script is a record: "e5.2" is entry 5 of term 2, "s5.2" is a
 * snapshot at that position, and "c5.2" commits index 5 in term 2. */
static void encode(const char *script, uint32_t *crc, struct buf *out)
{
    etcd_record_encode(ETCD_RECORD_CRC, (struct slice){0}, crc, out);
    etcd_record_encode(ETCD_RECORD_METADATA, SLICE_LIT("\x08\x01\x10\x02"), crc, out);
    while (*script) {
        AUTO(arena_fini) struct arena arena = {0};
        AUTO(buf_fini) struct buf data = {0};
        char *rest;
        uint64_t index = strtoull(script + 1, &rest, 10);
        uint64_t term = strtoull(rest + 1, &rest, 10);
        enum etcd_record_type type = ETCD_RECORD_SNAPSHOT;
        if (*script == 'e') {
            struct raftpb_entry e = rig_entry(index, term, &arena);
            raftpb_entry_encode(&e, &data);
            type = ETCD_RECORD_ENTRY;
        } else if (*script == 'c') {
            raftpb_hard_state_encode(&(struct raftpb_hard_state){term, 0, index}, &data);
            type = ETCD_RECORD_STATE;
        } else {
            etcd_record_encode_pair(index, term, &data);
        }
        etcd_record_encode(type, buf_slice(&data), crc, out);
        script = rest + (*rest == ' ');
    }
}

static uint32_t put_segment(struct rig *r, const char *path, uint32_t crc, const char *script)
{
    AUTO(buf_fini) struct buf bytes = {0};
    encode(script, &crc, &bytes);
    sim_disk_put(r->disk, path, buf_slice(&bytes));
    return crc;
}

static void test_the_log_follows_overwrites_gaps_and_snapshots(void **state)
{
    static const struct {
        const char *script;
        uint64_t first, last, previous_term, snapshot;
    } cases[] = {
        {"s0.0", 1, 0, 0, 0},
        {"s0.0 e1.1 e2.1 e3.1 e2.2", 1, 2, 0, 0},
        /* A local snapshot. */
        {"e1.1 e2.1 e3.1 c2.1 s2.1", 1, 3, 0, 2},
        /* A leader's snapshot, beyond the log and in conflict with it. */
        {"e1.1 s9.2 c9.2", 10, 9, 2, 9},
        {"e1.1 s9.2 c9.2 e10.3", 10, 10, 2, 9},
        {"e1.1 s9.2 e10.3 c9.3", 10, 10, 2, 9},
        {"e1.1 e2.1 e3.1 e4.1 s2.2 c2.2", 3, 2, 2, 2},
        {"e1.1 e2.1 e3.1 e4.1 s2.2 e3.3 c3.3", 3, 3, 2, 2},
        /* A crash before the snapshot's state record. */
        {"e1.1 e2.1 c1.1 s9.2", 1, 2, 0, 0},
        {"e1.1 s3.2 e2.1 c2.2", 1, 2, 0, 0},
        {"e1.1 s3.2 e2.1 e3.2 e4.2 c4.2", 1, 4, 0, 3},
        {"e1.1 s3.2 s9.3 c9.3", 10, 9, 3, 9},
        /* Older segments were deleted. */
        {"c6.1 e7.1 e8.2 c8.2 s8.2", 8, 8, 1, 8},
        {"c6.1 s4.1 e7.2 e8.2 c8.2", 8, 8, 2, 4},
        {"c6.1 e7.2 s6.1", 7, 7, 1, 6},
        {"c4.1 e7.1 e8.1 e5.2 e6.2", 6, 6, 2, 0},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(rig_fini) struct rig r;
        rig_init(&r, 1);
        put_segment(&r, RIG_FIRST, 0, cases[i].script);
        assert_int_equal(rig_open(&r), RC_OK);
        rig_expect(&r, cases[i].first, cases[i].last);
        assert_int_equal(etcd_wal_term(r.wal, cases[i].first - 1), cases[i].previous_term);
        assert_int_equal(etcd_wal_snapshot_index(r.wal), cases[i].snapshot);
    }
}

static void test_truncation_at_any_byte_keeps_the_complete_records(void **state)
{
    AUTO(buf_fini) struct buf bytes = {0};
    (void)state;
    encode("e1.1 e2.1 e3.1 e4.1 e5.1", &(uint32_t){0}, &bytes);
    size_t records = 0;
    size_t next = 0;
    for (size_t n = 0; n <= bytes.n; n++) {
        AUTO(rig_fini) struct rig r;
        rig_init(&r, n);
        if (n == next + etcd_record_size(load_u64(bytes.p + next))) {
            next = n;
            records++;
        }
        sim_disk_put(r.disk, RIG_FIRST, slice_of(bytes.p, n));
        assert_int_equal(rig_open_for_writing(&r), records < 2 ? RC_CORRUPT : RC_OK);
        if (records < 2)
            continue;
        rig_expect(&r, 1, records - 2);
        rig_append(&r, records - 1, records - 1, 2);
        rig_run(&r);
        rig_lose_power(&r);
        rig_expect(&r, 1, records - 1);
    }
}

static void test_a_flipped_bit_never_passes_for_a_torn_write(void **state)
{
    AUTO(buf_fini) struct buf bytes = {0};
    AUTO(rig_fini) struct rig r;
    (void)state;
    rig_init(&r, 1);
    encode("e1.1 e2.1 c1.1 e3.1 c2.1", &(uint32_t){0}, &bytes);
    size_t used = bytes.n;
    memset(buf_extend(&bytes, 2048), 0, 2048);
    sim_disk_put(r.disk, RIG_FIRST, buf_slice(&bytes));
    for (size_t bit = 0; bit < 8 * used; bit++) {
        uint8_t flipped = bytes.p[bit / 8] ^ (uint8_t)(1 << bit % 8);
        /* etcd's checksum does not cover the type, and the types of entry and state are adjacent.
         */
        if (bit / 8 % 8 == 1 && bit % 8 == 0 && bytes.p[bit / 8 - 1] == 8)
            continue;
        sim_disk_poke(r.disk, RIG_FIRST, bit / 8, slice_of(&flipped, 1));
        if (rig_open(&r) == RC_OK) /* the bit is in the padding */
            rig_expect(&r, 1, 3);
        else
            assert_non_null(strstr(r.err.text, "etcd's WAL is damaged"));
        sim_disk_poke(r.disk, RIG_FIRST, bit / 8, slice_of(bytes.p + bit / 8, 1));
    }
}

static void test_only_the_oldest_segments_may_be_missing(void **state)
{
    AUTO(rig_fini) struct rig r;
    (void)state;
    rig_init(&r, 1);
    uint32_t crc = put_segment(&r, RIG_FIRST, 0, "e1.1 e2.1");
    put_segment(&r, THIRD, put_segment(&r, SECOND, crc, "e3.1 e4.1"), "e5.1 e6.1");
    assert_int_equal(rig_open(&r), RC_OK);
    rig_expect(&r, 1, 6);

    put_segment(&r, SECOND, crc, "e3.1");
    assert_int_equal(rig_open(&r), RC_CORRUPT);
    assert_int_equal(disk_unlink(r.env.disk, SECOND, NULL), RC_OK);
    assert_int_equal(rig_open(&r), RC_CORRUPT);
    assert_non_null(strstr(r.err.text, "the segment before " THIRD " is missing"));
    assert_int_equal(disk_unlink(r.env.disk, RIG_FIRST, NULL), RC_OK);
    assert_int_equal(rig_open(&r), RC_OK);
    rig_expect(&r, 6, 6);
}

static void test_a_commit_index_beyond_the_log_is_damage(void **state)
{
    AUTO(rig_fini) struct rig r;
    (void)state;
    rig_init(&r, 1);
    put_segment(&r, RIG_FIRST, 0, "e1.1 c2.1");
    assert_int_equal(rig_open(&r), RC_CORRUPT);
}

static void test_opening_ignores_other_files_and_changes_nothing(void **state)
{
    static const char *const others[] = {RIG_DIR "/0.tmp", SECOND ".broken", RIG_DIR "/1-1.wal",
                                         RIG_DIR "/0000000000000001.seg", RIG_DIR "/a"};
    AUTO(rig_fini) struct rig r;
    (void)state;
    rig_init(&r, 1);
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        sim_disk_put(r.disk, others[i], SLICE_LIT("not a segment"));
    uint64_t effects = sim_disk_effects(r.disk);
    assert_int_equal(rig_open(&r), RC_OK);
    assert_int_equal(etcd_wal_owner(r.wal).member, 1);
    assert_int_equal(etcd_wal_owner(r.wal).cluster, 2);
    assert_int_equal(sim_disk_effects(r.disk), effects);
    assert_int_equal(disk_unlink(r.env.disk, RIG_FIRST, NULL), RC_OK);
    assert_int_equal(rig_open(&r), RC_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_log_follows_overwrites_gaps_and_snapshots),
        cmocka_unit_test(test_truncation_at_any_byte_keeps_the_complete_records),
        cmocka_unit_test(test_a_flipped_bit_never_passes_for_a_torn_write),
        cmocka_unit_test(test_only_the_oldest_segments_may_be_missing),
        cmocka_unit_test(test_a_commit_index_beyond_the_log_is_damage),
        cmocka_unit_test(test_opening_ignores_other_files_and_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
