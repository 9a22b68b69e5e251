/* ctl_hint - answers `moat put a b` with the `moat ctl` command that the user meant. */
#ifndef MOAT_CMD_COMMON_CTL_HINT_H
#define MOAT_CMD_COMMON_CTL_HINT_H

#include "core/cli/command.h"

/* If argv names no command of `moat`, but one of `moat ctl`, report that and return true. */
bool ctl_hint_print(const struct program *moat, int argc, char *const *argv);

#endif
