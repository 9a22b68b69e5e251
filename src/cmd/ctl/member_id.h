/* member_id - finds the member that an argument means: by its ID, or by its name. */
#ifndef MOAT_CMD_CTL_MEMBER_ID_H
#define MOAT_CMD_CTL_MEMBER_ID_H

#include "cmd/ctl/inner.h"

/* Can the argument mean a member? Under the name etcdctl only an ID can; err then has Go's text. */
MUST_USE enum rc member_id_check(const struct ctl *ctl, const char *text, struct err *err);

/* Resolve an argument that has passed member_id_check, asking ctl->client if needed. A member's ID
 * has precedence over another member's name. Returns EXIT_OK, or an exit code after printing the
 * error. */
int member_id_resolve(struct ctl *ctl, const char *text, uint64_t *id);

#endif
