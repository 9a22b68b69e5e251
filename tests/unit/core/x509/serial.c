/* Serial numbers are written in decimal, and read in every form that programs print them in. */
#include "core/x509/serial.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void reads(const char *text, const char *bytes, size_t n, const char *decimal)
{
    struct pki_serial s = {0};
    struct buf out = {0};
    assert_int_equal(pki_serial_read(slice_str(text), &s), RC_OK);
    assert_int_equal(s.n, n);
    assert_memory_equal(s.p, bytes, n);
    pki_serial_write(slice_of(s.p, s.n), &out);
    assert_true(slice_eq(buf_slice(&out), slice_str(decimal)));
    buf_fini(&out);
}

static void a_number_is_read_in_each_form(void **state)
{
    (void)state;
    reads("4660", "\x12\x34", 2, "4660");
    reads("0x1234", "\x12\x34", 2, "4660");
    reads("12:34", "\x12\x34", 2, "4660");
    reads("0", "", 0, "0");
    reads("1461501637330902918203684832716283019655932542975",
          "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", 20,
          "1461501637330902918203684832716283019655932542975");
}

static void what_is_no_serial_number_is_refused(void **state)
{
    static const char *const texts[] = {
        "",
        "0x",
        "-1",
        "12a4",
        "1 2",
        ":12",
        "1461501637330902918203684832716283019655932542976",
        "0x111111111111111111111111111111111111111111111111111111111111111111111111111111111111",
    };
    struct pki_serial s = {0};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_int_equal(pki_serial_read(slice_str(texts[i]), &s), RC_MALFORMED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_number_is_read_in_each_form),
        cmocka_unit_test(what_is_no_serial_number_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
