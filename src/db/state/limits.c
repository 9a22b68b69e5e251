/* Applies, stores and queries the limits document, which holds the per-user limits. It is one row
 * of TABLE_META, which is absent while the document is empty. */
#include "db/state/limits.h"

#include "core/base/must.h"
#include "db/state/auth_inner.h"
#include "db/state/limits_document.h"
#include "db/state/meta.h"

_Static_assert(PB_LIMIT_KIND_CONNECTIONS + 1 == LIMIT_KINDS, "every kind has a slot");

const char *limit_kind_name(enum pb_limit_kind kind)
{
    static const char *const names[LIMIT_KINDS] = {
        [PB_LIMIT_KIND_BYTES] = "bytes",   [PB_LIMIT_KIND_KEYS] = "keys",
        [PB_LIMIT_KIND_WRITES] = "writes", [PB_LIMIT_KIND_WRITE_BYTES] = "write-bytes",
        [PB_LIMIT_KIND_READS] = "reads",   [PB_LIMIT_KIND_WATCHES] = "watches",
        [PB_LIMIT_KIND_LEASES] = "leases", [PB_LIMIT_KIND_CONNECTIONS] = "connections"};
    must((unsigned)kind < LIMIT_KINDS);
    return names[kind];
}

/* ---- Queries ---- */

const struct pb_limits_document *limits_document(const struct state *s)
{
    return &s->limits.document;
}

uint64_t limits_version(const struct state *s)
{
    return s->limits.version;
}

/* The sum includes auth->enabled, because enabling authentication does not increment
 * auth->changes. */
uint64_t limits_generation(const struct state *s)
{
    return 2 * (s->limits.changes + s->auth->changes) + s->auth->enabled;
}

bool limits_are_active(const struct state *s)
{
    return s->limits.version != 0 && s->auth->enabled;
}

static const struct pb_user_limits *find_user(const struct pb_limits_document *d, struct slice name)
{
    size_t lo = 0;
    size_t hi = d->users_n;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        int order = slice_cmp(d->users[mid].name, name);
        if (order == 0)
            return &d->users[mid];
        if (order < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return NULL;
}

static void overlay(struct user_limits *out, const struct pb_limit *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        out->max[v[i].kind] = v[i].unlimited ? LIMIT_NONE : v[i].value;
}

struct user_limits limits_of(const struct state *s, struct slice user)
{
    const struct pb_limits_document *d = &s->limits.document;
    struct user_limits out = {.enforce = d->mode != PB_LIMIT_MODE_REPORT};
    for (size_t kind = 0; kind < LIMIT_KINDS; kind++)
        out.max[kind] = LIMIT_NONE;
    if (!limits_are_active(s) || user.n == 0)
        return out;
    const struct auth_record *u = auth_table_find(&s->auth->users, user);
    if (!u || !auth_is_root(u))
        overlay(&out, d->defaults, d->defaults_n);
    const struct pb_user_limits *own = find_user(d, user);
    if (own)
        overlay(&out, own->limits, own->limits_n);
    if (own && own->mode != PB_LIMIT_MODE_INHERIT)
        out.enforce = own->mode == PB_LIMIT_MODE_ENFORCE;
    return out;
}

bool limits_bound_writes(const struct user_limits *l)
{
    return l->enforce &&
           (l->max[PB_LIMIT_KIND_BYTES] != LIMIT_NONE || l->max[PB_LIMIT_KIND_KEYS] != LIMIT_NONE ||
            l->max[PB_LIMIT_KIND_WRITES] != LIMIT_NONE ||
            l->max[PB_LIMIT_KIND_WRITE_BYTES] != LIMIT_NONE);
}

bool limits_audits(const struct state *s, struct slice user)
{
    const struct pb_limits_document *d = &s->limits.document;
    const struct pb_user_limits *own = d->audit ? NULL : find_user(d, user);
    return d->audit || (own && own->audit);
}

bool limits_has_tenants(const struct state *s)
{
    return s->auth->tenants && s->auth->enabled;
}

size_t limits_user_count(const struct state *s)
{
    return s->auth->users.n;
}

struct slice limits_user_name(const struct state *s, size_t i)
{
    must(i < s->auth->users.n);
    return s->auth->users.v[i]->name;
}

/* ---- Requests beyond a limit ---- */

void limits_report(struct state *s, const struct limit_excess *e)
{
    struct limits *l = &s->limits;
    const char *kind = limit_kind_name(e->kind);
    struct log_limit *log = &l->logs[e->refused];
    if (log_limit_first(log, e->user, kind))
        log_warn(s->env->log, log->event, "user", BYTES(e->user), "limit", STR(kind), "max",
                 U64(e->limit), "action", STR(log->action));
    if (l->observer)
        l->observer(l->observer_arg, e);
}

void limits_observe(struct state *s, void (*fn)(void *arg, const struct limit_excess *e), void *arg)
{
    s->limits.observer = fn;
    s->limits.observer_arg = arg;
}

/* ---- Storage ---- */

void limits_init(struct state *s)
{
    for (size_t refused = 0; refused < ARRAY_LEN(s->limits.logs); refused++) {
        struct log_limit *log = &s->limits.logs[refused];
        log_limit_init(log, s->env, "limits.exceeded");
        log->method_field = "limit";
        log->action = refused ? "refused" : "allowed";
    }
}

void limits_fini(struct state *s)
{
    for (size_t i = 0; i < ARRAY_LEN(s->limits.logs); i++)
        log_limit_fini(&s->limits.logs[i]);
    buf_fini(&s->limits.row);
    arena_fini(&s->limits.arena);
}

/* Copy and parse the row, and make it the current document. */
static enum rc load(struct state *s, struct slice row)
{
    struct limits *l = &s->limits;
    struct pb_limits_document empty = {0};
    struct pb_limits_set_request stored = {.document = &empty};
    arena_fini(&l->arena);
    buf_fini(&l->row);
    buf_append_slice(&l->row, row);
    enum rc rc = row.n > 0 ? limits_document_parse(buf_slice(&l->row), &l->arena, &stored) : RC_OK;
    l->document = *stored.document;
    l->version = stored.version;
    l->changes++;
    s->auth->tenants = l->document.tenants;
    return rc;
}

enum rc limits_restore(struct state *s, struct err *err)
{
    struct slice row;
    enum rc rc = storage_get(s->opt.storage, TABLE_META, SLICE_LIT(META_LIMITS), &row);
    if (rc == RC_NOT_FOUND)
        return RC_OK;
    if (rc == RC_OK && (load(s, row) != RC_OK || s->limits.version == 0))
        rc = RC_CORRUPT;
    if (rc == RC_OK)
        return RC_OK;
    return err_set(err, rc, "the stored limits are damaged (%s)", rc_text(rc));
}

/* Apply an entry that sets the limits document. The document's new version is normally the entry's
 * Raft index, so that no version is reused even after the document was emptied. After a restore
 * from a snapshot, the old version may be higher than the new log's indexes. The version is then
 * incremented instead. */
enum rc limits_dispatch(struct state *s, const struct raft_request *r, struct state_reply *reply)
{
    struct pb_limits_set_request set;
    AUTO(buf_fini) struct buf row = {0};
    enum rc rc = limits_document_parse(r->body, &s->arena, &set);
    if (rc != RC_OK)
        return rc;
    if (set.version != s->limits.version) {
        reply->error = LIMITS_VERSION_CHANGED;
        return RC_OK;
    }
    if (limits_document_is_empty(set.document)) {
        pending_delete(&s->pending, TABLE_META, SLICE_LIT(META_LIMITS));
    } else {
        set.version = set.version < s->applied ? s->applied : set.version + 1;
        wire_encode(&wire_limits_set_request, &set, &row);
        pending_put(&s->pending, TABLE_META, SLICE_LIT(META_LIMITS), buf_slice(&row));
    }
    return load(s, buf_slice(&row));
}
