/* brief_run - runs the checkup of `moat status` under one time limit.
 *
 * Many steps of a checkup can block: name lookups, SSH logins, and hung tunnels or hubs. So a child
 * process runs them, and sends the text for what it knows before each step. At the time limit, the
 * last text counts. The child is not killed then, because it must record a failed SSH login that is
 * in progress. It ends by itself after its current step. */
#ifndef MOAT_DOCTOR_CHECKUP_BRIEF_RUN_H
#define MOAT_DOCTOR_CHECKUP_BRIEF_RUN_H

#include "core/base/buf.h"
#include "core/cli/flags.h"

/* The time limit without --command-timeout. A password prompt does not count. */
#define BRIEF_LIMIT_MS 2800u

enum { BRIEF_OK, BRIEF_NOT_OK, BRIEF_INVALID }; /* the exit statuses */

/* Append the text, or for BRIEF_INVALID the mistake in the connection flags, and return the exit
 * status. The process must have only one thread. */
int brief_run(const struct flag_values *flags, struct buf *out);

#endif
