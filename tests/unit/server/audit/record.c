/* A record comes back exactly, whatever bytes its fields hold; other text is rejected. */
#include "server/audit/record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIME "2026-01-05T09:30:00.120Z"

static void test_a_put_has_the_documented_text(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf json = {0};
    struct audit_clock clock = {0};
    (void)audit_time_text(&clock, 1767605399999);
    const struct audit_record put = {
        .time = audit_time_text(&clock, 1767605400120),
        .at = {9, 1, 1},
        .revision = 4,
        .user = SLICE_LIT("ann"),
        .change = {SLICE_LIT("put"), SLICE_LIT("/a"), .lease = 0xab, .has_size = true}};
    audit_record_encode(&put, &json);
    buf_append_u8(&json, 0);
    assert_string_equal((const char *)json.p,
                        "{\"time\":\"" TIME "\",\"index\":9,\"revision\":4,\"user\":\"ann\","
                        "\"op\":\"put\",\"key\":\"/a\",\"size\":0,"
                        "\"lease\":\"00000000000000ab\"}");
}

static void test_every_pair_of_bytes_comes_back(void **state)
{
    (void)state;
    for (unsigned i = 0; i <= UINT16_MAX; i++) {
        AUTO(buf_fini) struct buf json = {0};
        AUTO(arena_fini) struct arena arena = {0};
        const uint8_t bytes[] = {(uint8_t)(i >> 8), (uint8_t)i};
        struct audit_record r = {.time = SLICE_LIT(TIME),
                                 .at = {1, 2, 3},
                                 .change = {SLICE_LIT("delete"), {bytes, sizeof(bytes)}}};
        audit_record_encode(&r, &json);
        for (size_t k = 0; k < json.n; k++)
            assert_true(json.p[k] >= ' ' && json.p[k] != 0x7f);
        r = (struct audit_record){0};
        assert_int_equal(audit_record_decode(buf_slice(&json), &arena, &r), RC_OK);
        assert_true(slice_eq(r.change.key, slice_of(bytes, sizeof(bytes))));
        assert_int_equal(r.at.part, 2);
    }
}

static void test_a_special_byte_is_noticed_at_every_position(void **state)
{
    (void)state;
    uint8_t key[20];
    for (size_t n = 1; n <= sizeof(key); n++) {
        for (size_t i = 0; i < n * 256; i++) {
            AUTO(buf_fini) struct buf json = {0};
            uint8_t c = (uint8_t)i;
            memset(key, 'k', n);
            key[i / 256] = c;
            audit_record_encode(&(struct audit_record){.change.key = {key, n}}, &json);
            const struct slice head = SLICE_LIT("{\"index\":0,\"key\":\"");
            bool is_copied = json.n == head.n + n + 2 && memcmp(json.p + head.n, key, n) == 0;
            assert_int_equal(is_copied, c >= ' ' && c <= '~' && c != '"' && c != '\\');
        }
    }
}

static enum rc decode(struct slice json)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct audit_record r;
    return audit_record_decode(json, &arena, &r);
}

#define WITH(fields) SLICE_INIT("{\"time\":\"" TIME "\",\"index\":1,\"op\":\"put\"" fields "}")

static void test_malformed_records_are_rejected(void **state)
{
    (void)state;
    static const struct slice whole = WITH(",\"key_base64\":\"/w==\",\"new\":[1,{}]");
    static const struct slice bad[] = {
        WITH(",\"key\":\"a\",\"key_base64\":\"Yg==\""),
        WITH(",\"key_base64\":\"*\""),
        WITH(",\"size\":-1"),
        WITH(",\"size_base64\":1"),
        WITH(",\"part\":3,\"parts\":2"),
        WITH(",\"parts\":2"),
        WITH(",\"lease\":\"00000000000000000\""),
        WITH("} {"),
        SLICE_INIT("{\"time\":\"now\",\"op\":\"put\"}"),
    };
    assert_int_equal(decode(whole), RC_OK);
    for (size_t n = 0; n < whole.n; n++)
        assert_int_equal(decode(slice_of(whole.p, n)), RC_MALFORMED);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(decode(bad[i]), RC_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_put_has_the_documented_text),
        cmocka_unit_test(test_every_pair_of_bytes_comes_back),
        cmocka_unit_test(test_a_special_byte_is_noticed_at_every_position),
        cmocka_unit_test(test_malformed_records_are_rejected),
    };
    return cmocka_run_group_tests_name("record", tests, NULL, NULL);
}
