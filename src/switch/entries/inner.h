/* inner - the functions that the files of switch/entries share. Private to this folder. */
#ifndef MOAT_SWITCH_ENTRIES_INNER_H
#define MOAT_SWITCH_ENTRIES_INNER_H

#include "core/base/must.h"
#include "db/state/entry.h"
#include "db/state/etcd_version.h"
#include "switch/entries/entries.h"
#include "wire/raft_request.h"

/* Decode the body of a request that has passed entry_check. */
static inline void *request_decode(const struct raft_request *r, struct arena *arena)
{
    const struct wire_message *type = entry_message(r->field);
    void *message = arena_alloc(arena, wire_size(type));
    enum rc rc = wire_decode(type, r->body, arena, message);
    must(rc == RC_OK);
    return message;
}

/* Encode a request. Unless `message` is NULL, it replaces r->body. */
static inline struct slice request_encode(const struct raft_request *r, const void *message,
                                          struct arena *arena)
{
    AUTO(buf_fini) struct buf body = {0};
    AUTO(buf_fini) struct buf out = {0};
    if (message)
        wire_encode(entry_message(r->field), message, &body);
    raft_request_begin_as(&out, r->id, r->username, r->auth_revision);
    raft_request_embed(&out, r->field, message ? buf_slice(&body) : r->body);
    return arena_copy(arena, buf_slice(&out));
}

static inline bool request_is_authorized(struct state *s, const struct raft_request *r)
{
    const struct auth_who who = {r->username, r->auth_revision};
    return auth_authorize(s, &who, r->field, r->body, &(struct auth_denial){0}) == ETCD_OK;
}

/* Before 3.6, a member that applies an alarm stops checking permissions until it restarts. */
bool may_skip_auth(const struct state *s);
/* Return true if the peers' etcd release rejects r, although moat might accept it. */
bool only_etcd_rejects(struct state *s, const struct raft_request *r, struct arena *arena);
/* Return why etcd's releases differ in how they apply r to s, or NULL if they agree with moat. */
const char *doubt_about(struct state *s, const struct raft_request *r, struct arena *arena);

/* What the peers' etcd release does with a request that has no login, whatever the request's body.
 */
enum anonymous_outcome {
    ANONYMOUS_MAY_WRITE, /* also for a request with a login, and without authentication */
    ANONYMOUS_WRITES_NOTHING,
    ANONYMOUS_NEEDS_RELEASE /* no peer has reported the release yet */
};
enum anonymous_outcome anonymous_outcome(struct state *s, const struct raft_request *r);

/* Return true if a grant may make etcd reorder the role's permissions that share a start key. */
bool may_be_reordered(const struct pb_role *role);
/* Call this before a grant is applied. */
void note_grant(struct state *s, const struct pb_auth_role_grant_permission_request *r);

bool envelope_is_needed(struct state *s, const struct raft_request *r,
                        const struct pb_txn_request *txn);
struct slice envelope_wrap(struct state *s, const struct raft_request *r,
                           struct pb_txn_request *txn, struct arena *arena);
/* If the entry `data`, which was parsed into r, is an envelope, replace r with its content. */
bool envelope_unwrap(struct state *s, struct slice data, struct raft_request *r,
                     struct arena *arena);

#endif
