/* The names of objects. */
#include "backup/format/name.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define TIMELINE "20261227T071500Z-3fa9"
#define LOG      TIMELINE "/log/0000000000000000005-0000000000000000009-1798355700123-00c0ffee"

static const struct {
    struct backup_name name;
    const char *text;
} samples[] = {
    {{BACKUP_LOG, TIMELINE, 5, 9, 1798355700123, 0xc0ffee, 0}, LOG},
    {{BACKUP_MANIFEST, TIMELINE, 0, 9, 1, 2, 0},
     TIMELINE "/base/0000000000000000009-0000000000001-00000002.manifest"},
    {{BACKUP_PART, TIMELINE, 0, 9, 1, 2, 17},
     TIMELINE "/base/0000000000000000009-0000000000001-00000002.000017"},
    {{BACKUP_MARK, TIMELINE, 0, INT64_MAX - 1, 1, UINT32_MAX, 0},
     TIMELINE "/mark/9223372036854775806-0000000000001-ffffffff"},
    {{BACKUP_META, TIMELINE, 0, 9, 1, 2, 0},
     TIMELINE "/meta/0000000000000000009-0000000000001-00000002"},
    {{BACKUP_DRILL, "", 0, 0, 1798355700123, 0, 0}, "drill/1798355700123"},
    {{BACKUP_MARKER, "", 0, 0, 0, 0, 0}, "moat-backup"},
};

static void each_kind_has_its_documented_name(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        char text[BACKUP_NAME_MAX];
        struct backup_name parsed;
        assert_string_equal(backup_name_text(&samples[i].name, text), samples[i].text);
        assert_true(backup_name_parse(slice_str(samples[i].text), &parsed));
        assert_int_equal(parsed.kind, samples[i].name.kind);
        assert_string_equal(backup_name_text(&parsed, text), samples[i].text);
    }
}

static void a_truncated_or_extended_name_is_foreign(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
        char longer[BACKUP_NAME_MAX];
        struct backup_name parsed;
        for (size_t n = 0; n < strlen(samples[i].text); n++)
            assert_false(backup_name_parse(slice_of(samples[i].text, n), &parsed));
        snprintf(longer, sizeof(longer), "%s0", samples[i].text);
        assert_false(backup_name_parse(slice_str(longer), &parsed));
    }
}

static void other_spellings_and_impossible_revisions_are_foreign(void **state)
{
    static const char *const foreign[] = {
        TIMELINE "/log/0000000000000000005-0000000000000000009-1798355700123-00C0FFEE",
        TIMELINE "/log/0000000000000000009-0000000000000000005-1798355700123-00c0ffee",
        TIMELINE "/log/0000000000000000000-0000000000000000005-1798355700123-00c0ffee",
        TIMELINE "/mark/0000000000000000000-1798355700123-00c0ffee",
        TIMELINE "/mark/9223372036854775807-1798355700123-00c0ffee",
        TIMELINE "/mark/+000000000000000005-1798355700123-00c0ffee",
        TIMELINE "/other/0000000000000000005-1798355700123-00c0ffee",
        "20261227T071500Z-3FA9/mark/0000000000000000005-1798355700123-00c0ffee",
        "nested/" LOG,
    };
    struct backup_name parsed;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++)
        assert_false(backup_name_parse(slice_str(foreign[i]), &parsed));
}

static void times_are_written_in_utc(void **state)
{
    char id[BACKUP_TIMELINE_MAX];
    char text[BACKUP_TIME_MAX];
    (void)state;
    backup_timeline_id(1798355700999, 0x3fa9, id);
    assert_string_equal(id, TIMELINE);
    assert_int_equal(backup_timeline_began_ms(id), 1798355700000);
    assert_int_equal(backup_timeline_began_ms("20261399T071500Z-3fa9"), 0);
    assert_string_equal(backup_time_text(1798355700999, text), "2026-12-27T07:15:00Z");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_has_its_documented_name),
        cmocka_unit_test(a_truncated_or_extended_name_is_foreign),
        cmocka_unit_test(other_spellings_and_impossible_revisions_are_foreign),
        cmocka_unit_test(times_are_written_in_utc),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
