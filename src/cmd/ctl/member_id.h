/* member_id - resolves a command-line argument, which is a member's ID or name, to a member ID. */
#ifndef MOAT_CMD_CTL_MEMBER_ID_H
#define MOAT_CMD_CTL_MEMBER_ID_H

#include "cmd/ctl/inner.h"

/* Check that the argument can identify a member. Under the name etcdctl, only an ID is accepted,
 * and err has Go's message. */
MUST_USE enum rc member_id_check(const struct ctl *ctl, const char *text, struct err *err);

/* Resolve an argument that has passed member_id_check, asking ctl->calls.client if needed. A
 * member's ID has precedence over another member's name. Returns EXIT_OK, or an exit code after
 * printing the error. */
int member_id_resolve(struct ctl *ctl, const char *text, uint64_t *id);

#endif
