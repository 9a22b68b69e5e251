/* v2 - ties a v2 write to the permissions under which it was authorized.
 *
 * The member that authorizes a write may lag behind the leader. The entry therefore takes effect
 * only if the v2 and v3 users and roles are still the ones that the member saw. Otherwise it fails
 * with V2_TEST_FAILED on all members. */
#ifndef MOAT_DB_STATE_V2_H
#define MOAT_DB_STATE_V2_H

#include "db/state/state.h"
#include "db/v2store/request.h"

/* Record the current version of the users and roles in r. */
void state_v2_note_rights(struct state *s, struct v2_request *r);
/* Return true if the users or roles have changed since state_v2_note_rights recorded them in r. */
bool state_v2_is_outdated(struct state *s, const struct v2_request *r);

/* Return true if a v2 or v3 key was ever written. */
bool state_had_keys(struct state *s);

#endif
