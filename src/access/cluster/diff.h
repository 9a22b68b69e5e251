/* diff - the differences between two sets of effective rights, as `moat access plan` prints them.
 *
 * A change is a gain if somebody can do more afterwards. So a higher or removed limit is a gain,
 * and so is turning `tenants` or `audit` off. */
#ifndef MOAT_ACCESS_CLUSTER_DIFF_H
#define MOAT_ACCESS_CLUSTER_DIFF_H

#include "access/rights/model.h"
#include "core/text/json_write.h"

#define ACCESS_DIFF_NEEDS_PRUNE "not in the file; removed with --prune"

/* All strings are safe to print. */
struct access_change {
    bool gain;
    struct slice user; /* empty if the change concerns all users */
    const char *right; /* one word, such as "read", "may" or "limit" */
    const char *what;  /* such as the keys, or the old and the new value */
    const char *note;  /* may be NULL */
    struct key_set keys;
    bool setting;  /* a limit or a switch, not a right */
    bool lifted;   /* a limit is removed, or a switch is turned off */
    bool withheld; /* the change is made only with --prune */
};

/* Initialize `arena`, which holds the changes' contents, and leave the rest zero. */
struct access_diff {
    struct arena *arena;
    struct access_change *v;
    size_t n;
};

void access_diff_add(struct access_diff *d, struct access_change change);

/* Add the changes of the settings and of each user. */
void access_diff_models(struct access_diff *d, const struct access_model *before,
                        const struct access_model *after);

/* Add what a user would lose if it were pruned. */
void access_diff_withheld(struct access_diff *d, const struct access_user *u);

/* Count the gains or the losses that are not withheld. */
size_t access_diff_count(const struct access_diff *d, bool gain);

void access_diff_text(const struct access_diff *d, struct buf *out);
/* Append the member "changes" to the open object. */
void access_diff_json(const struct access_diff *d, struct json_writer *w);

#endif
