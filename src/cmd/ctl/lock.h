/* lock - what the commands lock and elect have in common. */
#ifndef MOAT_CMD_CTL_LOCK_H
#define MOAT_CMD_CTL_LOCK_H

#include "cmd/ctl/inner.h"

/* Win and hold the lock or election that the first argument names. Returns the exit status. */
int ctl_campaign(struct ctl *ctl, bool election, int64_t ttl_s);

#endif
