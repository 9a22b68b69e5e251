/* style - the style sheet of the status page, and the content security policy that allows it. */
#ifndef MOAT_DOCTOR_STATUS_STYLE_H
#define MOAT_DOCTOR_STATUS_STYLE_H

#include "core/base/buf.h"

/* A live page that the browser could not reload for this long replaces its verdict with a notice.
 * The style sheet does this with a delayed animation, so it needs no script. */
#define STYLE_STALE_S 10

/* Append the contents of the page's style element. */
void style_sheet(struct buf *out);

/* Append a policy that allows only this style sheet, by its hash, and the page's icon. */
void style_policy(struct buf *out);

#endif
