/* systemd - runs systemctl, and checks what this machine's systemd offers. */
#ifndef MOAT_SETUP_SERVICE_SYSTEMD_H
#define MOAT_SETUP_SERVICE_SYSTEMD_H

#include "setup/service/tool.h"

bool systemd_is_booted(void);
/* Return true if systemd runs this machine and the system unit is installed. */
bool systemd_has_unit(struct setup *s, const char *unit);

/* The functions of tool.h for systemctl, for example systemd_run(s, ARGV("reload", unit)). */
bool systemd_capture(struct setup *s, const char *const *args, struct buf *out);
bool systemd_try(struct setup *s, const char *const *args);
MUST_USE enum rc systemd_run(struct setup *s, const char *const *args);

/* User units stop at logout unless the account lingers. If this account does not, print the command
 * that changes that. `purpose` follows the word "To", as in "keep the tunnel running". */
void systemd_advise_linger(struct setup *s, const char *purpose);

/* Fail unless this machine's systemd can run the units and create their accounts. */
MUST_USE enum rc systemd_check_requirements(struct setup *s);

#endif
