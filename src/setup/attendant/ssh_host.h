/* ssh_host - the CA's side of `moat join --ssh` on a member: publishes the member's host key, and
 * activates the route. */
#ifndef MOAT_SETUP_ATTENDANT_SSH_HOST_H
#define MOAT_SETUP_ATTENDANT_SSH_HOST_H

#include "setup/attendant/attendant.h"
#include "setup/mailbox/request.h"

/* Execute a REQUEST_SSH_HOST on the CA's machine. *out is valid until attendant_free. Returns
 * RC_INVALID for a refusal. */
MUST_USE enum rc ssh_host_locally(struct attendant *a, const char *member, const struct request *r,
                                  struct request_answer *out, struct err *err);

#endif
