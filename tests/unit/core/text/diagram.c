/* Texts in a diagram stay text, and fit their boxes. */
#include "core/text/diagram.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect(struct buf *out, const char *part)
{
    buf_append_u8(out, 0);
    if (!strstr((const char *)out->p, part))
        fail_msg("%s", (const char *)out->p);
    buf_clear(out);
}

static void markup_and_invalid_bytes_stay_text(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    diagram_begin_group("</title>&\x1b\xff\xef\xbf\xbf\xc3\xa9\xf0\x9f\x94\x91", &out);
    expect(&out, "<g><title>&#60;/title&#62;&#38;???&#233;&#128273;</title>");
}

static void long_texts_are_shortened(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf out = {0};
    const struct diagram_column narrow = {0, 64};
    diagram_box(narrow, 0, "#fff", "12345", "", &out);
    expect(&out, ">12345<");
    diagram_box(narrow, 0, "#fff", "123456", "", &out);
    expect(&out, ">12345&#8230;<");
    diagram_box(narrow, 0, "#fff", "\xe6\x97\xa5\xe6\x97\xa5\xe6\x97\xa5\xe6\x97\xa5", "", &out);
    expect(&out, ">&#26085;&#26085;&#26085;&#8230;<");
    diagram_strip((struct diagram_column){0, 140, .keeps_ends = true}, 0, "#fff", "read",
                  "/abcdefgh/*", &out);
    expect(&out, ">/ab&#8230;h/*<");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(markup_and_invalid_bytes_stay_text),
        cmocka_unit_test(long_texts_are_shortened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
