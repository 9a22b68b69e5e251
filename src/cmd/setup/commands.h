/* commands - the help texts, options and entry points of `moat init` and `moat join`. */
#ifndef MOAT_CMD_SETUP_COMMANDS_H
#define MOAT_CMD_SETUP_COMMANDS_H

#include "core/cli/cli.h"
#include "setup/node/setup.h"

extern const char setup_init_about[];
extern const char setup_join_about[];
extern const struct flag setup_init_flags[17];
extern const struct flag setup_join_flags[12];

/* Return the options that both commands have. The strings belong to `flags`. */
struct setup_options setup_options_of(const struct flag_values *flags);

/* Each returns the exit status. */
int moat_init(struct cli *cli);
int moat_join(struct cli *cli);

#endif
