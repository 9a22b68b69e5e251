/* What members say for consensus is read as it was meant, and bytes that say nothing are refused.
 */
#include "db/raft/message.h"

#include "core/base/must.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static const struct wal_entry entries[] = {
    {0x33, 0x21, WAL_COMMAND, {(const uint8_t *)"command", 7}},
    {0x34, 0x21, WAL_BARRIER, {0}},
    {0x35, 0x22, WAL_CHANGE, {(const uint8_t *)"configuration", 13}},
};

static struct raft_message append(unsigned n)
{
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES};
    m.append_entries.term = 0x2345;
    m.append_entries.prev_log_index = 0x32;
    m.append_entries.prev_log_term = 0x20;
    m.append_entries.leader_commit = 0x31;
    m.append_entries.n_entries = n;
    return m;
}

/* One of each kind; false: there are no more. */
static bool example(size_t i, struct buf *out)
{
    struct raft_message m = append((unsigned)i);
    if (i <= ARRAY_LEN(entries)) {
        message_encode(&m, out);
        for (size_t k = 0; k < i; k++)
            message_put_entry(out, &entries[k]);
        return true;
    }
    m = (struct raft_message){0};
    switch (i - ARRAY_LEN(entries)) {
    case 1:
        m.type = RAFT_APPEND_ENTRIES_RESULT;
        m.append_entries_result = (struct raft_append_entries_result){
            .term = 7, .rejected = 0x99, .last_log_index = 0x55, .features = 3, .capacity = 4};
        break;
    case 2:
        m.type = RAFT_REQUEST_VOTE;
        m.request_vote = (struct raft_request_vote){.term = 7,
                                                    .candidate_id = 0x3e,
                                                    .last_log_index = 0x55,
                                                    .last_log_term = 6,
                                                    .disrupt_leader = true,
                                                    .pre_vote = false};
        break;
    case 3:
        m.type = RAFT_REQUEST_VOTE_RESULT;
        m.request_vote_result = (struct raft_request_vote_result){
            .term = 8, .vote_granted = true, .pre_vote = true, .features = 3, .capacity = 4};
        break;
    case 4:
        m.type = RAFT_TIMEOUT_NOW;
        m.timeout_now =
            (struct raft_timeout_now){.term = 9, .last_log_index = 8, .last_log_term = 7};
        break;
    case 5:
        m.type = RAFT_INSTALL_SNAPSHOT;
        m.install_snapshot =
            (struct raft_install_snapshot){.term = 9, .last_index = 8, .last_term = 7};
        break;
    default:
        return false;
    }
    message_encode(&m, out);
    return true;
}

static void free_message(struct raft_message *m)
{
    if (m->type == RAFT_APPEND_ENTRIES)
        free(m->append_entries.entries);
}

static void encode_again(const struct raft_message *m, struct buf *out)
{
    const struct raft_append_entries *a = &m->append_entries;
    message_encode(m, out);
    for (unsigned i = 0; m->type == RAFT_APPEND_ENTRIES && i < a->n_entries; i++)
        message_put_entry(out,
                          &(struct wal_entry){a->prev_log_index + 1 + i,
                                              a->entries[i].term,
                                              (enum wal_entry_kind)a->entries[i].type,
                                              {a->entries[i].buf.base, a->entries[i].buf.len}});
}

static void every_message_survives_the_way(void **state)
{
    (void)state;
    size_t n = 0;
    for (struct buf bytes = {0}; example(n, &bytes); n++) {
        struct raft_message m;
        AUTO(buf_fini) struct buf again = {0};
        assert_int_equal(message_decode(buf_slice(&bytes), &m), RC_OK);
        encode_again(&m, &again);
        assert_true(slice_eq(buf_slice(&bytes), buf_slice(&again)));
        free_message(&m);
        buf_fini(&bytes);
    }
    assert_int_equal(n, 9);
}

static void each_field_is_in_its_place(void **state)
{
    (void)state;
    struct raft_message m;
    struct buf bytes = {0};
    example(3, &bytes);
    assert_int_equal(message_decode(buf_slice(&bytes), &m), RC_OK);
    const struct raft_append_entries *a = &m.append_entries;
    assert_int_equal(m.type, RAFT_APPEND_ENTRIES);
    assert_int_equal(a->term, 0x2345);
    assert_int_equal(a->prev_log_index, 0x32);
    assert_int_equal(a->prev_log_term, 0x20);
    assert_int_equal(a->leader_commit, 0x31);
    assert_int_equal(a->n_entries, 3);
    assert_int_equal(a->entries[2].term, 0x22);
    assert_int_equal(a->entries[2].type, RAFT_CHANGE);
    assert_int_equal(a->entries[2].buf.len, strlen("configuration"));
    free_message(&m);
    buf_clear(&bytes);
    example(5, &bytes);
    assert_int_equal(message_decode(buf_slice(&bytes), &m), RC_OK);
    assert_int_equal(m.request_vote.candidate_id, 0x3e);
    assert_int_equal(m.request_vote.last_log_index, 0x55);
    assert_int_equal(m.request_vote.last_log_term, 6);
    assert_true(m.request_vote.disrupt_leader);
    assert_false(m.request_vote.pre_vote);
    buf_fini(&bytes);
}

/* Members of other versions depend on them: docs/internals/formats/peer.md. */
static void the_bytes_are_those_of_the_format(void **state)
{
    static const uint8_t appended[] = {2, 7, 0,    0, 0, 0, 0, 0, 0, 0x99, 0, 0, 0, 0, 0,
                                       0, 0, 0x55, 0, 0, 0, 0, 0, 0, 0,    3, 0, 4, 0};
    static const uint8_t check[] = {8, 5, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0};
    struct buf bytes = {0};
    (void)state;
    example(4, &bytes);
    assert_int_equal(bytes.n, sizeof(appended));
    assert_memory_equal(bytes.p, appended, sizeof(appended));
    buf_clear(&bytes);
    message_encode_pair(MESSAGE_READ_HEARTBEAT, (struct message_pair){5, 6}, &bytes);
    assert_int_equal(bytes.n, sizeof(check));
    assert_memory_equal(bytes.p, check, sizeof(check));
    buf_clear(&bytes);
    message_put_entry(&bytes, &entries[0]);
    assert_int_equal(bytes.n, MESSAGE_ENTRY_BYTES + entries[0].body.n);
    buf_fini(&bytes);
}

static void nothing_is_read_beyond_a_cut(void **state)
{
    (void)state;
    struct buf bytes = {0};
    for (size_t i = 0; example(i, &bytes); i++) {
        struct raft_message m;
        for (size_t n = 0; n < bytes.n; n++) {
            struct buf cut = {0}; /* of its own, so that a sanitizer sees its end */
            buf_append(&cut, bytes.p, n);
            assert_int_equal(message_decode(buf_slice(&cut), &m), RC_MALFORMED);
            buf_fini(&cut);
        }
        buf_append_u8(&bytes, 0);
        assert_int_equal(message_decode(buf_slice(&bytes), &m), RC_MALFORMED);
        buf_clear(&bytes);
    }
    buf_fini(&bytes);
}

/* Whatever a changed bit makes of it, it is either no message or a message. */
static void a_changed_bit_breaks_nothing(void **state)
{
    (void)state;
    struct buf bytes = {0};
    size_t refused = 0;
    for (size_t i = 0; example(i, &bytes); i++) {
        for (size_t bit = 0; bit < bytes.n * 8; bit++) {
            struct raft_message m;
            AUTO(buf_fini) struct buf again = {0};
            bytes.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
            if (message_decode(buf_slice(&bytes), &m) == RC_OK) {
                encode_again(&m, &again);
                assert_int_equal(again.n, bytes.n);
                free_message(&m);
            } else {
                refused++;
            }
            bytes.p[bit / 8] ^= (uint8_t)(1 << bit % 8);
        }
        buf_clear(&bytes);
    }
    assert_true(refused > 100);
    buf_fini(&bytes);
}

static void expect_malformed(const struct raft_message *m, const struct wal_entry *e)
{
    struct buf bytes = {0};
    struct raft_message got;
    message_encode(m, &bytes);
    if (e)
        message_put_entry(&bytes, e);
    assert_int_equal(message_decode(buf_slice(&bytes), &got), RC_MALFORMED);
    buf_fini(&bytes);
}

/* The core would trust them. */
static void what_no_member_can_mean_is_refused(void **state)
{
    (void)state;
    struct raft_message m = append(0);
    m.append_entries.term = 0;
    expect_malformed(&m, NULL);
    m.append_entries.term = UINT64_MAX; /* there would be none after it */
    expect_malformed(&m, NULL);
    m = append(0);
    m.append_entries.prev_log_term = 0;
    expect_malformed(&m, NULL);
    m = append(UINT32_MAX); /* more entries than there are bytes */
    expect_malformed(&m, &entries[0]);
    m = append(1);
    expect_malformed(&m, &(struct wal_entry){0x33, 0, WAL_COMMAND, SLICE_LIT("no term")});
    expect_malformed(&m, &(struct wal_entry){0x33, 0x20, WAL_CHANGE + 1, SLICE_LIT("no kind")});
    expect_malformed(&m, &(struct wal_entry){0x33, m.append_entries.prev_log_term - 1, WAL_COMMAND,
                                             SLICE_LIT("older than the one before")});
    struct buf large = {0};
    memset(buf_extend(&large, WAL_ENTRY_BYTES_MAX + 1), 0, WAL_ENTRY_BYTES_MAX + 1);
    expect_malformed(&m, &(struct wal_entry){0x33, 0x20, WAL_COMMAND, buf_slice(&large)});
    buf_fini(&large);
    m = (struct raft_message){.type = RAFT_INSTALL_SNAPSHOT};
    m.install_snapshot = (struct raft_install_snapshot){.term = 7, .last_index = 0, .last_term = 1};
    expect_malformed(&m, NULL);
    m.install_snapshot = (struct raft_install_snapshot){.term = 7, .last_index = 5, .last_term = 8};
    expect_malformed(&m, NULL);
    m = (struct raft_message){.type = RAFT_APPEND_ENTRIES_RESULT};
    m.append_entries_result = (struct raft_append_entries_result){
        .term = 7, .rejected = 5, .last_log_index = 5}; /* it has what it rejects */
    expect_malformed(&m, NULL);
}

static void pairs_survive_the_way(void **state)
{
    (void)state;
    struct buf bytes = {0};
    struct message_pair got;
    message_encode_pair(MESSAGE_READ_INDEX_RESP, (struct message_pair){0x1122334455667788, 3},
                        &bytes);
    assert_int_equal(bytes.p[0], MESSAGE_READ_INDEX_RESP);
    assert_int_equal(message_decode_pair(buf_slice(&bytes), &got), RC_OK);
    assert_int_equal(got.number, 0x1122334455667788);
    assert_int_equal(got.value, 3);
    for (size_t n = 0; n < bytes.n; n++)
        assert_int_equal(message_decode_pair(slice_of(bytes.p, n), &got), RC_MALFORMED);
    buf_fini(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_message_survives_the_way),
        cmocka_unit_test(each_field_is_in_its_place),
        cmocka_unit_test(the_bytes_are_those_of_the_format),
        cmocka_unit_test(nothing_is_read_beyond_a_cut),
        cmocka_unit_test(a_changed_bit_breaks_nothing),
        cmocka_unit_test(what_no_member_can_mean_is_refused),
        cmocka_unit_test(pairs_survive_the_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
