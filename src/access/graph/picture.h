/* picture - draws an access graph as SVG, in three columns: credential, endpoint and key prefix.
 *
 * Each user has a band of its own, so arrows never cross. Users who have the same rights and no SSH
 * keys share a band. A long list ends with an entry whose tooltip has the rest. */
#ifndef MOAT_ACCESS_GRAPH_PICTURE_H
#define MOAT_ACCESS_GRAPH_PICTURE_H

#include "access/graph/graph.h"

#define PICTURE_NAMES_MAX  4  /* boxes for the users who share a band */
#define PICTURE_RIGHTS_MAX 12 /* boxes for the rights of one credential */

/* The colors of boxes, by which a style sheet can select them. */
#define PICTURE_FILL_PLAIN "#f6f8fa"
#define PICTURE_FILL_SSH   "#ddf4ff"
#define PICTURE_FILL_WIDE  "#fff8c5" /* a right that covers every key */

/* Append a whole image. */
void access_picture(const struct access_graph *g, struct buf *out);

/* Append an element of at most bytes_max bytes, for an HTML page, and return the number of users
 * who did not fit. bytes_max is at least 4096. */
size_t access_picture_inline(const struct access_graph *g, size_t bytes_max, struct buf *out);

#endif
