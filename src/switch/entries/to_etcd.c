/* Decides which commands may enter etcd's log, and translates them.
 *
 * Every request is encoded again. etcd panics on an entry that it cannot decode, and its decoders
 * before 3.7 reject wrong wire types and merge repeated fields differently. */
#include "core/text/url.h"
#include "core/text/utf8.h"
#include "db/bbolt/format.h"
#include "db/snapshot/member_json.h"
#include "db/state/auth_table.h"
#include "db/state/members.h"
#include "switch/entries/inner.h"
#include "switch/entries/v2.h"

static enum etcd_error allow_if(bool condition)
{
    return condition ? ETCD_OK : ETCD_NOT_CAPABLE;
}

/* etcd panics if a put keeps the value or lease of a key that its transaction has deleted. Only a
 * delete without an end passes check_txn. *from is the first key of the deletes so far, if any. */
static bool keeps_deleted_key(const struct pb_txn_request *txn, struct slice *from)
{
    for (size_t i = 0; i < txn->success_n + txn->failure_n; i++) {
        const struct pb_request_op *op =
            i < txn->success_n ? &txn->success[i] : &txn->failure[i - txn->success_n];
        const struct pb_delete_range_request *removal = op->request_delete_range;
        const struct pb_put_request *put = op->request_put;
        if (removal && kv_range_is_open(removal->range_end) &&
            (from->n == 0 || slice_cmp(removal->key, *from) < 0))
            *from = removal->key;
        if (put && (put->ignore_value || put->ignore_lease) && from->n > 0 &&
            slice_cmp(*from, put->key) <= 0)
            return true;
        if (op->request_txn && keeps_deleted_key(op->request_txn, from))
            return true;
    }
    return false;
}

/* An etcd leader without lease checkpoints would not clear one when the lease is renewed. */
static bool only_clears(const struct pb_lease_remaining_request *r)
{
    return r->checkpoints_n == 1 && r->checkpoints[0].remaining_ttl == 0;
}

static bool is_harmless_alarm(const struct pb_alarm_request *r)
{
    return r->action == PB_ALARM_ACTION_GET || r->action == PB_ALARM_ACTION_DEACTIVATE ||
           (r->action == PB_ALARM_ACTION_ACTIVATE && r->alarm == PB_ALARM_TYPE_NOSPACE);
}

/* etcd panics when the last voter is removed. */
static enum etcd_error check_removal(const struct state *s,
                                     const struct pb_member_change_request *r)
{
    uint64_t voters[MEMBERS_MAX];
    bool last = members_voters(state_members(s), voters) == 1 && voters[0] == r->member->id;
    return last ? ETCD_MEMBER_NOT_ENOUGH_STARTED : ETCD_OK;
}

/* Older etcd releases would list an updated learner as a voter. etcd panics on an invalid URL. */
static enum etcd_error check_update(const struct state *s, const struct pb_member *m)
{
    const struct pb_member *known = members_find(state_members(s), m->id);
    if (!known || known->is_learner)
        return known ? ETCD_NOT_CAPABLE : ETCD_MEMBER_NOT_FOUND;
    for (size_t i = 0; i < m->peer_urls_n; i++) {
        struct conf_url url;
        if (!utf8_valid(m->peer_urls[i]) ||
            conf_url_parse(m->peer_urls[i], &url, &(struct err){0}) != RC_OK)
            return ETCD_MEMBER_BAD_URLS;
        bool is_socket = conf_url_is_socket(&url); /* etcd's releases accept different forms */
        conf_url_fini(&url);
        if (is_socket)
            return ETCD_NOT_CAPABLE;
    }
    return m->peer_urls_n > 0 ? ETCD_OK : ETCD_MEMBER_BAD_URLS;
}

/* moat 0.4.0 suspends itself at every grant to a role that etcd may reorder. */
static bool suspends_older_peer(struct state *s, struct slice role_name)
{
    const struct auth_record *role = auth_table_find(auth_roles(state_auth(s)), role_name);
    return state_etcd_flags(s)->has_older_peer && role && may_be_reordered(&role->role);
}

static enum etcd_error check_request(struct state *s, const struct raft_request *r,
                                     struct arena *arena)
{
    const void *message = request_decode(r, arena);
    const struct pb_auth_user_add_request *add = message;
    const struct pb_auth_user_change_password_request *change = message;
    const struct pb_auth_role_add_request *role = message;
    const struct pb_auth_role_grant_permission_request *grant = message;
    const struct pb_lease_expire_request *expire = message;
    /* Without the plain text, etcd 3.4 would let the user log in with an empty password. */
    bool takes_hash = state_etcd_version(s) > 4;
    switch (r->field) {
    case RAFT_REQUEST_PUT:
    case RAFT_REQUEST_DELETE_RANGE:
    case RAFT_REQUEST_COMPACTION:
    case RAFT_REQUEST_LEASE_GRANT:
    case RAFT_REQUEST_LEASE_REVOKE:
    case RAFT_REQUEST_AUTH_ENABLE:
    case RAFT_REQUEST_AUTH_DISABLE:
    case RAFT_REQUEST_AUTHENTICATE:
    case RAFT_REQUEST_AUTH_USER_DELETE:
    case RAFT_REQUEST_AUTH_USER_GRANT_ROLE:
    case RAFT_REQUEST_AUTH_USER_REVOKE_ROLE:
    case RAFT_REQUEST_AUTH_ROLE_DELETE:
    case RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION:
        return ETCD_OK;
    case RAFT_REQUEST_TXN:
        return allow_if(!keeps_deleted_key(message, &(struct slice){0}));
    case RAFT_REQUEST_LEASE_EXPIRE:
        return allow_if(expire->ids_n == 1);
    case RAFT_REQUEST_LEASE_REMAINING:
        return allow_if(only_clears(message));
    case RAFT_REQUEST_ALARM:
        return allow_if(is_harmless_alarm(message) && !doubt_about(s, r, arena));
    case RAFT_REQUEST_AUTH_ROLE_ADD: /* etcd exits if it cannot store a name as a key */
        return allow_if(role->name.n <= BBOLT_KEY_MAX);
    case RAFT_REQUEST_AUTH_USER_ADD:
        return allow_if(
            add->name.n <= BBOLT_KEY_MAX &&
            (takes_hash || add->password.n > 0 || (add->options && add->options->no_password)));
    case RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD:
        return allow_if(takes_hash || change->password.n > 0);
    case RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION: {
        enum etcd_error e = auth_check_permission(grant->perm);
        if (e != ETCD_OK)
            return e;
        return allow_if(!doubt_about(s, r, arena) && !suspends_older_peer(s, grant->name));
    }
    case RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET: {
        const struct pb_cluster_member_attr_set_request *set = message;
        return allow_if(set->member_attributes && members_find(state_members(s), set->member_id));
    }
    case RAFT_REQUEST_MEMBER_REMOVE:
        return check_removal(s, message);
    case RAFT_REQUEST_MEMBER_UPDATE:
        return check_update(s, ((const struct pb_member_change_request *)message)->member);
    default:
        return ETCD_NOT_CAPABLE;
    }
}

enum etcd_error entries_check_proposal(struct state *s, struct slice command)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct raft_request r;
    if (raft_request_parse(command, &r) != RC_OK || !utf8_valid(r.username) ||
        !entry_message(r.field) || entry_check(command, LEVEL_BASE, &(struct err){0}) != RC_OK)
        return ETCD_NOT_CAPABLE;
    return check_request(s, &r, &arena);
}

static struct slice to_request(struct state *s, struct raft_request r, void *message,
                               struct arena *arena)
{
    struct pb_lease_revoke_request revoke;
    if (r.field == RAFT_REQUEST_TXN && envelope_is_needed(s, &r, message))
        return envelope_wrap(s, &r, message, arena);
    if (r.field == RAFT_REQUEST_LEASE_REMAINING) { /* the lessor's own bytes, with as_of 0 */
        r.field = RAFT_REQUEST_LEASE_CHECKPOINT;
        message = NULL;
    } else if (r.field == RAFT_REQUEST_LEASE_EXPIRE) {
        r = (struct raft_request){r.id, SLICE_LIT("root"), UINT64_MAX, RAFT_REQUEST_LEASE_REVOKE};
        revoke.id = ((struct pb_lease_expire_request *)message)->ids[0];
        message = &revoke;
    } else if (r.field == RAFT_REQUEST_LEASE_REVOKE && r.username.n > 0 &&
               state_etcd_version(s) < 6) {
        /* Releases differ on an old revision. All still check the user's current permissions. */
        r.auth_revision = UINT64_MAX;
    }
    return request_encode(&r, message, arena);
}

static void to_conf_change(const struct raft_request *r, const struct pb_member *m, struct buf *out)
{
    AUTO(buf_fini) struct buf json = {0};
    struct raftpb_conf_change c = {r->id, RAFTPB_REMOVE_NODE, m->id};
    if (r->field == RAFT_REQUEST_MEMBER_UPDATE) {
        member_json(&json, &(struct pb_member){.id = m->id,
                                               .peer_urls = m->peer_urls,
                                               .peer_urls_n = m->peer_urls_n});
        c.type = RAFTPB_UPDATE_NODE;
        c.context = buf_slice(&json);
    }
    raftpb_conf_change_encode(&c, out);
}

struct raftpb_entry entries_to_etcd(struct state *s, struct slice command, struct arena *arena)
{
    AUTO(buf_fini) struct buf out = {0};
    struct raftpb_entry e = {.type = RAFTPB_ENTRY_NORMAL};
    struct raft_request r;
    enum rc rc = raft_request_parse(command, &r);
    must(rc == RC_OK);
    void *message = request_decode(&r, arena);
    if (r.field == RAFT_REQUEST_MEMBER_REMOVE || r.field == RAFT_REQUEST_MEMBER_UPDATE) {
        e.type = RAFTPB_ENTRY_CONF_CHANGE;
        to_conf_change(&r, ((const struct pb_member_change_request *)message)->member, &out);
    } else if (r.field == RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET && state_etcd_version(s) < 6) {
        entries_v2_publish(r.id, message, &out);
    }
    e.data = out.n > 0 ? arena_copy(arena, buf_slice(&out)) : to_request(s, r, message, arena);
    return e;
}
