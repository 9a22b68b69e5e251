/* systemd - starts and stops moat's units with systemctl. */
#ifndef MOAT_SETUP_NODE_SYSTEMD_H
#define MOAT_SETUP_NODE_SYSTEMD_H

#include "setup/node/account.h"
#include "setup/node/setup.h"

bool systemd_is_booted(void);
/* Return true if systemd runs this machine and the system unit is installed. */
bool systemd_has_unit(struct setup *s, const char *unit);

/* Run systemctl with a blank-separated list of arguments. Return whether it succeeded. */
bool systemd_try(struct setup *s, const char *arguments);
/* The same, but a failure sets s->err, with systemctl's own message. */
MUST_USE enum rc systemd_run(struct setup *s, const char *arguments);
MUST_USE enum rc systemd_run_tool(struct setup *s, const char *line); /* for any other program */
/* Fail unless this machine's systemd can run the units and create their accounts. */
MUST_USE enum rc systemd_check_requirements(struct setup *s);

/* Add the last lines of a unit's journal to the advice. */
void systemd_advise_log(struct setup *s, const char *unit);

/* Add a client directory to those that the account's timer renews, or warn that this failed. */
void systemd_remember_dir(const char *dir);
/* Enable the timer that renews the client directory of `owner`, or of the caller if that is NULL.
 * If there is no such timer, print a line for crontab(5) instead. */
void systemd_keep_renewed(struct setup *s, const struct account *owner, const char *dir);

#endif
