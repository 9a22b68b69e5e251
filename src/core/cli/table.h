/* table - draws a table with borders, like etcdctl's "-w table" (olekukonko/tablewriter). */
#ifndef MOAT_CORE_CLI_TABLE_H
#define MOAT_CORE_CLI_TABLE_H

#include "core/base/buf.h"

#define TABLE_COLUMNS_MAX 16

struct text_table {
    const char *const *head;
    size_t columns;
    struct buf *cells; /* row by row */
    size_t cells_n;
};

void table_init(struct text_table *b, const char *const *head, size_t columns);
void table_fini(struct text_table *b);
/* Add an empty cell and return it. The pointer is valid until the next call. */
struct buf *table_cell(struct text_table *b);

void table_draw(const struct text_table *b, struct buf *out);
/* Like table_draw, but swaps rows and columns if the table is wider than `columns` characters. */
void table_draw_within(const struct text_table *b, size_t columns, struct buf *out);
/* Return the width of the terminal on standard output. The width is unlimited for other outputs. */
size_t table_terminal_width(void);
/* Draw the table without borders and with the last column left-aligned, for the simple format. */
void table_columns(const struct text_table *b, struct buf *out);
/* Like table_columns, for a terminal that is `columns` characters wide. Columns that do not fit are
 * printed in another table below, which repeats the first column. */
void table_columns_within(const struct text_table *b, size_t columns, struct buf *out);
/* Append only the rows, with comma-separated cells, as in etcdctl's simple format. */
void table_lines(const struct text_table *b, struct buf *out);

#endif
