/* audit - the commands of `moat audit`, with their help text and flags, for the command table. */
#ifndef MOAT_CMD_AUDIT_AUDIT_H
#define MOAT_CMD_AUDIT_AUDIT_H

#include "core/cli/cli.h"

extern const char audit_about[];
extern const struct flag audit_flags[1];
extern const struct flag audit_compare_flags[2];
extern const struct flag audit_show_flags[5];

int moat_audit_compare(struct cli *cli);
int moat_audit_show(struct cli *cli);
int moat_audit_verify(struct cli *cli);

#endif
