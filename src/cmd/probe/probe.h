/* probe - the help text and the flags of `moat probe`, for the command table. */
#ifndef MOAT_CMD_PROBE_PROBE_H
#define MOAT_CMD_PROBE_PROBE_H

#include "core/cli/cli.h"

extern const char probe_about[];
extern const struct flag probe_flags[16];

int moat_probe(struct cli *cli);

#endif
