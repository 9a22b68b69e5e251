/* tunnels - the commands `moat hub invite`, `moat hub revoke` and `moat share`. */
#ifndef MOAT_CMD_SETUP_TUNNELS_H
#define MOAT_CMD_SETUP_TUNNELS_H

#include "core/cli/cli.h"

extern const char hub_invite_about[];
extern const struct flag hub_invite_flags[12];
extern const char share_about[];
extern const struct flag share_flags[10];

int moat_hub_invite(struct cli *cli);
int moat_hub_revoke(struct cli *cli);
int moat_share(struct cli *cli);

#endif
