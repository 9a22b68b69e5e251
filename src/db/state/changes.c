/* Reports changes to the audit log. Key changes are reported while they are made, because only then
 * is it known which transaction branch runs and which keys are deleted. Other changes are reported
 * from the request's fields, after the request has succeeded. */
#include "db/state/changes.h"

#include "core/base/must.h"
#include "db/state/auth_inner.h"
#include "db/state/inner.h"
#include "db/state/limits.h"
#include "db/v2store/request.h"

#include <inttypes.h>

/* Maximum length of the start or end of a deleted range in the audit log. Unlike keys, these bounds
 * are never stored, so no quota would stop a user from filling the audit log's disk with them. */
#define CHANGES_BOUND_MAX 1024u

#define OP(name) .op = SLICE_LIT(name)

enum rc changes_observe(struct state *s, struct changes_observer *o,
                        const struct state_restored *restored, bool repaired, struct err *err)
{
    s->changes.observer = o;
    const struct changes_start at = {.storage = s->opt.storage,
                                     .cluster_id = s->opt.cluster_id,
                                     .member_id = s->opt.member_id,
                                     .index = restored->index,
                                     .revision = kv_revision(s->kv),
                                     .restored = restored->restored,
                                     .installed = restored->installed,
                                     .repaired = repaired};
    return o->start(o, &at, err);
}

bool changes_audit_anybody(const struct state *s)
{
    const struct pb_limits_document *d = limits_document(s);
    for (size_t i = 0; !d->audit && i < d->users_n; i++)
        if (d->users[i].audit)
            return true;
    return d->audit;
}

const char *changes_failure(const struct state *s)
{
    return !s->flush.out && s->changes.failed ? s->changes.observer->failure.text : NULL;
}

static void report(struct state *s, const struct state_change *c)
{
    s->changes.reported = true;
    s->changes.observer->changed(s->changes.observer, s->author, c);
}

/* ---- Changes that are described from their request ---- */

static void decode(const struct wire_message *type, struct slice body, struct arena *a, void *out)
{
    enum rc rc = wire_decode(type, body, a, out);
    must(rc == RC_OK); /* the entry was decoded when it was applied */
}

static struct state_change describe_grant(const struct pb_auth_role_grant_permission_request *r)
{
    int32_t type = r->perm->perm_type;
    const char *access = type == PB_PERMISSION_TYPE_READ        ? "read"
                         : type == PB_PERMISSION_TYPE_WRITE     ? "write"
                         : type == PB_PERMISSION_TYPE_READWRITE ? "readwrite"
                                                                : "none";
    return (struct state_change){OP("role-grant-permission"), .role = r->name, .key = r->perm->key,
                                 .range_end = r->perm->range_end, .detail = slice_str(access)};
}

/* Describe an Auth request for the audit log. For a read or a login, the result's `op` is empty. */
static struct state_change describe_auth(const struct raft_request *r, struct arena *a)
{
    union {
        struct pb_auth_user_add_request user_add;
        struct pb_auth_user_delete_request user_delete;
        struct pb_auth_user_change_password_request password;
        struct pb_auth_user_grant_role_request grant_role;
        struct pb_auth_user_revoke_role_request revoke_role;
        struct pb_auth_role_add_request role_add;
        struct pb_auth_role_delete_request role_delete;
        struct pb_auth_role_grant_permission_request grant;
        struct pb_auth_role_revoke_permission_request revoke;
    } m;
    const struct wire_message *type = auth_message(r->field);
    if (!type || wire_size(type) > sizeof(m))
        return (struct state_change){0};
    decode(type, r->body, a, &m);
    switch (r->field) {
    case RAFT_REQUEST_AUTH_ENABLE:
        return (struct state_change){OP("auth-enable")};
    case RAFT_REQUEST_AUTH_DISABLE:
        return (struct state_change){OP("auth-disable")};
    case RAFT_REQUEST_AUTH_USER_ADD:
        return (struct state_change){OP("user-add"), .name = m.user_add.name};
    case RAFT_REQUEST_AUTH_USER_DELETE:
        return (struct state_change){OP("user-delete"), .name = m.user_delete.name};
    case RAFT_REQUEST_AUTH_USER_CHANGE_PASSWORD:
        return (struct state_change){OP("user-passwd"), .name = m.password.name};
    case RAFT_REQUEST_AUTH_USER_GRANT_ROLE:
        return (struct state_change){OP("user-grant-role"), .name = m.grant_role.user,
                                     .role = m.grant_role.role};
    case RAFT_REQUEST_AUTH_USER_REVOKE_ROLE:
        return (struct state_change){OP("user-revoke-role"), .name = m.revoke_role.name,
                                     .role = m.revoke_role.role};
    case RAFT_REQUEST_AUTH_ROLE_ADD:
        return (struct state_change){OP("role-add"), .role = m.role_add.name};
    case RAFT_REQUEST_AUTH_ROLE_DELETE:
        return (struct state_change){OP("role-delete"), .role = m.role_delete.role};
    case RAFT_REQUEST_AUTH_ROLE_GRANT_PERMISSION:
        return describe_grant(&m.grant);
    case RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION:
        return (struct state_change){OP("role-revoke-permission"), .role = m.revoke.role,
                                     .key = m.revoke.key, .range_end = m.revoke.range_end};
    default:
        return (struct state_change){0};
    }
}

static struct slice join_urls(const struct slice *urls, size_t n, struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        buf_append_str(out, i > 0 ? "," : "");
        buf_append_slice(out, urls[i]);
    }
    return buf_slice(out);
}

static void report_member(struct state *s, const char *op, const struct pb_member *m)
{
    AUTO(buf_fini) struct buf urls = {0};
    report(s, &(struct state_change){.op = slice_str(op),
                                     .member = m->id,
                                     .name = m->name,
                                     .detail = join_urls(m->peer_urls, m->peer_urls_n, &urls)});
}

static void report_member_change(struct state *s, const struct raft_request *r, struct arena *a)
{
    struct pb_member_change_request m;
    decode(&wire_member_change_request, r->body, a, &m);
    if (r->field == RAFT_REQUEST_MEMBER_ALONE)
        report_member(s, "member-remove-others", m.self);
    else if (r->field == RAFT_REQUEST_MEMBER_ADD)
        report_member(s, m.member->is_learner ? "member-add-learner" : "member-add", m.member);
    else if (r->field == RAFT_REQUEST_MEMBER_UPDATE)
        report_member(s, "member-update", m.member);
    else if (r->field == RAFT_REQUEST_MEMBER_PROMOTE)
        report_member(s, "member-promote", m.member);
    else
        report_member(s, "member-remove", m.member);
}

static void report_first_members(struct state *s, struct slice body, struct arena *a)
{
    struct pb_member_begin_request m;
    decode(&wire_member_begin_request, body, a, &m);
    for (size_t i = 0; i < m.members_n; i++)
        report_member(s, "member-add", &m.members[i]);
}

static void report_publication(struct state *s, struct slice body, struct arena *a)
{
    AUTO(buf_fini) struct buf urls = {0};
    struct pb_cluster_member_attr_set_request m;
    decode(&wire_cluster_member_attr_set_request, body, a, &m);
    const struct pb_attributes *said = m.member_attributes;
    if (said)
        report(s, &(struct state_change){
                      OP("member-publish"), .member = m.member_id, .name = said->name,
                      .detail = join_urls(said->client_urls, said->client_urls_n, &urls)});
}

static void report_alarm(struct state *s, struct slice body, struct arena *a)
{
    struct pb_alarm_request m;
    decode(&wire_alarm_request, body, a, &m);
    const char *op = m.action == PB_ALARM_ACTION_ACTIVATE ? "alarm-raise" : "alarm-disarm";
    const char *alarm = m.alarm == PB_ALARM_TYPE_NOSPACE   ? "NOSPACE"
                        : m.alarm == PB_ALARM_TYPE_CORRUPT ? "CORRUPT"
                                                           : "UNKNOWN";
    report(s, &(struct state_change){slice_str(op), .member = m.member_id,
                                     .detail = slice_str(alarm)});
}

/* Report a change of the per-user limits. The report lists the users who are audited from now on,
 * so that the audit log shows when the auditing of a user stopped. */
static void report_limits(struct state *s)
{
    const struct pb_limits_document *d = limits_document(s);
    AUTO(buf_fini) struct buf text = {0};
    size_t listed = 0;
    buf_printf(&text, "version %" PRIu64 ", tenants %s, audited: %s", limits_version(s),
               d->tenants ? "on" : "off", d->audit ? "everybody" : "");
    for (size_t i = 0; !d->audit && i < d->users_n; i++) {
        if (!d->users[i].audit)
            continue;
        buf_append_str(&text, listed++ > 0 ? ", " : "users ");
        buf_append_slice(&text, d->users[i].name);
    }
    buf_append_str(&text, d->audit || listed > 0 ? "" : "nobody");
    report(s, &(struct state_change){OP("limits-set"), .detail = buf_slice(&text)});
}

static void report_number(struct state *s, struct state_change c, int64_t number)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_printf(&text, "%" PRId64, number);
    c.detail = buf_slice(&text);
    report(s, &c);
}

static void report_grant(struct state *s, struct slice body, struct arena *a)
{
    struct pb_lease_grant_request m;
    decode(&wire_lease_grant_request, body, a, &m);
    report_number(s, (struct state_change){OP("lease-grant"), .lease = (uint64_t)m.id}, m.ttl);
}

/* Return a number that summarizes the state which this kind of request can modify. Comparing it
 * before and after the request shows whether anything changed. Returns 0 for the kinds of request
 * that always modify the state when they succeed. */
static uint64_t summarize_settings(const struct state *s, uint32_t field)
{
    if (field >= RAFT_REQUEST_AUTH_ENABLE && field <= RAFT_REQUEST_AUTH_ROLE_REVOKE_PERMISSION)
        return 1 + 2 * auth_revision(s->auth) + auth_is_enabled(s->auth);
    if (field == RAFT_REQUEST_ALARM)
        return 1 + s->alarms.n;
    if (field == RAFT_REQUEST_LIMITS_SET)
        return 1 + limits_version(s);
    return field == RAFT_REQUEST_LEVEL_RAISE ? state_level(s) : 0;
}

static void report_request(struct state *s, const struct raft_request *r)
{
    AUTO(arena_fini) struct arena arena = {0};
    switch (r->field) {
    case RAFT_REQUEST_PUT:
    case RAFT_REQUEST_TXN:
        break;
    case RAFT_REQUEST_COMPACTION:
        if (s->changes.audited)
            report_number(s, (struct state_change){OP("compact")}, kv_compacted(s->kv));
        break;
    case RAFT_REQUEST_LEASE_GRANT:
        if (s->changes.audited)
            report_grant(s, r->body, &arena);
        break;
    case RAFT_REQUEST_ALARM:
        report_alarm(s, r->body, &arena);
        break;
    case RAFT_REQUEST_MEMBER_ADD:
    case RAFT_REQUEST_MEMBER_UPDATE:
    case RAFT_REQUEST_MEMBER_REMOVE:
    case RAFT_REQUEST_MEMBER_ALONE:
    case RAFT_REQUEST_MEMBER_PROMOTE:
        report_member_change(s, r, &arena);
        break;
    case RAFT_REQUEST_MEMBER_BEGIN:
        report_first_members(s, r->body, &arena);
        break;
    case RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET:
        report_publication(s, r->body, &arena);
        break;
    case RAFT_REQUEST_DOWNGRADE_INFO_SET:
        report(s, &(struct state_change){OP("downgrade"), .detail = slice_str(s->downgrade)});
        break;
    case RAFT_REQUEST_LEVEL_RAISE:
        report_number(s, (struct state_change){OP("level-raise")}, state_level(s));
        break;
    case RAFT_REQUEST_LIMITS_SET:
        report_limits(s);
        break;
    default: {
        const struct state_change c = describe_auth(r, &arena);
        if (c.op.n > 0)
            report(s, &c);
    }
    }
}

void changes_begin_entry(struct state *s, const struct raft_request *r)
{
    if (!s->changes.observer)
        return;
    s->changes.audited = limits_audits(s, r->username);
    s->changes.settings = summarize_settings(s, r->field);
}

void changes_end_entry(struct state *s, const struct raft_request *r, enum etcd_error error)
{
    struct changes *c = &s->changes;
    if (!c->observer)
        return;
    if (error == ETCD_OK && (c->settings == 0 || c->settings != summarize_settings(s, r->field)))
        report_request(s, r);
    if (c->reported)
        c->observer->applied(c->observer, s->applied, kv_revision(s->kv), !s->flush.broken);
    c->reported = false;
    c->audited = false;
}

/* ---- Changes of keys ---- */

void changes_put(struct state *s, struct slice key, size_t size, int64_t lease)
{
    if (s->changes.audited)
        report(s, &(struct state_change){OP("put"), .key = key, .lease = (uint64_t)lease,
                                         .size = size, .has_size = true});
}

/* Shorten the range end `end` to at most CHANGES_BOUND_MAX bytes. The result sorts after `end`, so
 * the reported range still covers all deleted keys. */
static struct slice shorten_end(struct slice end, uint8_t out[CHANGES_BOUND_MAX])
{
    size_t n = CHANGES_BOUND_MAX;
    while (n > 0 && end.p[n - 1] == UINT8_MAX)
        n--;
    if (n == 0)
        return SLICE_LIT("\0");
    memcpy(out, end.p, n);
    out[n - 1]++;
    return slice_of(out, n);
}

static void report_delete(struct state *s, const struct pb_delete_range_request *r, int64_t deleted)
{
    uint8_t end[CHANGES_BOUND_MAX];
    struct state_change c = {OP("delete"), .key = r->key, .range_end = r->range_end,
                             .count = r->range_end.n > 0 ? (uint64_t)deleted : 0};
    if (c.range_end.n > 0 && c.key.n > CHANGES_BOUND_MAX)
        c.key.n = CHANGES_BOUND_MAX;
    if (c.range_end.n > CHANGES_BOUND_MAX)
        c.range_end = shorten_end(c.range_end, end);
    if (c.key.n != r->key.n || c.range_end.n != r->range_end.n)
        c.detail = SLICE_LIT("widened");
    report(s, &c);
}

void changes_delete(struct state *s, const struct pb_delete_range_request *r, int64_t deleted)
{
    if (s->changes.audited && deleted > 0)
        report_delete(s, r, deleted);
}

bool changes_audits_lease(const struct state *s, const struct lease *l, bool expired)
{
    if (!s->changes.observer)
        return false;
    struct slice owner = lease_owner(l);
    /* A lease without an owner may hold anyone's keys, so report its expiry if any user is
     * audited. */
    return s->changes.audited ||
           (owner.n > 0 ? limits_audits(s, owner) : expired && changes_audit_anybody(s));
}

void changes_end_lease(struct state *s, const struct lease *l, bool expired)
{
    report(s, &(struct state_change){.op = slice_str(expired ? "lease-expire" : "lease-revoke"),
                                     .name = lease_owner(l),
                                     .lease = (uint64_t)l->id,
                                     .count = l->key_n});
}

void changes_leased_key(struct state *s, const struct lease *l, bool expired, struct slice key)
{
    report(s, &(struct state_change){.op = slice_str(expired ? "expire" : "delete"),
                                     .key = key,
                                     .name = lease_owner(l),
                                     .lease = (uint64_t)l->id});
}

static void on_v2_removed(void *arg, struct slice path, bool dir)
{
    report(arg, &(struct state_change){OP("v2-expire"), .key = path, .dir = dir});
}

void changes_watch_v2(struct state *s, struct v2_request *r)
{
    if (s->changes.observer && r->method == V2_EXPIRE && changes_audit_anybody(s)) {
        r->on_expired = on_v2_removed;
        r->arg = s;
    }
}

void changes_v2(struct state *s, const struct v2_request *r, const struct v2_outcome *outcome)
{
    AUTO(buf_fini) struct buf created = {0};
    bool deletes = r->method == V2_DELETE;
    if (!s->changes.observer || outcome->code != V2_OK || r->method == V2_EXPIRE)
        return;
    if (r->root == V2_ADMIN) {
        report(s, &(struct state_change){slice_str(deletes ? "v2-auth-delete" : "v2-auth-put"),
                                         .name = r->path});
        return;
    }
    if (!s->changes.audited)
        return;
    struct state_change c = {.op = slice_str(deletes      ? "v2-delete"
                                             : r->refresh ? "v2-refresh"
                                                          : "v2-put"),
                             .key = r->path,
                             .size = r->value.n,
                             .has_size = !deletes && !r->refresh && !r->dir,
                             .dir = r->dir || (deletes && r->recursive)};
    if (r->method == V2_POST) { /* POST names the new node after the v2 store's index */
        buf_append_slice(&created, r->path);
        buf_printf(&created, "/%020" PRIu64, outcome->index);
        c.key = buf_slice(&created);
    }
    report(s, &c);
}

/* ---- Batches ---- */

void changes_seal(struct state *s)
{
    if (!s->changes.observer)
        return;
    s->changes.observer->seal(s->changes.observer);
    kv_flush_add(&s->flush.batch, (struct storage_op){TABLE_META,
                                                      STORAGE_PUT,
                                                      SLICE_LIT(META_AUDIT),
                                                      {s->changes.row, CHANGES_ROW_BYTES}});
}

void changes_hold(struct state *s, bool held)
{
    if (s->changes.observer && s->changes.observer->hold)
        s->changes.observer->hold(s->changes.observer, held);
}

void changes_release(struct state *s)
{
    if (s->changes.observer && s->changes.observer->release)
        s->changes.observer->release(s->changes.observer);
}

bool changes_persist(struct state *s)
{
    struct changes *c = &s->changes;
    c->failed = c->observer && !c->observer->persist(c->observer, s->flush.index, c->row);
    return !c->failed;
}
