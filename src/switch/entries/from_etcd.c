/* Translates etcd's committed entries. Most of them are valid commands already. */
#include "core/base/base64.h"
#include "core/base/wr.h"
#include "db/authz/password.h"
#include "db/snapshot/member_json.h"
#include "db/state/members.h"
#include "switch/entries/inner.h"
#include "switch/entries/v2.h"

struct translation {
    struct state *state;
    const struct raftpb_entry *entry;
    struct arena *arena;
    struct err *err;
    struct slice command;
};

static enum rc unsure(struct translation *t, const char *why)
{
    return err_set(t->err, RC_UNSUPPORTED, "%s", why);
}

static enum rc emit(struct translation *t, const struct raft_request *r, const void *message)
{
    t->command = request_encode(r, message, t->arena);
    return entry_check(t->command, LEVEL_BASE, t->err);
}

/* The state machine validates the change as etcd does. */
static enum rc from_conf_change(struct translation *t)
{
    struct raftpb_conf_change c;
    struct pb_member m = {0};
    bool promote = false;
    if (raftpb_conf_change_decode(t->entry->data, &c) != RC_OK ||
        (c.type != RAFTPB_REMOVE_NODE && !member_json_parse(c.context, t->arena, &m, &promote)))
        return unsure(t, "contains a malformed membership change");
    m.id = c.node_id;
    struct raft_request r = {.id = c.id};
    r.field = c.type == RAFTPB_REMOVE_NODE   ? RAFT_REQUEST_MEMBER_REMOVE
              : c.type == RAFTPB_UPDATE_NODE ? RAFT_REQUEST_MEMBER_UPDATE
              : promote                      ? RAFT_REQUEST_MEMBER_PROMOTE
                                             : RAFT_REQUEST_MEMBER_ADD;
    size_t members = state_members(t->state)->n;
    if (r.field == RAFT_REQUEST_MEMBER_ADD && members == MEMBERS_MAX)
        return unsure(t, "adds more members than moat supports");
    if (r.field != RAFT_REQUEST_MEMBER_ADD && members == 0)
        return RC_OK;
    /* `self` matters only to an empty list, where it becomes the first member. */
    struct pb_member_change_request change = {.self = &m, .member = &m, .max_learners = 1};
    if (state_etcd_version(t->state) >= 6)
        change.max_learners = state_etcd_flags(t->state)->max_learners;
    return emit(t, &r, &change);
}

/* A new cluster has version 3.0 until its leader has reached all members. */
static enum rc from_version(struct translation *t, struct slice version)
{
    int minor = entries_minor_version(version);
    bool same = minor == 0 || minor == (int)state_etcd_version(t->state);
    return same ? RC_OK : unsure(t, "changes the cluster version");
}

static enum rc from_v2(struct translation *t, enum entries_v2_kind kind,
                       const struct entries_v2 *v2)
{
    const struct raft_request r = {.id = v2->id, .field = RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET};
    struct pb_attributes attributes = {.name = v2->member.name,
                                       .client_urls = v2->member.client_urls,
                                       .client_urls_n = v2->member.client_urls_n};
    if (kind == ENTRIES_V2_ATTRIBUTES)
        return emit(t, &r,
                    &(struct pb_cluster_member_attr_set_request){v2->member.id, &attributes});
    if (kind == ENTRIES_V2_VERSION)
        return from_version(t, v2->value);
    return kind == ENTRIES_V2_READ
               ? RC_OK
               : unsure(
                     t,
                     "writes a v2 key, user or role, which must be deleted before the next swap");
}

/* etcd ignores line breaks, and accepts only the standard alphabet with padding. */
static struct slice strict_base64(struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++)
        if (in.p[i] != '\r' && in.p[i] != '\n')
            buf_append_u8(out, in.p[i]);
    bool valid = out->n % 4 == 0 && !slice_has_byte(in, '-') && !slice_has_byte(in, '_');
    return valid ? buf_slice(out) : SLICE_LIT("!");
}

/* etcd 3.4 logs passwords as plain text, and knows no hashedPassword. */
static enum rc from_password(struct translation *t, const struct raft_request *r, void *message,
                             struct slice *password, struct slice *hashed)
{
    AUTO(buf_fini) struct buf text = {0};
    uint8_t salt[PASSWORD_SALT_LEN];
    char hash[PASSWORD_HASH_LEN + 1];
    if (state_etcd_version(t->state) > 4 && (password->n == 0 || hashed->n > 0)) {
        *hashed = strict_base64(*hashed, &text);
        return emit(t, r, message);
    }
    if (password->n == 0 && hashed->n > 0)
        return unsure(t, "sets a hashed password, which etcd 3.4 replaces with an empty one");
    /* The salt is unique, and the same on all moat members. */
    store_u64(salt, r->id);
    store_u64(salt + sizeof(r->id), t->entry->index ^ state_header(t->state, 0).cluster_id);
    unsigned cost = state_etcd_flags(t->state)->bcrypt_cost;
    if (password_hash(*password, cost ? cost : PASSWORD_COST_MIN, salt, hash) != RC_OK)
        return unsure(t, "sets a password that is longer than 72 bytes or contains a zero byte");
    base64_encode(slice_str(hash), &text);
    *password = (struct slice){0};
    *hashed = buf_slice(&text);
    return emit(t, r, message);
}

/* Adjust a valid command that etcd applies differently. */
static enum rc adjust(struct translation *t, const struct raft_request *r)
{
    if (r->field == RAFT_REQUEST_LEASE_GRANT) {
        struct pb_lease_grant_request *grant = request_decode(r, t->arena);
        int64_t ttl_min = state_etcd_flags(t->state)->lease_ttl_min;
        grant->ttl = grant->ttl < ttl_min ? ttl_min : grant->ttl;
        return emit(t, r, grant);
    }
    if (r->field == RAFT_REQUEST_AUTH_USER_ADD) {
        struct pb_auth_user_add_request *add = request_decode(r, t->arena);
        if (!add->options || !add->options->no_password)
            return from_password(t, r, add, &add->password, &add->hashed_password);
    }
    if (r->field == RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD) {
        struct pb_auth_user_change_password_request *change = request_decode(r, t->arena);
        return from_password(t, r, change, &change->password, &change->hashed_password);
    }
    if (r->field == RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION)
        note_grant(t->state, request_decode(r, t->arena));
    if (r->field == RAFT_REQUEST_DOWNGRADE_INFO_SET) {
        const struct pb_downgrade_info_set_request *downgrade = request_decode(r, t->arena);
        return downgrade->enabled ? unsure(t, "begins a downgrade") : RC_OK;
    }
    return RC_OK;
}

static enum rc from_write(struct translation *t, struct raft_request *r)
{
    if (r->field >= RAFT_REQUEST_LEASE_EXPIRE)
        return unsure(t, "has a type that etcd does not know");
    if (envelope_unwrap(t->state, t->entry->data, r, t->arena))
        return emit(t, r, NULL);
    /* etcd also logs denied changes of users and roles. Their content must not matter. */
    bool denied = r->field >= RAFT_REQUEST_AUTH_ENABLE && !request_is_authorized(t->state, r);
    t->command = t->entry->data;
    if (denied)
        r->body = (struct slice){0};
    enum rc rc = denied ? emit(t, r, NULL) : entry_check(t->command, LEVEL_BASE, t->err);
    if (rc != RC_OK)
        return rc;
    if (only_etcd_rejects(t->state, r, t->arena)) {
        t->command = (struct slice){0};
        return RC_OK;
    }
    const char *doubt = doubt_about(t->state, r, t->arena);
    if (doubt)
        return unsure(t, doubt);
    return denied ? RC_OK : adjust(t, r);
}

/* etcd logs a write before it checks the login. If it certainly denies the write, the content must
 * not matter, even if moat cannot decode it. */
static enum rc from_any_client(struct translation *t, struct raft_request *r)
{
    struct err why = {0};
    struct translation attempt = {t->state, t->entry, t->arena, &why};
    enum anonymous_outcome outcome = anonymous_outcome(t->state, r);
    enum rc rc = from_write(&attempt, r);
    if (rc == RC_OK)
        t->command = attempt.command;
    if (rc == RC_OK || outcome == ANONYMOUS_WRITES_NOTHING)
        return RC_OK;
    return err_set(t->err, outcome == ANONYMOUS_NEEDS_RELEASE ? RC_AGAIN : rc, "%s", why.text);
}

bool entries_is_read(uint32_t field)
{
    return field == RAFT_REQUEST_RANGE || field == RAFT_REQUEST_AUTH_STATUS ||
           field == RAFT_REQUEST_AUTH_USER_GET || field == RAFT_REQUEST_AUTH_USER_LIST ||
           field == RAFT_REQUEST_AUTH_ROLE_GET || field == RAFT_REQUEST_AUTH_ROLE_LIST ||
           field == RAFT_REQUEST_DOWNGRADE_VERSION_TEST;
}

static enum rc from_request(struct translation *t)
{
    struct entries_v2 v2;
    struct raft_request r;
    struct pb_cluster_version_set_request version;
    enum entries_v2_kind kind = entries_v2_parse(t->entry->data, t->arena, &v2);
    if (kind != ENTRIES_V2_NONE)
        return from_v2(t, kind, &v2);
    if (raft_request_parse(t->entry->data, &r) != RC_OK)
        return unsure(t, "contains no request");
    if (entries_is_read(r.field))
        return RC_OK;
    switch (r.field) {
    case RAFT_REQUEST_CLUSTER_VERSION_SET:
        if (wire_decode(&wire_cluster_version_set_request, r.body, t->arena, &version) != RC_OK)
            return unsure(t, "contains a malformed cluster version");
        return from_version(t, version.ver);
    case RAFT_REQUEST_LEASE_CHECKPOINT: /* moat's message only adds a field */
        r.field = RAFT_REQUEST_LEASE_REMAINING;
        return emit(t, &r, NULL);
    default:
        return from_any_client(t, &r);
    }
}

enum rc entries_from_etcd(struct state *s, const struct raftpb_entry *e, struct arena *arena,
                          struct slice *command, struct err *err)
{
    struct translation t = {s, e, arena, err};
    enum rc rc = RC_OK;
    if (e->type == RAFTPB_ENTRY_CONF_CHANGE)
        rc = from_conf_change(&t);
    else if (e->type != RAFTPB_ENTRY_NORMAL)
        rc = unsure(&t, "is a joint membership change");
    else if (e->data.n > 0)
        rc = from_request(&t);
    if (rc == RC_OK)
        *command = t.command;
    return rc;
}
