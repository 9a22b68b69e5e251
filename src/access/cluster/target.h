/* target - the users and rights that a cluster has after an access file was applied.
 *
 * The target is more than the file. Users that the file does not list stay unless they are pruned,
 * and what `moat init`, `moat invite` and `moat join` rely on always stays. */
#ifndef MOAT_ACCESS_CLUSTER_TARGET_H
#define MOAT_ACCESS_CLUSTER_TARGET_H

#include "access/cluster/state.h"

/* Followed by a number, begins the name of a role or user that exists only during an apply. */
#define ACCESS_TEMPORARY_PREFIX "moat-apply-"

/* A user of the cluster that the file does not list. */
struct access_unlisted {
    const struct access_user *user; /* in the model `before` */
    const char *needed;             /* why the user is never pruned, as "it ..."; otherwise NULL */
    bool deleted;
};

struct access_target {
    struct access_model before;
    struct access_model after;
    const struct access_unlisted *unlisted;
    size_t unlisted_n;
    struct pb_limits_document limits;
    /* The document to use until the pruned users are gone, so that they stay limited. */
    struct pb_limits_document interim_limits;
};

struct access_target_options {
    bool prune;
    bool needs_root; /* add the user root, without which authentication cannot be enabled */
    /* For each user of the cluster, whether to delete the user if unlisted. May be NULL. */
    const bool *withdrawn;
    bool keeps_settings; /* ignore the file's `limits`, `tenants` and `audit` */
};

/* The result borrows from the cluster, the file's model and the arena. */
struct access_target access_target_of(const struct access_cluster *c,
                                      const struct access_model *file,
                                      struct access_target_options opt, struct arena *a);

bool access_is_temporary(struct slice name);

/* Return true for the user of an open invitation. */
bool access_is_invitation(const struct access_cluster *c, const struct access_user *u);

/* Return a user's grants sorted by range, with the modes of equal ranges combined. */
struct access_grant *access_distinct_grants(const struct access_user *u, struct arena *a,
                                            size_t *n);

#endif
