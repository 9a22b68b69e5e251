#include "server/datadir/replay.h"

#include "core/text/gotext.h"
#include "db/state/entry.h"
#include "db/state/level.h"
#include "db/state/state.h"
#include "db/v2store/request.h"
#include "wire/raft_request.h"

#include <inttypes.h>

/* ---- What an entry reads and writes ---- */

struct effects {
    uint32_t field;          /* RAFT_REQUEST_NONE if a restore does not need the entry */
    bool unknown;            /* this release cannot apply the entry */
    bool conditional;        /* the result depends on stored keys */
    struct range_set reads;  /* the keys on which the result depends */
    struct range_set writes; /* the keys written, by either branch of a transaction */
    struct slice v2_path;
};

static void effects_fini(struct effects *f)
{
    range_set_fini(&f->reads);
    range_set_fini(&f->writes);
}

static void note_put(struct effects *f, const struct pb_put_request *put)
{
    range_set_add(&f->writes, put->key, (struct slice){0});
    if (put->ignore_value || put->ignore_lease)
        range_set_add(&f->reads, put->key, (struct slice){0});
}

static void note_txn(struct effects *f, const struct pb_txn_request *txn)
{
    for (size_t i = 0; i < txn->compare_n; i++)
        range_set_add(&f->reads, txn->compare[i].key, txn->compare[i].range_end);
    for (size_t i = 0; i < txn->success_n + txn->failure_n; i++) {
        const struct pb_request_op *op =
            i < txn->success_n ? &txn->success[i] : &txn->failure[i - txn->success_n];
        if (op->request_case == PB_OP_PUT)
            note_put(f, op->request_put);
        else if (op->request_case == PB_OP_DELETE_RANGE)
            range_set_add(&f->writes, op->request_delete_range->key,
                          op->request_delete_range->range_end);
        else if (op->request_case == PB_OP_TXN)
            note_txn(f, op->request_txn);
    }
}

/* Membership requests are not replayed, because a restore creates a new cluster. */
static bool is_about_members(uint32_t field)
{
    return (field >= RAFT_REQUEST_MEMBER_ADD && field <= RAFT_REQUEST_MEMBER_PROMOTE) ||
           field == RAFT_REQUEST_CLUSTER_MEMBER_ATTR_SET;
}

static struct effects effects_of(const struct wal_entry *e)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct effects f = {0};
    struct raft_request r;
    struct pb_put_request put;
    struct pb_delete_range_request del;
    struct pb_txn_request txn;
    struct v2_request v2;
    if (e->kind != WAL_COMMAND || e->body.n == 0)
        return f;
    f.unknown = entry_check(e->body, LEVEL_NEWEST, &(struct err){0}) != RC_OK;
    if (f.unknown || raft_request_parse(e->body, &r) != RC_OK || is_about_members(r.field))
        return f;
    f.field = r.field;
    if (r.field == RAFT_REQUEST_PUT &&
        wire_decode(&wire_put_request, r.body, &arena, &put) == RC_OK)
        note_put(&f, &put);
    if (r.field == RAFT_REQUEST_DELETE_RANGE &&
        wire_decode(&wire_delete_range_request, r.body, &arena, &del) == RC_OK)
        range_set_add(&f.writes, del.key, del.range_end);
    if (r.field == RAFT_REQUEST_TXN &&
        wire_decode(&wire_txn_request, r.body, &arena, &txn) == RC_OK)
        note_txn(&f, &txn);
    f.conditional = f.reads.n > 0;
    if (r.field == RAFT_REQUEST_V2 && v2_request_decode(r.body, &v2) == RC_OK) {
        f.v2_path = v2.path;
        f.conditional = v2.prev_exist != V2_EXIST_ANY || v2.prev_value.n > 0 || v2.prev_index > 0;
    }
    return f;
}

static bool overlap(const struct range_set *a, const struct range_set *b)
{
    for (size_t i = 0; i < a->n; i++)
        for (size_t k = 0; k < b->n; k++)
            if ((a->v[i].to.n == 0 || slice_cmp(b->v[k].from, a->v[i].to) < 0) &&
                (b->v[k].to.n == 0 || slice_cmp(a->v[i].from, b->v[k].to) < 0))
                return true;
    return false;
}

/* ---- The report ---- */

static void report_range(const struct key_range *r, struct buf *out)
{
    bool single =
        r->to.n == r->from.n + 1 && slice_has_prefix(r->to, r->from) && r->to.p[r->from.n] == 0;
    buf_append_str(out, single ? "key " : "keys from ");
    go_quote(r->from, out);
    if (single || r->to.n == 0)
        return;
    buf_append_str(out, " to ");
    go_quote(r->to, out);
}

/* Write the beginning of a report line about an entry. The caller appends the reason and the
 * newline. */
static void report_entry(const char *verdict, const struct wal_entry *e, const struct effects *f,
                         struct buf *out)
{
    const struct wire_message *message = entry_message(f->field);
    const char *name = message ? strrchr(wire_name(message), '.') : NULL;
    buf_printf(out, "%s: WAL entry %" PRIu64 " (%s", verdict, e->index,
               name                          ? name + 1
               : f->field == RAFT_REQUEST_V2 ? "v2 request"
                                             : "other request");
    for (size_t i = 0; i < f->writes.n; i++) {
        buf_append_str(out, i == 0 ? " for " : ", ");
        report_range(&f->writes.v[i], out);
    }
    if (f->v2_path.n > 0) {
        buf_append_str(out, " for ");
        go_quote(f->v2_path, out);
    }
    buf_append_str(out, "): ");
}

void replay_report_lost(const struct wal_remains *wal, struct buf *report)
{
    for (size_t i = 0; i < wal->n; i++) {
        AUTO(effects_fini) struct effects f = effects_of(&wal->v[i]);
        if (f.field == RAFT_REQUEST_NONE && !f.unknown)
            continue;
        report_entry("lost", &wal->v[i], &f, report);
        buf_append_str(report, "it was not replayed\n");
    }
}

/* ---- Applying ---- */

struct replay {
    struct state *state;
    struct replay_losses *losses;
    struct buf *report;
    size_t applied; /* number of requests replayed */
};

static void apply(const struct replay *r, uint64_t term, struct slice body,
                  struct state_reply *reply)
{
    while (!state_apply(r->state, state_applied(r->state) + 1, term, body, reply))
        (void)state_turn(r->state);
}

/* Advance the revision by one in place of a lost write, by putting and deleting a dummy key. Each
 * later write then gets a revision at least as high as its original one. Without this, a revision
 * that clients have already seen could be reused for a different value. */
static void use_revision(const struct replay *r)
{
    struct kv *kv = state_kv(r->state);
    kv_begin(kv);
    kv_put(kv, SLICE_LIT(REPLAY_FILLER_KEY), (struct slice){0}, 0);
    (void)kv_delete(kv, SLICE_LIT(REPLAY_FILLER_KEY), (struct slice){0});
    kv_end(kv);
}

static void skip_entry(const struct replay *r, uint64_t term)
{
    r->losses->any = true;
    use_revision(r);
    apply(r, term, (struct slice){0}, NULL);
}

static void drop_entry(const struct replay *r, const struct wal_entry *e, const struct effects *f)
{
    report_entry("lost", e, f, r->report);
    buf_append_str(r->report, f->unknown ? "this version of moat cannot apply it\n"
                                         : "its result depends on a lost key\n");
    for (size_t i = 0; i < f->writes.n; i++) {
        const struct key_range *range = &f->writes.v[i];
        range_set_add(&r->losses->keys, range->from, range->to.n > 0 ? range->to : SLICE_LIT("\0"));
    }
    skip_entry(r, e->term);
}

static void replay_entry(struct replay *r, const struct wal_entry *e)
{
    AUTO(effects_fini) struct effects f = effects_of(e);
    struct state_reply reply = {.raft_term = e->term, .skip_body = true};
    int64_t before = kv_revision(state_kv(r->state));
    if (f.unknown || overlap(&f.reads, &r->losses->keys)) {
        drop_entry(r, e, &f);
        return;
    }
    apply(r, e->term, f.field == RAFT_REQUEST_NONE ? (struct slice){0} : e->body, &reply);
    buf_fini(&reply.body);
    if (f.field ==
        RAFT_REQUEST_V2) /* finish a v2 delete now, so that it is never committed partly */
        (void)state_turn(r->state);
    r->applied += f.field != RAFT_REQUEST_NONE;
    bool changed = kv_revision(state_kv(r->state)) != before;
    if (!changed && f.field == RAFT_REQUEST_DELETE_RANGE && overlap(&f.writes, &r->losses->keys))
        use_revision(r);
    bool failed = reply.error != ETCD_OK || reply.v2.code != V2_OK;
    if (!r->losses->any || !(failed || f.conditional))
        return;
    report_entry("doubtful", e, &f, r->report);
    if (reply.error != ETCD_OK)
        buf_printf(r->report, "it has failed (%s)", etcd_error_text(reply.error));
    else
        buf_append_str(r->report, failed ? "it has failed"
                                  : changed || f.field == RAFT_REQUEST_V2
                                      ? "it was replayed"
                                      : "it has changed no key");
    buf_append_str(r->report, ", but the lost data may have given it another result\n");
}

static void skip_gap(const struct replay *r, const struct wal_entry *next)
{
    if (state_applied(r->state) + 1 < next->index)
        buf_printf(r->report,
                   "lost: WAL entries %" PRIu64 " to %" PRIu64 ", which are damaged or missing\n",
                   state_applied(r->state) + 1, next->index - 1);
    while (state_applied(r->state) + 1 < next->index)
        skip_entry(r, next->term);
}

static void no_configuration(void *arg, uint64_t *index, struct buf *out)
{
    (void)arg;
    (void)out;
    *index = 0;
}

static void ignore_flush(void *arg, uint64_t safe_index)
{
    (void)arg;
    (void)safe_index;
}

/* Storage errors can be ignored here, because state_sync returns them. */
static void ignore_storage(void *arg, enum rc rc)
{
    (void)arg;
    (void)rc;
}

enum rc replay_entries(struct env *env, struct storage *storage, const struct wal_remains *wal,
                       struct replay_losses *losses, struct buf *report, struct err *err)
{
    struct state_restored restored = {0};
    struct err why = {0};
    const struct state_options options = {.env = env,
                                          .storage = storage,
                                          .configuration = no_configuration,
                                          .on_flushed = ignore_flush,
                                          .on_storage = ignore_storage};
    struct replay r = {.state = state_new(&options), .losses = losses, .report = report};
    enum rc rc = RC_OK;
    if (state_restore(r.state, &restored, &why) != RC_OK) {
        buf_printf(report, "doubtful: the WAL cannot be replayed: %s\n", why.text);
        replay_report_lost(wal, report);
        state_free(r.state);
        return RC_OK;
    }
    for (size_t i = 0; i < wal->n && rc == RC_OK; i++) {
        skip_gap(&r, &wal->v[i]);
        replay_entry(&r, &wal->v[i]);
        if (i + 1 == wal->n || state_unflushed_bytes(r.state) >= STATE_FLUSH_BYTES)
            rc = state_sync(r.state);
    }
    buf_printf(report, "Replayed %zu request(s) that were only in the write-ahead log (WAL).\n",
               r.applied);
    buf_fini(&restored.conf);
    state_free(r.state);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot replay the WAL: %s", rc_text(rc));
}
