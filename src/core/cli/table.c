#include "core/cli/table.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <ctype.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

void table_init(struct text_table *b, const char *const *head, size_t columns)
{
    must(columns > 0 && columns <= TABLE_COLUMNS_MAX);
    *b = (struct text_table){.head = head, .columns = columns};
}

void table_fini(struct text_table *b)
{
    for (size_t i = 0; i < b->cells_n; i++)
        buf_fini(&b->cells[i]);
    free(b->cells);
    *b = (struct text_table){0};
}

struct buf *table_cell(struct text_table *b)
{
    b->cells = mem_realloc(b->cells, (b->cells_n + 1) * sizeof(*b->cells));
    b->cells[b->cells_n] = (struct buf){0};
    return &b->cells[b->cells_n++];
}

/* Return the display width, counting one column per UTF-8 character. */
static size_t width_of(struct slice s)
{
    size_t n = 0;
    for (size_t i = 0; i < s.n; i++)
        n += (s.p[i] & 0xc0) != 0x80;
    return n;
}

static void line(const size_t *widths, size_t n, const char *const ends[3], struct buf *out)
{
    for (size_t c = 0; c < n; c++) {
        buf_append_str(out, c == 0 ? ends[0] : ends[1]);
        for (size_t i = 0; i < widths[c] + 2; i++)
            buf_append_str(out, "─");
    }
    buf_printf(out, "%s\n", ends[2]);
}

static void spaces(size_t n, struct buf *out)
{
    while (n-- > 0)
        buf_append_u8(out, ' ');
}

/* Append the name in upper case, with underscores replaced by spaces. */
static void capitals(const char *name, struct buf *out)
{
    for (; *name; name++)
        buf_append_u8(out, (uint8_t)(*name == '_' ? ' ' : toupper(*name)));
}

static void head(const struct text_table *b, const size_t *widths, struct buf *out)
{
    for (size_t c = 0; c < b->columns; c++) {
        size_t room = widths[c] - strlen(b->head[c]);
        buf_append_str(out, "│ ");
        spaces(room / 2, out);
        capitals(b->head[c], out);
        spaces(room - room / 2 + 1, out);
    }
    buf_append_str(out, "│\n");
}

static void measure(const struct text_table *b, size_t widths[TABLE_COLUMNS_MAX])
{
    for (size_t c = 0; c < b->columns; c++) {
        widths[c] = strlen(b->head[c]);
        for (size_t i = c; i < b->cells_n; i += b->columns) {
            size_t w = width_of(buf_slice(&b->cells[i]));
            widths[c] = w > widths[c] ? w : widths[c];
        }
    }
}

void table_draw(const struct text_table *b, struct buf *out)
{
    static const char *const top[] = {"┌", "┬", "┐"};
    static const char *const middle[] = {"├", "┼", "┤"};
    static const char *const bottom[] = {"└", "┴", "┘"};
    size_t widths[TABLE_COLUMNS_MAX];
    must(b->columns > 0);
    measure(b, widths);
    line(widths, b->columns, top, out);
    head(b, widths, out);
    if (b->cells_n > 0)
        line(widths, b->columns, middle, out);
    for (size_t i = 0; i < b->cells_n; i++) {
        struct slice cell = buf_slice(&b->cells[i]);
        buf_append_str(out, "│ ");
        spaces(widths[i % b->columns] - width_of(cell), out);
        buf_append_slice(out, cell);
        buf_append_str(out, (i + 1) % b->columns == 0 ? " │\n" : " ");
    }
    line(widths, b->columns, bottom, out);
}

/* Return the width of a table, including its borders and padding. */
static size_t total_width(const size_t *widths, size_t n)
{
    size_t total = 1;
    for (size_t c = 0; c < n; c++)
        total += widths[c] + 3;
    return total;
}

static size_t row_width(const struct text_table *b, size_t row)
{
    size_t widest = 0;
    for (size_t c = 0; c < b->columns; c++) {
        size_t w = width_of(buf_slice(&b->cells[row * b->columns + c]));
        widest = w > widest ? w : widest;
    }
    return widest;
}

/* Draw n rows transposed: each row becomes a column, to the right of a column of headings.
 * widths[0] is the width of the headings. */
static void draw_turned(const struct text_table *b, size_t first, const size_t *widths, size_t n,
                        struct buf *out)
{
    static const char *const top[] = {"┌", "┬", "┐"};
    static const char *const bottom[] = {"└", "┴", "┘"};
    line(widths, n + 1, top, out);
    for (size_t c = 0; c < b->columns; c++) {
        buf_append_str(out, "│ ");
        capitals(b->head[c], out);
        spaces(widths[0] - strlen(b->head[c]), out);
        for (size_t i = 0; i < n; i++) {
            struct slice cell = buf_slice(&b->cells[(first + i) * b->columns + c]);
            buf_append_str(out, " │ ");
            buf_append_slice(out, cell);
            spaces(widths[i + 1] - width_of(cell), out);
        }
        buf_append_str(out, " │\n");
    }
    line(widths, n + 1, bottom, out);
}

void table_draw_within(const struct text_table *b, size_t columns, struct buf *out)
{
    size_t widths[TABLE_COLUMNS_MAX];
    size_t rows = b->cells_n / b->columns;
    measure(b, widths);
    if (rows == 0 || total_width(widths, b->columns) <= columns) {
        table_draw(b, out);
        return;
    }
    widths[0] = 0;
    for (size_t c = 0; c < b->columns; c++)
        widths[0] = strlen(b->head[c]) > widths[0] ? strlen(b->head[c]) : widths[0];
    for (size_t first = 0, n = 0; first < rows; first += n) {
        for (n = 0; first + n < rows && n + 1 < TABLE_COLUMNS_MAX; n++) {
            widths[n + 1] = row_width(b, first + n);
            if (n > 0 && total_width(widths, n + 2) > columns)
                break;
        }
        draw_turned(b, first, widths, n, out);
    }
}

size_t table_terminal_width(void)
{
    struct winsize size = {0};
    bool known = isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0;
    return known && size.ws_col > 0 ? size.ws_col : SIZE_MAX;
}

/* Draw the first column, followed by the columns in the range [from, to). */
static void draw_columns(const struct text_table *b, const size_t *widths, size_t from, size_t to,
                         struct buf *out)
{
    for (size_t row = 0; row <= b->cells_n / b->columns; row++) { /* row 0 is the heading */
        for (size_t c = 0; c < to; c = c == 0 ? from : c + 1) {
            struct slice cell =
                row > 0 ? buf_slice(&b->cells[(row - 1) * b->columns + c]) : slice_str(b->head[c]);
            if (c + 1 < b->columns)
                spaces(widths[c] - width_of(cell), out);
            if (row > 0)
                buf_append_slice(out, cell);
            else
                capitals(b->head[c], out);
            buf_append_str(out, c + 1 < to ? "  " : "\n");
        }
    }
}

void table_columns_within(const struct text_table *b, size_t columns, struct buf *out)
{
    size_t widths[TABLE_COLUMNS_MAX];
    size_t from = 1;
    must(b->columns > 0);
    measure(b, widths);
    do {
        size_t to = from;
        for (size_t used = widths[0]; to < b->columns; to++) {
            used += 2 + widths[to];
            if (used > columns && to > from)
                break;
        }
        if (from > 1)
            buf_append_u8(out, '\n');
        draw_columns(b, widths, from, to, out);
        from = to;
    } while (from < b->columns);
}

void table_columns(const struct text_table *b, struct buf *out)
{
    table_columns_within(b, SIZE_MAX, out);
}

void table_lines(const struct text_table *b, struct buf *out)
{
    must(b->columns > 0);
    for (size_t i = 0; i < b->cells_n; i++) {
        buf_append_slice(out, buf_slice(&b->cells[i]));
        buf_append_str(out, (i + 1) % b->columns == 0 ? "\n" : ", ");
    }
}
