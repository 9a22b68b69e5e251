/* complete - the script by which shells complete moat's command lines, under each of its names. */
#ifndef MOAT_CMD_COMMON_COMPLETE_H
#define MOAT_CMD_COMMON_COMPLETE_H

#include "core/base/buf.h"

/* Append it. shell is one of completion_shells. */
void complete_script(const char *shell, struct buf *out);

#endif
