/* err - an error message for the operator: what is wrong, where, and what to do.
 *
 * It accompanies an enum rc, in calls whose failure a person sees. Its size is fixed, so reporting
 * a failure cannot fail. The first message set stays, because it is closest to the cause. Control
 * characters in quoted text are escaped (core/base/text.h), so that a terminal shows them and does
 * not obey them. */
#ifndef MOAT_CORE_BASE_ERR_H
#define MOAT_CORE_BASE_ERR_H

#include "core/base/cc.h"
#include "core/base/rc.h"

#define ERR_TEXT_MAX 512 /* bytes, terminating zero included; longer sentences are cut */

struct err {
    enum rc rc;
    char text[ERR_TEXT_MAX];
};

/* Set the sentence unless one is set or err is NULL, and return rc. */
enum rc err_set(struct err *err, enum rc rc, const char *fmt, ...) PRINTF(3, 4);

#endif
