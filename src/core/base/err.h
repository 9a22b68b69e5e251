/* err - an error message for the operator: what failed, where, and what to do.
 *
 * It accompanies an enum rc in calls whose failure a user sees. Its size is fixed, so reporting a
 * failure cannot fail. The first message set is kept, because it is closest to the cause. Control
 * characters are escaped (core/base/text.h), so that they cannot control a terminal. */
#ifndef MOAT_CORE_BASE_ERR_H
#define MOAT_CORE_BASE_ERR_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#define ERR_TEXT_MAX 512 /* buffer size; longer messages are truncated */

struct err {
    enum rc rc;
    char text[ERR_TEXT_MAX];
};

/* Set the message, unless err is NULL or already has one. Returns rc. */
enum rc err_set(struct err *err, enum rc rc, const char *fmt, ...) PRINTF(3, 4);

#endif
