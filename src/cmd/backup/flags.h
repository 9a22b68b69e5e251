/* flags - the help text of `moat backup`, and the flags that all its subcommands inherit. */
#ifndef MOAT_CMD_BACKUP_FLAGS_H
#define MOAT_CMD_BACKUP_FLAGS_H

#include "core/cli/flags.h"

extern const char backup_about[];
extern const struct flag backup_flags[36];

#endif
