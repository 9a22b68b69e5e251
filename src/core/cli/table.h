/* table - draws a table with lines around it, as etcdctl's "-w table" does
 * (olekukonko/tablewriter). */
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
struct buf *table_cell(struct text_table *b); /* the next cell, empty; valid until the next call */

void table_draw(const struct text_table *b, struct buf *out);
/* The same for a terminal of this width: if it is too narrow, rows become columns. */
void table_draw_within(const struct text_table *b, size_t columns, struct buf *out);
/* The width of standard output if it is a terminal, else unlimited. */
size_t table_terminal_width(void);
/* The same without lines, with the last column left-aligned: for people, in the simple format. */
void table_columns(const struct text_table *b, struct buf *out);
/* The same for a terminal of this width: columns that do not fit continue below, after the first
 * column again. */
void table_columns_within(const struct text_table *b, size_t columns, struct buf *out);
/* The rows only, with commas: the simple format. */
void table_lines(const struct text_table *b, struct buf *out);

#endif
