/* settings - reads the effective settings of a server that is another process, or is not running.
 * Private to this folder. */
#ifndef MOAT_DOCTOR_MACHINE_SETTINGS_H
#define MOAT_DOCTOR_MACHINE_SETTINGS_H

#include "doctor/machine/inner.h"

/* Read the settings as the program reads them. For moat, err then has the server's own message. For
 * etcd, only the settings that the rules need are read, and a failure does not mean that etcd
 * refuses them. Call conf_fini only after success. */
MUST_USE enum rc settings_load(const struct program *p, struct conf *out, struct err *err);

#endif
