/* keys - finds the keys that the credential may read and write.
 *
 * The key space is cut at each bound of the user's permissions in the file and on the server. The
 * server allows a range only if it allows every key in it, so an allowed cell is proof for all its
 * keys. A denied cell proves only that one key is denied, unless the roles are known: then no
 * permission begins or ends inside the cell. */
#include "access/probe/inner.h"
#include "access/rights/key_text.h"
#include "core/base/mem.h"
#include "wire/mailbox.h"

#include <stdlib.h>

struct sweep {
    struct probe_run *run;
    enum access_mode mode;
    const struct key_interval *cells;
    size_t cells_n;
    struct key_interval renewal; /* the key of the user's certificate; `from` is empty if none */
};

struct probe_answer probe_try_read(struct probe_link *l, struct key_interval keys)
{
    const struct pb_range_request range = {
        .key = keys.from, .range_end = key_interval_range_end(keys), .count_only = true};
    return probe_link_call(l, METHOD_RANGE, &range, NULL);
}

/* A transaction without comparisons always succeeds, so its failure branch is authorized but never
 * executed. A delete needs the same permission as a put. Unlike a put, it names a whole cell, and
 * does not count towards a quota. */
static struct probe_answer try_write(struct probe_link *l, struct key_interval keys)
{
    struct pb_delete_range_request range = {.key = keys.from,
                                            .range_end = key_interval_range_end(keys)};
    struct pb_request_op op = {.request_case = PB_OP_DELETE_RANGE, .request_delete_range = &range};
    const struct pb_txn_request txn = {.failure = &op, .failure_n = 1};
    return probe_link_call(l, METHOD_TXN, &txn, NULL);
}

/* Some releases of etcd authorize only the outermost operations of a transaction. */
static struct probe_answer try_nested(struct probe_link *l, enum access_mode mode)
{
    const struct key_interval keys = key_interval_all();
    struct slice end = key_interval_range_end(keys);
    struct pb_range_request range = {.key = keys.from, .range_end = end, .count_only = true};
    struct pb_delete_range_request removal = {.key = keys.from, .range_end = end};
    struct pb_request_op op = {.request_case = PB_OP_RANGE, .request_range = &range};
    if (mode == ACCESS_WRITE)
        op = (struct pb_request_op){.request_case = PB_OP_DELETE_RANGE,
                                    .request_delete_range = &removal};
    struct pb_txn_request inner = {.failure = &op, .failure_n = 1};
    struct pb_request_op nested = {.request_case = PB_OP_TXN, .request_txn = &inner};
    const struct pb_txn_request txn = {.failure = &nested, .failure_n = 1};
    return probe_link_call(l, METHOD_TXN, &txn, NULL);
}

/* ---- Cells ---- */

struct intervals {
    struct key_interval *v;
    size_t n;
};

static void add_grants(struct intervals *to, const struct access_grant *grants, size_t n)
{
    to->v = mem_realloc(to->v, (to->n + n + 1) * sizeof(*to->v));
    for (size_t i = 0; i < n; i++)
        to->v[to->n++] = grants[i].keys;
}

static void cut_cells(struct sweep *s)
{
    struct probe_run *p = s->run;
    const struct access_model *m = p->opt->model;
    struct intervals bounds = {0};
    add_grants(&bounds, p->roles.grants, p->roles.grants_n);
    if (p->stated)
        add_grants(&bounds, p->stated->grants, p->stated->grants_n);
    for (size_t i = 0; m && p->standing == STANDING_HIDDEN && i < m->users_n; i++)
        if (bounds.n + m->users[i].grants_n <= PROBE_FOREIGN_INTERVALS_MAX)
            add_grants(&bounds, m->users[i].grants, m->users[i].grants_n);
    s->cells = key_cells(&p->arena, bounds.v, bounds.n, &s->cells_n);
    free(bounds.v);
}

/* `moat invite` lets a user read the key that holds its own public certificate. That right is
 * outside the access file, but only as a permission of its own, not as part of a wider one. */
static struct key_interval find_renewal_key(struct probe_run *p)
{
    AUTO(buf_fini) struct buf key = {0};
    buf_append_str(&key, MAILBOX_CERT_PREFIX);
    buf_append_slice(&key, p->name);
    struct key_interval renewal = key_interval_of_key(&p->arena, buf_slice(&key));
    for (size_t i = 0; i < p->roles.grants_n; i++)
        if (key_interval_equal(p->roles.grants[i].keys, renewal))
            return renewal;
    return (struct key_interval){0};
}

/* ---- Verdicts ---- */

/* Name the roles that allow the cell. */
static const char *cause_of(const struct sweep *s, struct key_interval cell)
{
    struct probe_run *p = s->run;
    AUTO(buf_fini) struct buf names = {0};
    struct slice last = {0};
    size_t n = 0;
    if (p->standing == STANDING_AUTH_OFF)
        return "authentication is disabled";
    if (p->standing == STANDING_HIDDEN)
        return "the responsible role is unknown";
    if (probe_has_role(p, "root"))
        return "role \"root\"";
    for (size_t i = 0; i < p->roles.grants_n; i++) {
        const struct access_grant *g = &p->roles.grants[i];
        if (!(g->mode & s->mode) || !key_interval_has(g->keys, cell.from) ||
            slice_eq(g->role, last))
            continue;
        buf_append_str(&names, n++ > 0 ? ", " : "");
        key_text_quoted(&names, last = g->role);
    }
    if (n == 0)
        return "no role of the user explains this";
    return probe_report_printf(p->report, "role%s %.*s", n > 1 ? "s" : "", (int)names.n,
                               (const char *)names.p);
}

/* Return the line of the file that gives the cell, or 0. */
static unsigned line_of(const struct sweep *s, struct key_interval cell)
{
    const struct access_user *u = s->run->stated;
    if (!u)
        return 0;
    if (u->may[ACCESS_MAY_ROOT])
        return u->may_line[ACCESS_MAY_ROOT];
    const struct access_grant *g = access_user_grant(u, s->mode, cell.from);
    return g ? g->line : 0;
}

static struct probe_finding finding_of(const struct sweep *s, struct key_interval cell,
                                       struct probe_answer a)
{
    const struct probe_run *p = s->run;
    bool allowed = a.outcome == OUTCOME_ALLOWED;
    bool given = p->stated && key_set_covers(access_user_keys(p->stated, s->mode), cell);
    if (!allowed && a.outcome != OUTCOME_DENIED)
        return (struct probe_finding){.verdict = PROBE_UNDECIDED, .detail = a.why};
    if (!allowed && p->standing == STANDING_HIDDEN && !key_interval_is_key(cell))
        return (struct probe_finding){
            .verdict = PROBE_UNDECIDED,
            .detail = "denied as a whole, but the unknown roles may allow some of these keys"};
    if (s->mode == ACCESS_READ && allowed && !given && key_interval_equal(cell, s->renewal))
        return (struct probe_finding){.verdict = PROBE_ALLOWED,
                                      .detail = "for certificate renewal"};
    struct probe_finding f = {.verdict = probe_report_verdict(p->report, allowed, given),
                              .line = line_of(s, cell)};
    if (allowed && !given)
        f.detail = cause_of(s, cell);
    return f;
}

/* ---- The report ---- */

static bool are_alike(const struct probe_finding *x, const struct probe_finding *y)
{
    return x->verdict == y->verdict && x->line == y->line &&
           strcmp(x->detail ? x->detail : "", y->detail ? y->detail : "") == 0;
}

static bool has_grant(const struct access_grant *grants, size_t n, struct key_interval keys)
{
    for (size_t i = 0; i < n; i++)
        if (key_interval_equal(grants[i].keys, keys))
            return true;
    return false;
}

/* A range that the file or a role names is shown as that range, not as several prefixes. */
static const char *text_of(struct probe_run *p, struct key_set keys)
{
    if (keys.n == 1 &&
        (has_grant(p->roles.grants, p->roles.grants_n, keys.v[0]) ||
         (p->stated && has_grant(p->stated->grants, p->stated->grants_n, keys.v[0]))))
        return key_text_interval_str(&p->arena, keys.v[0]);
    return key_text_set_str(&p->arena, keys);
}

/* Add one finding for the cell `first` and all later cells with the same result. */
static void report_group(const struct sweep *s, const struct probe_finding *results, size_t first,
                         bool *reported)
{
    struct probe_run *p = s->run;
    struct key_interval *cells = mem_calloc(s->cells_n, sizeof(*cells));
    struct probe_finding f = results[first];
    size_t n = 0;
    for (size_t i = first; i < s->cells_n; i++) {
        if (!reported[i] && are_alike(&f, &results[i])) {
            cells[n++] = s->cells[i];
            reported[i] = true;
        }
    }
    f.action = s->mode == ACCESS_READ ? "read" : "write";
    f.keys = key_set_of(&p->arena, cells, n);
    f.target = f.verdict == PROBE_DENIED && n < s->cells_n ? "all other keys" : text_of(p, f.keys);
    probe_report_add(p->report, &f);
    free(cells);
}

void probe_nested(struct probe_run *p, struct probe_link *l, enum access_mode mode)
{
    if (probe_quota_risk(p))
        return;
    struct probe_answer a = try_nested(l, mode);
    struct probe_finding f = {l == &p->link ? "nested" : "anonymous nested",
                              mode == ACCESS_READ ? "read *" : "write *", probe_verdict_of(a),
                              .detail = a.why};
    if (a.outcome == OUTCOME_ALLOWED) {
        f.verdict = p->moat ? probe_report_verdict(p->report, true, false) : PROBE_INHERENT;
        f.detail = "this server does not check permissions inside nested transactions; upgrade it";
    }
    if (a.outcome != OUTCOME_DENIED)
        probe_report_add(p->report, &f);
}

static void sweep_cells(const struct sweep *s)
{
    struct probe_run *p = s->run;
    struct probe_finding *results = arena_alloc(&p->arena, s->cells_n * sizeof(*results));
    bool *reported = arena_zalloc(&p->arena, s->cells_n * sizeof(*reported));
    bool denied = false;
    const char *risk = s->mode == ACCESS_WRITE ? probe_quota_risk(p) : NULL;
    for (size_t i = 0; i < s->cells_n; i++) {
        struct probe_answer a = {OUTCOME_UNKNOWN, ETCD_ERROR_COUNT, risk};
        if (s->mode == ACCESS_READ)
            a = probe_try_read(&p->link, s->cells[i]);
        else if (!risk)
            a = try_write(&p->link, s->cells[i]);
        results[i] = finding_of(s, s->cells[i], a);
        denied |= a.outcome == OUTCOME_DENIED;
    }
    for (size_t i = 0; i < s->cells_n; i++)
        if (!reported[i] && results[i].verdict != PROBE_DENIED)
            report_group(s, results, i, reported);
    for (size_t i = 0; i < s->cells_n; i++)
        if (!reported[i])
            report_group(s, results, i, reported);
    if (denied)
        probe_nested(p, &p->link, s->mode);
}

void probe_keys(struct probe_run *p)
{
    struct sweep s = {.run = p, .mode = ACCESS_READ, .renewal = find_renewal_key(p)};
    cut_cells(&s);
    sweep_cells(&s);
    s.mode = ACCESS_WRITE;
    sweep_cells(&s);
}
