/* diagram - draws boxes and arrows as SVG, for the access graphs.
 *
 * Texts are untrusted and may contain any bytes, so they are escaped, and shortened to fit their
 * box. Lengths are in pixels. The output has no scripts, styles or links. */
#ifndef MOAT_CORE_TEXT_DIAGRAM_H
#define MOAT_CORE_TEXT_DIAGRAM_H

#include "core/base/buf.h"

enum {
    DIAGRAM_MARGIN = 24,
    DIAGRAM_TOP = 60, /* y of the first row below the heading */
    DIAGRAM_BOX_HEIGHT = 46,
    DIAGRAM_STRIP_HEIGHT = 26,
};

struct diagram_column {
    unsigned x;
    unsigned width;
    bool keeps_ends; /* shorten a long title in the middle, not at the end */
};

struct diagram_point {
    unsigned x;
    unsigned y;
};

struct diagram_pen {
    const char *name; /* label in the legend */
    const char *color;
    bool dashed;
};

/* The Okabe-Ito palette, which is safe for color-blind readers. */
#define DIAGRAM_BLUE   "#0072b2"
#define DIAGRAM_GREEN  "#009e73"
#define DIAGRAM_RED    "#d55e00"
#define DIAGRAM_PURPLE "#cc79a7"
#define DIAGRAM_GRAY   "#8c959f"

/* Begin an image with a background and a heading. If `heading` is NULL, begin an SVG element for
 * embedding in HTML, without background or heading. */
void diagram_begin(unsigned width, unsigned height, const char *heading, struct buf *out);
void diagram_end(struct buf *out);

/* The elements of a group share a tooltip, which is never shortened. */
void diagram_begin_group(const char *tooltip, struct buf *out);
void diagram_end_group(struct buf *out);

/* Draw a box with two lines of text: a title and a detail. */
void diagram_box(struct diagram_column c, unsigned y, const char *fill, const char *title,
                 const char *detail, struct buf *out);
/* Draw a box with one line of text: a word of up to 10 characters, and a title. */
void diagram_strip(struct diagram_column c, unsigned y, const char *fill, const char *word,
                   const char *title, struct buf *out);
void diagram_arrow(const struct diagram_pen *pen, struct diagram_point from,
                   struct diagram_point to, struct buf *out);
void diagram_label(struct diagram_point baseline, const char *text, struct buf *out);
void diagram_rule(struct diagram_column c, unsigned y, struct buf *out); /* a horizontal line */

#endif
