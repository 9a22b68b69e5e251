/* proposal - what `moat access plan` shows and `moat access apply` executes: the differences
 * between a cluster and a file, the steps, and everything that can be checked before the first
 * step. */
#ifndef MOAT_ACCESS_CLUSTER_PROPOSAL_H
#define MOAT_ACCESS_CLUSTER_PROPOSAL_H

#include "access/cluster/caller.h"
#include "access/cluster/diff.h"
#include "access/cluster/execute.h"
#include "access/cluster/review.h"
#include "access/rights/proof.h"
#include "setup/connect/connection.h"

#define BCRYPT_BYTES_MAX 72u /* servers refuse to set a longer password */

struct access_connection {
    struct connection link;
    struct access_cluster cluster;
    /* For suggested commands: the connection flags that were given, without secrets. Each has a
     * blank before it. */
    const char *ctl_flags;
};
void access_disconnect(struct access_connection *c);

/* Set the file and the options, and leave the rest zero. Do not move the struct afterwards. */
struct access_proposal {
    const struct access_file *file; /* not owned */
    bool prune;
    bool strict;              /* refuse a file that would not hold completely in this cluster */
    bool raise_level;         /* the cluster's feature level may be raised */
    const char *password_dir; /* a file for each user; may be NULL */
    bool track;               /* withdraw what earlier runs with this option have given */
    const char *ticket;       /* see access/cluster/tracking.h; may be NULL */

    size_t passwords_set;
    size_t passwords_ended;
    bool *has_password_file; /* for each user of target.after */
    struct slice record;     /* with `track`, the name of the role that has the record */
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

/* Add the failed tests of the file to the refusals. */
void access_proposal_note_failures(struct access_proposal *p, const struct access_proof *proof);

/* Compare the file with the cluster, which must have been read into p->connection. Changes nothing
 * in the cluster. Fails for a failed request or an invalid password file, but not for a refusal. */
MUST_USE enum rc access_proposal_make(struct access_proposal *p, struct err *err);

/* Execute the steps, and then enable authentication if the proposal says so. Set only e->progress
 * and e->arg. A refusal to enable it is not a failure: p->connection.cluster.auth_enabled has the
 * result. */
MUST_USE enum rc access_proposal_apply(struct access_proposal *p, struct access_execution *e,
                                       struct err *err);

/* Check the files of p->password_dir, if it is set. With `write`, also set each password that
 * differs, and count it in p->passwords_set; authentication must be enabled for that. */
MUST_USE enum rc access_passwords_sync(struct access_proposal *p, bool write, struct err *err);

#endif
