/* ctl2 - etcdctl's commands for the v2 API, run as `moat ctl` or under the name etcdctl.
 *
 * Output, exit codes and error lines match etcdctl 3.4 with ETCDCTL_API=2, the last release that
 * had all these commands. When run as `moat ctl`, it also prints a line that explains an error. */
#ifndef MOAT_CMD_CTL2_CTL2_H
#define MOAT_CMD_CTL2_CTL2_H

#include "core/cli/command.h"

extern const struct program ctl2_program;

/* Return whether a command line (without the program's name) is for the v2 API. ETCDCTL_API decides
 * if it is set. Otherwise, the whole line must be valid for v2 and must contain a command or an
 * option that v3 does not have. */
bool ctl2_is_selected(int argc, char **argv);

/* Run the command line under the name "moat ctl" or "etcdctl". Returns the exit status. */
int ctl2_main(int argc, char **argv, const char *name);

#endif
