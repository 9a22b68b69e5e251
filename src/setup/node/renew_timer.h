/* renew_timer - has client directories renewed periodically, by a systemd timer or by cron. */
#ifndef MOAT_SETUP_NODE_RENEW_TIMER_H
#define MOAT_SETUP_NODE_RENEW_TIMER_H

#include "setup/command/account.h"
#include "setup/command/setup.h"

/* Add a client directory to those that the account's timer renews, or warn that this failed. */
void renew_timer_add_dir(const char *dir);
/* Enable the timer that renews the client directory of `owner`, or of the caller if that is NULL.
 * If there is no such timer, print a line for crontab(5) instead. */
void renew_timer_enable(struct setup *s, const struct account *owner, const char *dir);

#endif
