/* graph - who can reach what on a hub, as a text or as a picture. Both are appended. */
#ifndef MOAT_SSH_POLICY_GRAPH_H
#define MOAT_SSH_POLICY_GRAPH_H

#include "ssh/policy/survey.h"

/* Each place, and below it the keys that reach it, with the line that lets them. */
void permit_graph_text(const struct permit_survey *s, struct buf *out);
/* Keys on the left, places on the right, and arrows between. */
void permit_graph_svg(const struct permit_survey *s, struct buf *out);

#endif
