/* review - finds, before the first change, why a plan must not be applied, and what its operator
 * should know. Nothing here does I/O. */
#ifndef MOAT_ACCESS_CLUSTER_REVIEW_H
#define MOAT_ACCESS_CLUSTER_REVIEW_H

#include "access/cluster/target.h"
#include "access/file/file.h"
#include "core/base/buf.h"

/* Sentences that are safe to print, each followed by a NUL. {0} is an empty list. */
struct access_remarks {
    struct buf text;
    size_t n;
};

void access_remarks_fini(struct access_remarks *r);
void access_remark(struct access_remarks *r, const char *fmt, ...) PRINTF(2, 3);
/* Pass NULL to get the first sentence. Returns NULL after the last. */
const char *access_remarks_next(const struct access_remarks *r, const char *previous);

struct access_review {
    const struct access_file *file;
    const struct access_cluster *cluster;
    const struct access_target *target;
    struct arena *arena;
};

/* Add a refusal if the caller, the user root or the cluster's CA would lose the role root. `caller`
 * is empty if the caller's name is unknown; then nobody may lose that role. */
void access_review_lockout(const struct access_review *r, struct slice caller,
                           struct access_remarks *out);

/* Add a refusal if the caller would get a lower limit on its connections. If `caller` is empty,
 * that holds for every root user. */
void access_review_connections(const struct access_review *r, struct slice caller,
                               struct access_remarks *out);

/* Name each line of the file that this server cannot enforce. */
void access_review_unenforced(const struct access_review *r, struct access_remarks *out);

/* Add a refusal for each user name that this server does not accept, or that is reserved. */
void access_review_names(const struct access_review *r, struct access_remarks *out);

/* Name the users that stay without being in the file, and for whom an `only` test would fail. Those
 * that are never pruned go to `notes`. */
void access_review_unlisted(const struct access_review *r, struct access_remarks *failures,
                            struct access_remarks *notes);

/* Warn of each trusted proxy that will not have the role root, and name the tests that it breaks.
 */
void access_review_proxies(const struct access_review *r, struct access_remarks *failures,
                           struct access_remarks *warnings);

/* Return true if the target's limits cannot be set at the cluster's feature level. */
bool access_needs_level(const struct access_cluster *c, const struct access_target *t);

/* Add a refusal unless every member supports the level and `may_raise` is set. `ctl_flags` are the
 * connection flags for a suggested command, each with a blank before it. */
void access_review_level(const struct access_review *r, const struct pb_level_response *levels,
                         bool may_raise, const char *ctl_flags, struct access_remarks *out);

/* Warn if the users can fill the server's quota without exceeding their limits. */
void access_review_quota(const struct access_review *r, const struct pb_diagnose_response *server,
                         struct access_remarks *out);

#endif
