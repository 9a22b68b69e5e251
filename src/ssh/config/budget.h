/* budget - limits the CPU time spent resolving file paths that a user controls.
 *
 * A wildcard can match millions of names, and one path can lead through 40 symbolic links with
 * 2,000 components each. The budget counts the calling thread's CPU time, so a loaded machine or a
 * slow disk does not use it up. All functions accept a NULL budget, which means no limit. */
#ifndef MOAT_SSH_CONFIG_BUDGET_H
#define MOAT_SSH_CONFIG_BUDGET_H

#include "core/base/buf.h"

struct sshconf_budget {
    uint64_t max_ns;
    size_t matches_max; /* maximum number of matches for one pattern */
    uint64_t used_ns;
    uint64_t counted_ns; /* the thread's CPU clock when used_ns was last updated */
};

/* Restart the CPU time measurement, so that the time since the last call is not charged to the
 * budget. Call this before the first sshconf_budget_charge. */
void sshconf_budget_resume(struct sshconf_budget *b);
/* Charge the CPU time since the last call. Returns false if the budget is used up. */
bool sshconf_budget_charge(struct sshconf_budget *b);

/* Append up to matches_max paths that match a glob(7) pattern, sorted and each NUL-terminated.
 * Paths may be missing if the budget runs out. */
void sshconf_budget_glob(struct sshconf_budget *b, const char *pattern, struct buf *out);

#endif
