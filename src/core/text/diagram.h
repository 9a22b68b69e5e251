/* diagram - draws boxes and arrows as SVG, for the graphs of who can reach what.
 *
 * Texts come from strangers, and may contain any bytes. They are escaped, and shortened to fit
 * their box. Lengths are pixels. The output has no scripts, styles or links. */
#ifndef MOAT_CORE_TEXT_DIAGRAM_H
#define MOAT_CORE_TEXT_DIAGRAM_H

#include "core/base/buf.h"

enum {
    DIAGRAM_MARGIN = 24,
    DIAGRAM_TOP = 60, /* the first row below the heading */
    DIAGRAM_BOX_HEIGHT = 46,
    DIAGRAM_STRIP_HEIGHT = 26,
};

struct diagram_column {
    unsigned x;
    unsigned width;
    bool keeps_ends; /* a long title loses its middle instead of its end */
};

struct diagram_point {
    unsigned x;
    unsigned y;
};

struct diagram_pen {
    const char *name; /* for a legend */
    const char *color;
    bool dashed;
};

/* Okabe and Ito's colors, which people with color blindness can tell apart. */
#define DIAGRAM_BLUE   "#0072b2"
#define DIAGRAM_GREEN  "#009e73"
#define DIAGRAM_RED    "#d55e00"
#define DIAGRAM_PURPLE "#cc79a7"
#define DIAGRAM_GRAY   "#8c959f"

/* Begin an image with a background and a heading. If heading is NULL, begin an element of an HTML
 * page, which has neither. */
void diagram_begin(unsigned width, unsigned height, const char *heading, struct buf *out);
void diagram_end(struct buf *out);

/* The elements of a group share a tooltip, which is never shortened. */
void diagram_begin_group(const char *tooltip, struct buf *out);
void diagram_end_group(struct buf *out);

/* A box with two lines. */
void diagram_box(struct diagram_column c, unsigned y, const char *fill, const char *title,
                 const char *detail, struct buf *out);
/* A box with one line: a word of up to 10 letters, and a title. */
void diagram_strip(struct diagram_column c, unsigned y, const char *fill, const char *word,
                   const char *title, struct buf *out);
void diagram_arrow(const struct diagram_pen *pen, struct diagram_point from,
                   struct diagram_point to, struct buf *out);
void diagram_label(struct diagram_point baseline, const char *text, struct buf *out);
void diagram_rule(struct diagram_column c, unsigned y, struct buf *out); /* a horizontal line */

#endif
