/* call - a pending request from the hub to the monitor or the signer.
 *
 * The callback runs once, on the event loop, and never from within the function that made the
 * request; the call is then freed. A call that waits for one account's files does not delay calls
 * for other accounts. */
#ifndef MOAT_SSH_PRIVSEP_CALL_H
#define MOAT_SSH_PRIVSEP_CALL_H

#include "core/base/buf.h"

struct monitor_call;

/* Cancel a call. Its callback is not invoked, and any resource in its reply is released. Accepts
 * NULL. */
void monitor_cancel(struct monitor_call *call);

#endif
