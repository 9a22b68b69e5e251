/* hub - `moat hub` and its subcommands, which are listed in cmd/main/command_table.c. All of them
 * accept -f (--config), --policy, --strict-openssh, --state-dir and --control. */
#ifndef MOAT_CMD_SSH_HUB_H
#define MOAT_CMD_SSH_HUB_H

#include "core/cli/cli.h"
#include "ssh/hub/options.h"

/* Return the options common to all hub commands, with defaults filled in. Free them with
 * hub_options_fini. */
struct hub_options hub_options_of(const struct cli *cli);

/* Append the fingerprints of the keys that `word` names, each followed by a zero byte. `word` is a
 * fingerprint, a key's file or line, or a comment in the hub's authorized_keys files. Returns
 * true if `word` is taken as a comment. */
bool hub_find_keys(const struct cli *cli, const char *word, struct buf *out);

int moat_hub(struct cli *cli);
int moat_hub_audit_show(struct cli *cli);
int moat_hub_audit_verify(struct cli *cli);

int moat_hub_check(struct cli *cli);
int moat_hub_explain(struct cli *cli);
int moat_hub_graph(struct cli *cli);
int moat_hub_who_can(struct cli *cli);

int moat_hub_connect(struct cli *cli);

int moat_hub_keygen(struct cli *cli);
int moat_hub_release(struct cli *cli);
int moat_hub_status(struct cli *cli);

#endif
