/* tokens - stores simple tokens (db/authz/simple_token.h) in the database and replicates their use.
 *
 * Log entries create and revoke tokens on every member. Each member has its own record of when a
 * token was last used, so tokens are not part of any hash of the state.
 *
 * The rows are in the meta table, where moat 0.2 ignores them. That release may also revoke tokens
 * without deleting their rows. The rows are therefore valid only for the auth revision that is
 * stored with them (docs/internals/formats/store.md). */
#ifndef MOAT_DB_STATE_TOKENS_H
#define MOAT_DB_STATE_TOKENS_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define TOKENS_RENEWED_MAX 4096u /* maximum tokens in one renewal entry */

struct state;

/* Append the body of a RAFT_REQUEST_TOKEN_RENEW entry for the tokens that clients have used on this
 * member since the last call. Returns false if there are none. */
bool tokens_take_used(struct state *s, struct buf *out);

/* Return true if body is a valid body for a RAFT_REQUEST_TOKEN_RENEW entry. */
bool tokens_renewal_is_valid(struct slice body);

#endif
