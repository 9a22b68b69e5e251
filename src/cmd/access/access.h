/* access - the help texts, flags and functions of `moat access`, for the command table. */
#ifndef MOAT_CMD_ACCESS_ACCESS_H
#define MOAT_CMD_ACCESS_ACCESS_H

#include "core/cli/cli.h"

#define ACCESS_CONNECTION_FLAGS_N 23 /* rows in ACCESS_CONNECTION_FLAGS (cmd/access/connect.h) */

extern const char access_about[];

extern const char access_test_about[];
extern const struct flag access_test_flags[1];
int moat_access_test(struct cli *cli);

extern const char access_plan_about[];
extern const struct flag access_plan_flags[ACCESS_CONNECTION_FLAGS_N + 5];
int moat_access_plan(struct cli *cli);

extern const char access_apply_about[];
extern const struct flag access_apply_flags[ACCESS_CONNECTION_FLAGS_N + 8];
int moat_access_apply(struct cli *cli);

extern const char access_export_about[];
extern const struct flag access_export_flags[ACCESS_CONNECTION_FLAGS_N];
int moat_access_export(struct cli *cli);

extern const char access_who_can_about[];
extern const struct flag access_who_can_flags[ACCESS_CONNECTION_FLAGS_N + 1];
int moat_access_who_can(struct cli *cli);

extern const char access_graph_about[];
extern const struct flag access_graph_flags[ACCESS_CONNECTION_FLAGS_N + 2];
int moat_access_graph(struct cli *cli);

extern const char access_ssh_about[];
extern const struct flag access_ssh_flags[4];
int moat_access_ssh(struct cli *cli);

#endif
