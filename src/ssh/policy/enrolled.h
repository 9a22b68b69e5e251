/* enrolled - converts a hub's records (ssh/enrol/records.h) to authorized_keys lines, so that
 * enrolled and hand-written keys pass the same checks. Private to this folder. */
#ifndef MOAT_SSH_POLICY_ENROLLED_H
#define MOAT_SSH_POLICY_ENROLLED_H

#include "ssh/policy/keys.h"

/* Append a struct permit_line with text and number for each key in f, and note the ports in k. */
void permit_enrolled_lines(struct permit_keys *k, const struct permit_file *f, struct buf *out);

#endif
