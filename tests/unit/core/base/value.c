/* Each spelling of a value that has one meaning gives that value; what has two, or none, is refused
 * with what to write. Rules beneath: Go's strconv and time packages. */
#include "core/base/value.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define GIB (INT64_C(1) << 30)

struct number {
    const char *text;
    uint64_t value;
};

static void take_all(const struct number *cases, size_t n, enum value_unit unit)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t v = 7;
        struct err err = {0};
        if (value_uint(slice_str(cases[i].text), unit, UINT64_MAX, &v, &err) != RC_OK)
            fail_msg("%s: %s", cases[i].text, err.text);
        if (v != cases[i].value)
            fail_msg("%s is %llu", cases[i].text, (unsigned long long)v);
    }
}

static void refuse_all(const char *const *texts, size_t n, enum value_unit unit, const char *why)
{
    for (size_t i = 0; i < n; i++) {
        uint64_t v = 7;
        struct err err = {0};
        if (value_uint(slice_str(texts[i]), unit, UINT64_MAX, &v, &err) != RC_MALFORMED)
            fail_msg("%s is %llu", texts[i], (unsigned long long)v);
        assert_string_equal(err.text, why);
        assert_int_equal(v, 7);
    }
}

static void whole_numbers_in_every_spelling(void **state)
{
    static const struct number cases[] = {
        {"0", 0},
        {"10", 10},
        {"+1", 1},
        {"0x1F", 31},
        {"0b101", 5},
        {"0o17", 15},
        {"017", 15},
        {"1_000", 1000},
        {"0x_ff", 255},
        {"18446744073709551615", UINT64_MAX},
        {"8.589934592e+09", 8589934592}, /* Helm */
        {"1E6", 1000000},
        {"100.0", 100},
        {"1.8446744073709551615e19", UINT64_MAX},
        {" 10\r", 10},
        {"\xc2\xa0"
         "10",
         10},
        {"\"10\"", 10},
        {"\xe2\x80\x9c"
         "10\xe2\x80\x9d",
         10},
    };
    (void)state;
    take_all(cases, ARRAY_LEN(cases), VALUE_ONES);
}

static void what_is_no_whole_number(void **state)
{
    static const char *const texts[] = {
        "",      "x",     "0x", "08",   "0b2", "1__0", "_1", "1_",    "1.5",
        "1.000", "1,000", "1e", "1e-3", "1 0", "8G",   ".",  "1.2.0", "99999999999999999999999x"};
    static const char *const negative[] = {"-1", "-0x10", "-1e3"};
    (void)state;
    refuse_all(texts, ARRAY_LEN(texts), VALUE_ONES, "expected an integer, such as 1000");
    refuse_all(negative, ARRAY_LEN(negative), VALUE_ONES, "the value must not be negative");
}

static void sizes(void **state)
{
    static const struct number cases[] = {
        {"8589934592", 8 * GIB},
        {"8G", 8 * GIB},
        {"8GB", 8 * GIB},
        {"8Gi", 8 * GIB},
        {"8GiB", 8 * GIB},
        {"8 gib", 8 * GIB},
        {"1.5M", 1572864},
        {"0.1K", 102},
        {"1.1T", 1209462790553},
        {"12B", 12},
        {"0B", 0},
        {"512k", 512 << 10},
        {"8.589934592e+09", 8 * GIB},
    };
    static const char *const texts[] = {"8X", "8Gb ps", "G", "8i", "010M", "8GG", "1.000"};
    (void)state;
    take_all(cases, ARRAY_LEN(cases), VALUE_BYTES);
    refuse_all(texts, ARRAY_LEN(texts), VALUE_BYTES,
               "expected a size: a number of bytes, or a number with a unit, such as 512M or 8G");
}

static void numbers_of_time(void **state)
{
    static const struct number ms[] = {{"100", 100}, {"100ms", 100}, {"1.5s", 1500}, {"1e3", 1000}};
    static const struct number s[] = {{"300", 300}, {"5m", 300}, {"1h", 3600}};
    static const char *const bad_ms[] = {"1us", "5x", "1.5"};
    static const char *const bad_s[] = {"1500ms"};
    (void)state;
    take_all(ms, ARRAY_LEN(ms), VALUE_MS);
    take_all(s, ARRAY_LEN(s), VALUE_S);
    refuse_all(bad_ms, ARRAY_LEN(bad_ms), VALUE_MS,
               "expected a duration: a number of milliseconds, or a number with a unit, such as "
               "500ms or 2s");
    refuse_all(
        bad_s, ARRAY_LEN(bad_s), VALUE_S,
        "expected a duration: a number of seconds, or a number with a unit, such as 90s or 5m");
}

static void signed_numbers(void **state)
{
    int64_t v = 0;
    (void)state;
    assert_int_equal(value_int(SLICE_LIT("-1"), VALUE_BYTES, &v, NULL), RC_OK);
    assert_int_equal(v, -1);
    assert_int_equal(value_int(SLICE_LIT("+0x10"), VALUE_ONES, &v, NULL), RC_OK);
    assert_int_equal(v, 16);
    assert_int_equal(value_int(SLICE_LIT("-9223372036854775808"), VALUE_ONES, &v, NULL), RC_OK);
    assert_true(v == INT64_MIN);
    assert_int_equal(value_int(SLICE_LIT("-"), VALUE_ONES, &v, NULL), RC_MALFORMED);
    assert_int_equal(value_int(SLICE_LIT("--1"), VALUE_ONES, &v, NULL), RC_MALFORMED);
}

static void limits_are_named(void **state)
{
    static const char *const above[] = {"18446744073709551616", "99999999999999999999999", "1e20",
                                        "1.9e19", "20000000T"};
    uint64_t u = 7;
    int64_t i = 7;
    (void)state;
    for (size_t at = 0; at < ARRAY_LEN(above); at++) {
        struct err err = {0};
        assert_int_equal(value_uint(slice_str(above[at]), VALUE_BYTES, UINT64_MAX, &u, &err),
                         RC_LIMIT);
        assert_string_equal(err.text, "the value must be at most 18446744073709551615");
    }
    struct err err[3] = {0};
    assert_int_equal(value_uint(SLICE_LIT("11"), VALUE_ONES, 10, &u, &err[0]), RC_LIMIT);
    assert_string_equal(err[0].text, "the value must be at most 10");
    assert_int_equal(value_int(SLICE_LIT("9223372036854775808"), VALUE_ONES, &i, &err[1]),
                     RC_LIMIT);
    assert_string_equal(err[1].text, "the value must not be more than 9223372036854775807");
    assert_int_equal(value_int(SLICE_LIT("-9223372036854775809"), VALUE_ONES, &i, &err[2]),
                     RC_LIMIT);
    assert_string_equal(err[2].text, "the value must not be less than -9223372036854775808");
    assert_int_equal(u, 7);
    assert_int_equal(i, 7);
}

static void durations(void **state)
{
    static const struct {
        const char *text;
        int64_t ns;
    } cases[] = {
        {"0", 0},
        {"5s", 5000000000},
        {"5000ms", 5000000000},
        {"1h30m", 5400000000000},
        {"1h 30m", 5400000000000},
        {"30d", 30 * 86400000000000},
        {"5 s", 5000000000},
        {"\"5s\"\r", 5000000000},
        {"1.5h", 5400000000000},
        {".5s", 500000000},
        {"1.s", 1000000000},
        {"-1ms", -1000000},
        {"+2us", 2000},
        {"3\xc2\xb5s", 3000},
        {"3\xce\xbcs", 3000},
        {"0.12345678901234567890123s", 123456789},
        {"9223372036854775807ns", INT64_MAX},
    };
    static const struct {
        const char *text;
        enum rc rc;
        const char *why;
    } bad[] = {
        {"5", RC_MALFORMED,
         "the duration has no unit: write 5s for seconds, or use ms, m, h or d (days)"},
        {"9223372036854775808ns", RC_LIMIT, "the duration must be at most 292 years"},
        {"9999999999999h", RC_LIMIT, "the duration must be at most 292 years"},
        {"2562047h48m", RC_LIMIT, "the duration must be at most 292 years"},
        {"99999999999999999999999s", RC_LIMIT, "the duration must be at most 292 years"},
        {"", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {"s", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {".s", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {"5w", RC_MALFORMED, "the largest duration unit is d (days): write 35d"},
        {"1y", RC_MALFORMED, "the largest duration unit is d (days): write 365d"},
        {"5S", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {"-", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {"1s-1s", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
        {"1s5", RC_MALFORMED, "expected a duration, such as 500ms, 90s or 1h30m"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t v = 7;
        if (value_duration(slice_str(cases[i].text), &v, NULL) != RC_OK || v != cases[i].ns)
            fail_msg("%s is %lld", cases[i].text, (long long)v);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        int64_t v = 7;
        struct err err = {0};
        if (value_duration(slice_str(bad[i].text), &v, &err) != bad[i].rc)
            fail_msg("%s", bad[i].text);
        assert_string_equal(err.text, bad[i].why);
        assert_int_equal(v, 7);
    }
}

static void booleans(void **state)
{
    static const char *const yes[] = {"1", "T", "true", "tRUE", "yes", "On", " 'true' "};
    static const char *const no[] = {"0", "f", "False", "N", "off"};
    struct err err = {0};
    bool v = false;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(yes); i++) {
        v = false;
        assert_int_equal(value_bool(slice_str(yes[i]), &v, NULL), RC_OK);
        assert_true(v);
    }
    for (size_t i = 0; i < ARRAY_LEN(no); i++) {
        v = true;
        assert_int_equal(value_bool(slice_str(no[i]), &v, NULL), RC_OK);
        assert_false(v);
    }
    assert_int_equal(value_bool(SLICE_LIT(""), &v, NULL), RC_MALFORMED);
    assert_int_equal(value_bool(SLICE_LIT("2"), &v, &err), RC_MALFORMED);
    assert_string_equal(err.text, "expected true or false");
}

static void strict_digits(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        unsigned base;
        enum rc rc;
        uint64_t value; /* 7 is the value before the call */
    } cases[] = {
        {"0", 10, RC_OK, 0},
        {"010", 10, RC_OK, 10},
        {"255", 10, RC_OK, 255},
        {"fF", 16, RC_OK, 255},
        {"0", 0, RC_OK, 0},
        {"010", 0, RC_OK, 8},
        {"0x10", 0, RC_OK, 16},
        {"0b11", 0, RC_OK, 3},
        {"256", 10, RC_LIMIT, 7},
        {"18446744073709551616", 10, RC_LIMIT, 7},
        {"", 10, RC_MALFORMED, 7},
        {"+1", 10, RC_MALFORMED, 7},
        {" 1", 10, RC_MALFORMED, 7},
        {"1a", 10, RC_MALFORMED, 7},
        {"1_0", 0, RC_MALFORMED, 7},
        {"0x1", 16, RC_MALFORMED, 7},
        {"0x", 0, RC_MALFORMED, 7},
        {"08", 0, RC_MALFORMED, 7},
        {"18446744073709551616x", 10, RC_MALFORMED, 7},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        uint64_t v = 7;
        assert_int_equal(value_digits(slice_str(cases[i].text), cases[i].base, 255, &v),
                         cases[i].rc);
        assert_int_equal(v, cases[i].value);
    }
}

static void hexadecimal_bytes_are_read_back(void **state)
{
    (void)state;
    char text[5];
    uint8_t bytes[2];
    value_hex_write(SLICE_LIT("\x0a\xff"), text);
    assert_string_equal(text, "0aff");
    assert_true(value_hex_read(SLICE_LIT("0aFF"), 2, bytes));
    assert_memory_equal(bytes, "\x0a\xff", 2);
    assert_false(value_hex_read(SLICE_LIT("0af"), 2, bytes));
    assert_false(value_hex_read(SLICE_LIT("0afg"), 2, bytes));
    for (unsigned byte = 0; byte < 256; byte++) {
        char expected[3];
        snprintf(expected, sizeof(expected), "%02x", byte);
        value_hex_write(slice_of(&(uint8_t){(uint8_t)byte}, 1), text);
        assert_string_equal(text, expected);
    }
    value_hex_write((struct slice){0}, text);
    assert_string_equal(text, "ff");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whole_numbers_in_every_spelling),
        cmocka_unit_test(what_is_no_whole_number),
        cmocka_unit_test(sizes),
        cmocka_unit_test(numbers_of_time),
        cmocka_unit_test(signed_numbers),
        cmocka_unit_test(limits_are_named),
        cmocka_unit_test(durations),
        cmocka_unit_test(booleans),
        cmocka_unit_test(strict_digits),
        cmocka_unit_test(hexadecimal_bytes_are_read_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
