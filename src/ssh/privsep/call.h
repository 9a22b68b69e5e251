/* call - a question of the hub's to the keeper or the signer that has no answer yet.
 *
 * The answer comes once, on the loop, never from within the function that asked; the call is gone
 * then. A call that waits for one account's files does not delay those for other accounts. */
#ifndef MOAT_SSH_PRIVSEP_CALL_H
#define MOAT_SSH_PRIVSEP_CALL_H

#include "core/base/buf.h"

struct monitor_call;

/* No answer will come, and what it would have handed over is released. Takes NULL. */
void monitor_cancel(struct monitor_call *call);

#endif
