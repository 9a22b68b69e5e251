/* Whatever a crash leaves after the checkpoint, the tail ends with the last line before the
 * damage. */
#include "sample.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <unistd.h>

static struct audit_tail tail_of(struct slice content, const struct audit_checkpoint *known)
{
    struct audit_tail t;
    int fd = sample_file(content);
    assert_int_equal(audit_tail_read(fd, known, &t), RC_OK);
    assert_int_equal(t.end.size + t.torn_bytes, content.n);
    close(fd);
    return t;
}

static void assert_ends_before(const struct audit_tail *t, const struct audit_end *ends, size_t at)
{
    struct audit_end wanted = {0};
    for (size_t i = 0; i < SAMPLE_LINES && ends[i].size <= at; i++)
        wanted = ends[i];
    assert_int_equal(t->end.size, wanted.size);
    assert_string_equal(t->end.hash, wanted.hash);
    assert_int_equal(audit_position_cmp(t->end.at, wanted.at), 0);
}

static void test_a_file_cut_at_any_byte_ends_with_a_whole_line(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    struct audit_end ends[SAMPLE_LINES];
    sample_make(&text, ends);
    const struct audit_checkpoint known = {.end = ends[1]};
    for (size_t n = 0; n <= text.n; n++) {
        struct audit_tail with = tail_of(slice_of(text.p, n), &known);
        struct audit_tail without = tail_of(slice_of(text.p, n), NULL);
        assert_ends_before(&with, ends, n);
        assert_ends_before(&without, ends, n);
        assert_int_equal(with.continues, n >= ends[1].size);
    }
}

static void test_lines_after_a_hole_are_given_up(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    struct audit_end ends[SAMPLE_LINES];
    sample_make(&text, ends);
    const struct audit_checkpoint known = {.end = ends[1]};
    for (size_t at = ends[1].size; at < text.n; at++) {
        uint8_t was = text.p[at];
        text.p[at] = 0;
        struct audit_tail t = tail_of(buf_slice(&text), &known);
        assert_ends_before(&t, ends, at);
        text.p[at] = was;
    }
}

/* Reading the hole would take minutes. */
static void test_a_huge_file_is_not_read(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    const off_t hole = (off_t)1 << 40;
    struct audit_end ends[SAMPLE_LINES];
    struct audit_tail t;
    sample_make(&text, ends);
    int fd = sample_file(buf_slice(&text));
    assert_int_equal(pwrite(fd, text.p, text.n, hole), text.n);
    struct audit_checkpoint known = {.end = ends[2]};
    known.end.size += (uint64_t)hole;
    for (int has_checkpoint = 0; has_checkpoint <= 1; has_checkpoint++) {
        assert_int_equal(audit_tail_read(fd, has_checkpoint ? &known : NULL, &t), RC_OK);
        assert_string_equal(t.end.hash, ends[SAMPLE_LINES - 1].hash);
        assert_int_equal(t.torn_bytes, 0);
    }
    close(fd);
}

static void test_a_checkpoint_has_the_documented_bytes(void **state)
{
    (void)state;
    struct audit_checkpoint c = {1, 2, 3, {4, {5, 6, 7}, "8"}};
    const uint8_t wanted[CHANGES_ROW_BYTES] = {
        [0] = 1, [8] = 2, [16] = 3, [24] = 4, [32] = 5, [40] = 6, [44] = 7, [48] = '8'};
    uint8_t row[CHANGES_ROW_BYTES];
    audit_checkpoint_encode(&c, row);
    assert_memory_equal(row, wanted, sizeof(row));
    assert_false(audit_checkpoint_decode(slice_of(wanted, sizeof(wanted) - 1), &c));
    c = (struct audit_checkpoint){0};
    assert_true(audit_checkpoint_decode(slice_of(wanted, sizeof(wanted)), &c));
    audit_checkpoint_encode(&c, row);
    assert_memory_equal(row, wanted, sizeof(row));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_file_cut_at_any_byte_ends_with_a_whole_line),
        cmocka_unit_test(test_lines_after_a_hole_are_given_up),
        cmocka_unit_test(test_a_huge_file_is_not_read),
        cmocka_unit_test(test_a_checkpoint_has_the_documented_bytes),
    };
    return cmocka_run_group_tests_name("tail", tests, NULL, NULL);
}
