/* proposal - what `moat access plan` shows and `moat access apply` executes: the differences
 * between a cluster and a file, the steps, and everything that can be checked before the first
 * step. */
#ifndef MOAT_CMD_ACCESS_PROPOSAL_H
#define MOAT_CMD_ACCESS_PROPOSAL_H

#include "access/cluster/caller.h"
#include "access/cluster/diff.h"
#include "access/cluster/review.h"
#include "access/cluster/steps.h"
#include "cmd/access/connect.h"
#include "cmd/access/input.h"

/* Set the options, and leave the rest zero. The struct must not be moved afterwards. */
struct access_proposal {
    bool applying; /* false for plan, which must not change the cluster */
    bool prune;
    bool strict;      /* refuse a file that would not hold completely in this cluster */
    bool raise_level; /* the cluster's feature level may be raised */

    struct access_input input;
    struct access_connection connection;
    struct access_caller caller;
    bool enables_auth; /* authentication is disabled, and the caller would have root with it */
    struct access_target target;
    struct access_steps steps;
    struct access_diff diff;
    struct access_remarks notes;
    struct access_remarks warnings;
    struct access_remarks refusals; /* why the steps must not be executed */
    struct arena arena;
};

void access_proposal_fini(struct access_proposal *p);

/* Add the failures of access_input_prove to the refusals. */
void access_proposal_note_failures(struct access_proposal *p);

/* Connect to the cluster, and compare it with p->input, which must be open. Returns false after
 * printing an error; the exit status is then 2. */
MUST_USE bool access_proposal_make(struct access_proposal *p, const struct cli *cli);

/* Print the differences and the notes, and on standard error the warnings. */
void access_proposal_print(const struct access_proposal *p);
/* Print the last line, which starts with `done`. NULL means that nothing changes. */
void access_proposal_print_summary(const struct access_proposal *p, const char *done);
/* Append what access_proposal_print prints as members of the open object, with the refusals. */
void access_proposal_json(const struct access_proposal *p, struct json_writer *w);

void access_print_remarks(const struct access_remarks *r, const char *label, FILE *to);
void access_put_remarks(struct json_writer *w, const char *name, const struct access_remarks *r);

#endif
