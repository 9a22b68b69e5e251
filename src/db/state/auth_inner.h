/* auth_inner - struct auth, for auth*.c, tokens.c and state.c only. */
#ifndef MOAT_DB_STATE_AUTH_INNER_H
#define MOAT_DB_STATE_AUTH_INNER_H

#include "db/authz/simple_token.h"
#include "db/state/auth_table.h"
#include "db/state/inner.h"
#include "wire/raft_request.h"

struct auth {
    struct pending *pending;
    struct simple_tokens *tokens; /* NULL: tokens are of another kind */
    bool tokens_saved;            /* storage has the auth revision that belongs to the tokens */
    struct buf tokens_used;       /* for tokens_take_used */
    struct auth_table users;
    struct auth_table roles;
    uint64_t revision;
    bool enabled;
    uint64_t changes; /* counts changes of users and roles since the start; merged permissions of an
                         earlier count are computed again */
};

/* tokens is taken over. NULL: there are no simple tokens. */
struct auth *auth_new(struct pending *pending, struct simple_tokens *tokens);
void auth_free(struct auth *a);
MUST_USE enum rc auth_restore(struct auth *a, struct storage *storage, struct err *err);

bool auth_has_role(const struct pb_user *u, struct slice role);

/* The message type of a request of the Auth service; NULL: another service. */
const struct wire_message *auth_message(uint32_t field);
/* Carry out a request of the Auth service that auth_authorize has allowed; false: another service.
 */
bool auth_apply(struct state *s, const struct raft_request *r, struct state_reply *reply);

uint64_t auth_hash(const struct auth *a, uint64_t h);

/* tokens.c */
struct simple_tokens *tokens_new(struct state *s); /* NULL: tokens are of another kind */
MUST_USE enum rc tokens_restore(struct state *s, struct err *err); /* after auth_restore */
/* Record that the stored tokens are valid at the present auth revision. */
void tokens_save_revision(struct auth *a);
void tokens_apply_renewal(struct state *s, struct slice body);

#endif
