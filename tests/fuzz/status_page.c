/* fuzz: doctor/status */
/* Any bytes as every text of the status page, and as its numbers: the escaped text is inert, and
 * the page is valid UTF-8, small, and has the same elements as with a harmless text. */
#include "../unit/doctor/status/full_view.h"
#include "core/base/must.h"
#include "core/text/utf8.h"
#include "doctor/status/html.h"
#include "doctor/status/page.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_escaped(struct slice text, size_t max)
{
    AUTO(buf_fini) struct buf out = {0};
    bool whole = html_text(text, max, &out);
    must(out.n <= max + (whole ? 0 : strlen(HTML_ELLIPSIS)));
    must(!whole || out.n >= text.n);
    must(utf8_valid(buf_slice(&out)));
    for (size_t i = 0; i < out.n; i++) {
        const struct slice rest = slice_skip(buf_slice(&out), i);
        must(out.p[i] >= ' ' && !strchr("<>\"'\x7f", out.p[i]));
        must(out.p[i] != '&' || memchr(rest.p, ';', rest.n < 6 ? rest.n : 6));
        /* U+202A to U+202E change the writing direction. */
        must(!slice_has_prefix(rest, SLICE_LIT("\xe2\x80")) || rest.p[2] < 0xaa ||
             rest.p[2] > 0xae);
    }
}

static size_t count_tags(struct slice text, double number, size_t members)
{
    static struct view view;
    AUTO(buf_fini) struct buf page = {0};
    size_t tags = 0;
    full_view(text, number, &view);
    view.members_n = members;
    for (size_t i = 0; i < view.findings_n && text.n > 100; i++)
        view.findings[i].fix.n = 100; /* a longer fix may be replaced by other elements */
    page_render(&view, PAGE_LIVE, FULL_VIEW_TIME, &page);
    must(page.n <= PAGE_BYTES_MAX && utf8_valid(buf_slice(&page)));
    for (size_t i = 0; i < page.n; i++)
        tags += page.p[i] == '<';
    return tags;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    double number;
    if (size < sizeof(number) + 2)
        return 0;
    memcpy(&number, data, sizeof(number));
    const struct slice text = slice_skip(slice_of(data, size), sizeof(number));
    check_escaped(text, data[0]);
    check_escaped(text, SIZE_MAX / 2);
    size_t members = VIEW_MEMBERS_MAX - data[1] % VIEW_MEMBERS_MAX;
    must(count_tags(text, number, members) == count_tags(SLICE_LIT("a"), number, members));
    return 0;
}
