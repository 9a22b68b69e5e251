/* A changed byte is found in its line; a file that was cut is only incomplete. */
#include "server/audit/reader.h"

#include "core/base/mem.h"
#include "sample.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <unistd.h>

struct outcome {
    enum rc rc;
    size_t records;
    size_t first_bad; /* 0 if there is no bad line */
};

static void on_flaw(void *arg, const struct audit_flaw *flaw)
{
    struct outcome *o = arg;
    if (!flaw->harmless && o->first_bad == 0)
        o->first_bad = flaw->line;
}

static struct outcome read_all(struct slice content)
{
    struct outcome o = {0};
    AUTO(audit_reader_fini) struct audit_reader r = {.on_flaw = on_flaw, .arg = &o};
    struct audit_record record;
    int fd = sample_file(content);
    AUTO(mem_free_at) char *path = mem_printf("/proc/self/fd/%d", fd);
    audit_names_add(&r.files, path);
    while ((o.rc = audit_reader_next(&r, &record, NULL)) == RC_OK)
        o.records++;
    close(fd);
    return o;
}

static void test_a_change_of_any_byte_is_found_in_its_line(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    struct audit_end ends[SAMPLE_LINES];
    sample_make(&text, ends);
    for (size_t at = 0, line = 1; at < text.n; at++) {
        line += at == ends[line - 1].size;
        text.p[at] ^= 0x41;
        struct outcome o = read_all(buf_slice(&text));
        assert_int_equal(o.rc, RC_END);
        assert_int_equal(o.first_bad, line);
        text.p[at] ^= 0x41;
    }
}

static void test_a_file_cut_at_any_byte_has_no_bad_line(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    struct audit_end ends[SAMPLE_LINES];
    sample_make(&text, ends);
    for (size_t n = 1, whole = 0; n <= text.n; n++) {
        whole +=
            whole < SAMPLE_LINES && n + 1 == ends[whole].size; /* only the newline is missing */
        struct outcome o = read_all(slice_of(text.p, n));
        assert_int_equal(o.rc, whole > 0 ? RC_END : RC_FOREIGN);
        assert_int_equal(o.records, whole);
        assert_int_equal(o.first_bad, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_change_of_any_byte_is_found_in_its_line),
        cmocka_unit_test(test_a_file_cut_at_any_byte_has_no_bad_line),
    };
    return cmocka_run_group_tests_name("reader", tests, NULL, NULL);
}
