/* doctor - the help text and the flags of `moat doctor`, for the command table. */
#ifndef MOAT_CMD_DOCTOR_DOCTOR_H
#define MOAT_CMD_DOCTOR_DOCTOR_H

#include "core/cli/flags.h"

extern const char doctor_about[];
extern const struct flag doctor_flags[28];

#endif
