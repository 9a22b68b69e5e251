/* advice - says what to change on the server for a finding. Private to this folder. All results are
 * in the report's arena, or static. */
#ifndef MOAT_ACCESS_SSHPROBE_ADVICE_H
#define MOAT_ACCESS_SSHPROBE_ADVICE_H

#include "access/sshprobe/sessions.h"

const char *advice_for_session(struct connection *c, enum session_right right);
/* `rule` is the hub's rule that allows the forward, or NULL. */
const char *advice_for_excess(struct connection *c, const struct ssh_forward *f, const char *rule);
const char *advice_for_exposure(struct connection *c);
const char *advice_for_missing(struct connection *c);
const char *advice_for_login(struct connection *c);

#endif
