/* live_view - shows a text that is drawn anew every so often, until the user leaves. */
#ifndef MOAT_CMD_CTL_LIVE_VIEW_H
#define MOAT_CMD_CTL_LIVE_VIEW_H

#include "cmd/ctl/inner.h"

/* draw appends the text; its failure ends the show and is returned. RC_OK: the user has left. */
MUST_USE enum rc live_view_run(struct ctl *ctl, uint64_t every_ms,
                               enum rc (*draw)(struct ctl *ctl, void *arg, struct buf *out),
                               void *arg);

#endif
