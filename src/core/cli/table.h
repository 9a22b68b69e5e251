/* table - draws a table with lines around it, as etcdctl's "-w table" does
 * (olekukonko/tablewriter). */
#ifndef MOAT_CORE_CLI_TABLE_H
#define MOAT_CORE_CLI_TABLE_H

#include "core/base/buf.h"

#define BOX_COLUMNS_MAX 16

struct box {
    const char *const *head;
    size_t columns;
    struct buf *cells; /* row by row */
    size_t cells_n;
};

void box_init(struct box *b, const char *const *head, size_t columns);
void box_fini(struct box *b);
struct buf *box_cell(struct box *b); /* the next cell, empty; valid until the next call */

void box_draw(const struct box *b, struct buf *out);
/* The same for a terminal of this width: if it is too narrow, rows become columns. */
void box_draw_within(const struct box *b, size_t columns, struct buf *out);
/* The width of standard output if it is a terminal, else unlimited. */
size_t box_room(void);
/* The same without lines, with the last column left-aligned: for people, in the simple format. */
void box_columns(const struct box *b, struct buf *out);
/* The same for a terminal of this width: columns that do not fit continue below, after the first
 * column again. */
void box_columns_within(const struct box *b, size_t columns, struct buf *out);
/* The rows only, with commas: the simple format. */
void box_lines(const struct box *b, struct buf *out);

#endif
