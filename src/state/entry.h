/* entry - checks that this version can apply a log entry.
 *
 * It is called for every entry that a peer or an earlier run has written, before state_apply, which
 * is too late to refuse anything. An entry that one member cannot apply must not be in the log at
 * all. So a new kind of entry is used only once the cluster's version says that all members know
 * it. */
#ifndef MOAT_STATE_ENTRY_H
#define MOAT_STATE_ENTRY_H

#include "base/err.h"
#include "base/slice.h"

/* The version that the newest kind of entry needs. Increase it with each new kind (entry.c,
 * kinds). */
#define ENTRY_VERSION 3u

/* Check the body of a command. version: the cluster's. err completes "entry 12 ". */
MUST_USE enum rc entry_check(struct slice body, unsigned version, struct err *err);

#endif
