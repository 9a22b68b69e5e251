/* graph - shows which keys can reach which addresses on a hub, as text or as SVG. */
#ifndef MOAT_SSH_POLICY_GRAPH_H
#define MOAT_SSH_POLICY_GRAPH_H

#include "ssh/policy/survey.h"

/* Append each address, followed by the keys that can reach it and the rule that allows each key. */
void permit_graph_text(const struct permit_survey *s, struct buf *out);
/* Append an SVG image with keys on the left, addresses on the right, and an arrow for each allowed
 * connection. */
void permit_graph_svg(const struct permit_survey *s, struct buf *out);

#endif
