/* auth_inner - struct auth. Private to this folder. */
#ifndef MOAT_DB_STATE_AUTH_INNER_H
#define MOAT_DB_STATE_AUTH_INNER_H

#include "db/authz/simple_token.h"
#include "db/state/auth_table.h"
#include "db/state/inner.h"
#include "wire/raft_request.h"

struct auth {
    struct pending *pending;
    struct simple_tokens *tokens; /* NULL unless simple tokens are used */
    bool tokens_saved;            /* the database has the auth revision of the stored tokens */
    struct buf tokens_used;       /* recently used tokens, collected for tokens_take_used */
    struct auth_table users;
    struct auth_table roles;
    uint64_t revision;
    bool enabled;
    bool tenants;     /* a copy of the `tenants` setting in the limits document */
    uint64_t changes; /* changes to users and roles since startup; invalidates merged permissions */
};

/* Create the auth store, which takes ownership of tokens. tokens is NULL if simple tokens are not
 * used. */
struct auth *auth_new(struct pending *pending, struct simple_tokens *tokens);
void auth_free(struct auth *a);
MUST_USE enum rc auth_restore(struct auth *a, struct storage *storage, struct err *err);

bool auth_has_role(const struct pb_user *u, struct slice role);
bool auth_is_root(const struct auth_record *u);
/* Bring u->read and u->write up to date. */
void auth_merge_permissions(struct auth *a, struct auth_record *u);

/* Return the message type of an Auth service request, or NULL if field belongs to another
 * service. */
const struct wire_message *auth_message(uint32_t field);
/* Apply an Auth service request that auth_authorize has allowed. Returns false if the request
 * belongs to another service. */
bool auth_apply(struct state *s, const struct raft_request *r, struct state_reply *reply);

uint64_t auth_hash(const struct auth *a, uint64_t h);

/* ---- tokens.c ---- */
struct simple_tokens *tokens_new(struct state *s); /* returns NULL unless simple tokens are used */
MUST_USE enum rc tokens_restore(struct state *s, struct err *err); /* call after auth_restore */
/* Record that the stored tokens are valid at the current auth revision. */
void tokens_save_revision(struct auth *a);
void tokens_apply_renewal(struct state *s, struct slice body);

#endif
