/* live_view - displays a text and redraws it periodically until the user quits, as top(1) does. */
#ifndef MOAT_CMD_CTL_LIVE_VIEW_H
#define MOAT_CMD_CTL_LIVE_VIEW_H

#include "cmd/ctl/inner.h"

/* Call draw every every_ms milliseconds and display the text that it appends. Returns RC_OK when
 * the user quits, or draw's error if draw fails. */
MUST_USE enum rc live_view_run(struct ctl *ctl, uint64_t every_ms,
                               enum rc (*draw)(struct ctl *ctl, void *arg, struct buf *out),
                               void *arg);

#endif
