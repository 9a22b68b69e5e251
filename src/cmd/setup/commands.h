/* commands - the help texts, options and entry points of `moat init`, `join` and `leave`. */
#ifndef MOAT_CMD_SETUP_COMMANDS_H
#define MOAT_CMD_SETUP_COMMANDS_H

#include "core/cli/cli.h"
#include "setup/node/init.h"

extern const char setup_init_about[];
extern const char setup_join_about[];
extern const struct flag setup_init_flags[38];
extern const struct flag setup_join_flags[24];
extern const struct flag_group setup_init_groups[];
extern const struct flag_group setup_join_groups[];
extern const char setup_leave_about[];
extern const struct flag setup_leave_flags[5];
extern const char setup_recover_about[];
extern const struct flag setup_recover_flags[5];

/* Apply --write-out. Returns false after printing a usage error. */
bool setup_choose_format(const struct cli *cli);
/* With -w json, print a usage error as JSON. */
void setup_report_usage(const struct cli *cli, const char *why);
#define SETUP_FLAGS(set) COMMAND_FLAGS(set), .is.on_usage_error = setup_report_usage

/* Return the options that both commands have. The strings belong to `flags`. */
struct setup_options setup_options_of(const struct flag_values *flags);

/* restore.c: check the flags that belong to --restore, and restore. Both return an exit status. */
MUST_USE int setup_check_restore(const struct cli *cli);
int setup_restore(const struct setup *s, struct init_options init);
/* For read_passphrase in struct init_options. */
MUST_USE enum rc setup_read_passphrase(struct setup *s, bool fresh, struct buf *out);

/* Each returns the exit status. */
int moat_init(struct cli *cli);
int moat_join(struct cli *cli);
int moat_leave(struct cli *cli);
int moat_pki_recover(struct cli *cli);
int moat_join_trust(struct cli *cli);

#endif
