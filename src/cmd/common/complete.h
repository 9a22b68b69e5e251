/* complete - generates the shell completion script for moat and for every name that it can be
 * installed under. */
#ifndef MOAT_CMD_COMMON_COMPLETE_H
#define MOAT_CMD_COMMON_COMPLETE_H

#include "core/base/buf.h"

/* Append the completion script to out. shell is one of completion_shells. */
void complete_script(const char *shell, struct buf *out);

#endif
