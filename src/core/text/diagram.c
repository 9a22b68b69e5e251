#include "core/text/diagram.h"

#include "core/text/utf8.h"

enum { LETTER = 8, PADDING = 12, WORD_WIDTH = 66 };

#define FIRST_WIDE_LETTER 0x1100 /* most code points from here on are two columns wide */

/* Consume the first character and return its code point, or '?' if XML does not allow the
 * character. */
static unsigned take_letter(struct slice *text)
{
    size_t n = utf8_len(*text);
    unsigned code = n > 1 ? text->p[0] & (0xffu >> (n + 1)) : text->p[0];
    for (size_t i = 1; i < n; i++)
        code = code << 6 | (text->p[i] & 0x3fu);
    *text = slice_skip(*text, n ? n : 1);
    return n > 0 && code >= ' ' && (code & 0xfffe) != 0xfffe ? code : '?';
}

static size_t columns_of(unsigned code)
{
    return code < FIRST_WIDE_LETTER ? 1 : 2;
}

/* Append the text, escaped for XML. If the text is too wide, keep its first `head` and last `tail`
 * columns, with an ellipsis in between. */
static void escape(const char *text, size_t head, size_t tail, struct buf *out)
{
    size_t total = 0;
    for (struct slice rest = slice_str(text); rest.n > 0;)
        total += columns_of(take_letter(&rest));
    size_t at = 0;
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        unsigned code = take_letter(&rest);
        bool is_cut = at >= head && total - at > tail;
        if (is_cut)
            buf_append_str(out, "&#8230;");
        else if (code > '~' || code == '<' || code == '>' || code == '&')
            buf_printf(out, "&#%u;", code);
        else
            buf_append_u8(out, (uint8_t)code);
        at += columns_of(code);
        while (is_cut && total - at > tail)
            at += columns_of(take_letter(&rest));
    }
}

void diagram_begin(unsigned width, unsigned height, const char *heading, struct buf *out)
{
    buf_printf(out,
               "<svg %swidth='%u' height='%u' viewBox='0 0 %u %u' font-family='sans-serif' "
               "font-size='13' fill='#1f2328'>\n",
               heading ? "xmlns='http://www.w3.org/2000/svg' " : "", width, height, width, height);
    if (!heading)
        return;
    buf_printf(out,
               "<rect width='%u' height='%u' fill='#ffffff'/>\n"
               "<text x='%d' y='38' font-size='18' font-weight='bold'>",
               width, height, DIAGRAM_MARGIN);
    escape(heading, SIZE_MAX, 0, out);
    buf_append_str(out, "</text>\n");
}

void diagram_end(struct buf *out)
{
    buf_append_str(out, "</svg>\n");
}

void diagram_begin_group(const char *tooltip, struct buf *out)
{
    buf_append_str(out, "<g><title>");
    escape(tooltip, SIZE_MAX, 0, out);
    buf_append_str(out, "</title>");
}

void diagram_end_group(struct buf *out)
{
    buf_append_str(out, "</g>\n");
}

static void frame(struct diagram_column c, unsigned y, unsigned height, const char *fill,
                  struct buf *out)
{
    buf_printf(out,
               "<rect x='%u' y='%u' width='%u' height='%u' rx='6' fill='%s' stroke='#afb8c1'/>",
               c.x, y, c.width, height, fill);
}

static void small_text(unsigned x, unsigned y, const char *text, size_t columns, struct buf *out)
{
    buf_printf(out, "<text x='%u' y='%u' font-size='11' fill='#57606a'>", x, y);
    escape(text, columns, 0, out);
    buf_append_str(out, "</text>");
}

static void title_text(struct diagram_column c, unsigned width, const char *title, struct buf *out)
{
    size_t columns = width / LETTER - 3;
    size_t tail = c.keeps_ends ? columns / 2 : 0;
    escape(title, columns - tail, tail, out);
    buf_append_str(out, "</text>");
}

void diagram_box(struct diagram_column c, unsigned y, const char *fill, const char *title,
                 const char *detail, struct buf *out)
{
    frame(c, y, DIAGRAM_BOX_HEIGHT, fill, out);
    buf_printf(out, "<text x='%u' y='%u' font-family='monospace' font-weight='bold'>",
               c.x + PADDING, y + 19);
    title_text(c, c.width, title, out);
    small_text(c.x + PADDING, y + 36, detail, c.width / LETTER + 4, out);
}

void diagram_strip(struct diagram_column c, unsigned y, const char *fill, const char *word,
                   const char *title, struct buf *out)
{
    frame(c, y, DIAGRAM_STRIP_HEIGHT, fill, out);
    small_text(c.x + PADDING, y + 17, word, 10, out);
    buf_printf(out, "<text x='%u' y='%u' font-family='monospace'>", c.x + PADDING + WORD_WIDTH,
               y + 17);
    title_text(c, c.width - WORD_WIDTH, title, out);
}

void diagram_arrow(const struct diagram_pen *pen, struct diagram_point from,
                   struct diagram_point to, struct buf *out)
{
    unsigned middle = (from.x + to.x) / 2;
    buf_printf(out,
               "<path d='M%u %u C%u %u %u %u %u %u' fill='none' stroke='%s' stroke-width='2'%s/>",
               from.x, from.y, middle, from.y, middle, to.y, to.x - 8, to.y, pen->color,
               pen->dashed ? " stroke-dasharray='4 4'" : "");
    buf_printf(out, "<path d='M%u %u l-9 -4 v8 z' fill='%s'/>", to.x, to.y, pen->color);
}

void diagram_label(struct diagram_point baseline, const char *text, struct buf *out)
{
    buf_printf(out, "<text x='%u' y='%u'>", baseline.x, baseline.y);
    escape(text, SIZE_MAX, 0, out);
    buf_append_str(out, "</text>\n");
}

void diagram_rule(struct diagram_column c, unsigned y, struct buf *out)
{
    buf_printf(out, "<line x1='%u' y1='%u' x2='%u' y2='%u' stroke='#d8dee4'/>\n", c.x, y,
               c.x + c.width, y);
}
