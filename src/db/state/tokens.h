/* tokens - keeps the simple tokens (db/authz/simple_token.h) in storage, and shares their use.
 *
 * Log entries create and revoke tokens on every member. When a token was last used is each member's
 * own knowledge, so tokens are not part of any hash of the state.
 *
 * The rows are in the meta table, where moat 0.2 ignores them. That release may also revoke tokens
 * without deleting their rows. So the rows are valid only for the auth revision that is stored with
 * them (docs/internals/formats/store.md). */
#ifndef MOAT_DB_STATE_TOKENS_H
#define MOAT_DB_STATE_TOKENS_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define TOKENS_RENEWED_MAX 4096u /* tokens in one renewal entry */

struct state;

/* Append the body of a RAFT_REQUEST_TOKEN_RENEW entry for the tokens that clients have used on this
 * member since the last call. False: there are none. */
bool tokens_take_used(struct state *s, struct buf *out);

/* Is this the body of a RAFT_REQUEST_TOKEN_RENEW entry? */
bool tokens_renewal_is_valid(struct slice body);

#endif
