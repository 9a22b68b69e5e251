/* v2 - ties a write of the v2 store to the rights by which it was judged.
 *
 * The member that judges may lag. So its entry takes effect only if the users and roles, of v2 and
 * of v3, are still those that it saw; else it ends with V2_TEST_FAILED, on all members alike. */
#ifndef MOAT_DB_STATE_V2_H
#define MOAT_DB_STATE_V2_H

#include "db/state/state.h"
#include "db/v2store/request.h"

/* Note in r the rights of this moment. */
void state_v2_note_rights(struct state *s, struct v2_request *r);
/* Are those that it has noted no longer in force? */
bool state_v2_is_outdated(struct state *s, const struct v2_request *r);

#endif
