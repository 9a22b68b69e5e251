/* doctor - the help texts and flags of `moat doctor` and `moat status`, for the command table. */
#ifndef MOAT_CMD_DOCTOR_DOCTOR_H
#define MOAT_CMD_DOCTOR_DOCTOR_H

#include "core/cli/flags.h"

extern const char doctor_about[];
extern const struct flag doctor_flags[29];
extern const char status_about[];
extern const struct flag status_flags[23];

struct cli;
int moat_status(struct cli *cli);

#endif
