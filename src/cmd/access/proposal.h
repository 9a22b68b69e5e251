/* proposal - what `moat access plan` and `moat access apply` share: making and printing a plan. */
#ifndef MOAT_CMD_ACCESS_PROPOSAL_H
#define MOAT_CMD_ACCESS_PROPOSAL_H

#include "cmd/access/connect.h"
#include "cmd/access/input.h"

/* Call access_connect_or_recover and access_proposal_make. Returns false after printing an error;
 * the exit status is then 2. */
MUST_USE bool access_propose(struct access_proposal *p, const struct cli *cli, bool recover);

/* Print the differences and the notes, and on standard error the warnings. */
void access_proposal_print(const struct access_proposal *p);
/* Print the last line, which starts with `done`. NULL means that nothing changes. */
void access_proposal_print_summary(const struct access_proposal *p, const char *done);
/* Append what access_proposal_print prints as members of the open object, with the refusals. */
void access_proposal_json(const struct access_proposal *p, struct json_writer *w);

void access_print_remarks(const struct access_remarks *r, const char *label, FILE *to);
void access_put_remarks(struct json_writer *w, const char *name, const struct access_remarks *r);

#endif
