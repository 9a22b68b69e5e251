/* Serves /metrics: the member's counters, and gauges that are computed for each request. */
#include "core/env/metrics.h"

#include "db/mvcc/watch.h"
#include "db/state/auth.h"
#include "db/state/lessor.h"
#include "db/state/members.h"
#include "server/v3/latency.h"
#include "server/v3/user_usage.h"
#include "server/web/inner.h"
#include "switch/engine/engine.h"

#include <stdio.h>

static void set_storage(const struct api *a, struct metrics *m)
{
    struct storage_stats sizes;
    struct kv_stats stats;
    struct kv *kv = state_kv(a->state);
    state_sizes(a->state, &sizes);
    kv_stats(kv, &stats);
    m->db_bytes = m->db_bytes_3_4 = sizes.file_bytes;
    m->puts_3_4 = m->mvcc_puts;
    m->deletes_3_4 = m->mvcc_deletes;
    m->ranges_3_4 = m->mvcc_ranges;
    m->txns_3_4 = m->mvcc_txns;
    m->db_used_bytes = sizes.used_bytes;
    m->current_revision = (uint64_t)kv_revision(kv);
    m->compact_revision = (uint64_t)kv_compacted(kv);
    m->keys = stats.index.alive;
    m->open_reads = stats.pins;
    m->pinned_revisions = stats.pins;
    m->unflushed_bytes = state_unflushed_bytes(a->state);
    m->auth_revision = auth_revision(state_auth(a->state));
    m->disk_defrag_inflight = !list_empty(&a->defrags);
    m->no_space = health_lacks_space(a);
    m->quota_bytes = (uint64_t)a->opt.quota_bytes; /* a negative quota means no limit */
}

static void set_watches(const struct api *a, struct metrics *m)
{
    struct watch_stats stats;
    watch_stats(state_kv(a->state), &stats);
    m->watchers = stats.watchers;
    m->slow_watchers = stats.slow;
    /* This counts batches of events, not single events. Most batches hold one event. */
    m->events = stats.events;
    m->watch_streams = rpc_server_calls_of(a->rpc, SLICE_LIT("/etcdserverpb.Watch/Watch"));
}

static void set_leases(const struct api *a, struct metrics *m)
{
    const struct lessor *l = state_lessor(a->state);
    m->leases_renewed = l->counts.renewed;
    m->leases_expired = l->counts.expired;
}

static void set_consensus(const struct api *a, struct metrics *m)
{
    m->has_leader = consensus_leader(a->consensus) != 0;
    m->is_leader = consensus_is_leader(a->consensus);
    m->is_learner = api_is_learner(a);
    m->proposals_committed = consensus_committed(a->consensus);
    m->proposals_applied = consensus_applied(a->consensus);
    m->proposals_pending = member_pending(a->member);
    m->proposal_bytes = consensus_pending_bytes(a->consensus);
}

static void set_edge(const struct api *a, struct metrics *m)
{
    if (a->opt.budget) {
        m->connection_bytes = a->opt.budget->used;
        m->connection_bytes_max = a->opt.budget->max;
    }
    m->open_calls = rpc_server_calls(a->rpc);
}

/* ---- Prometheus text output ---- */

/* Write an info-style gauge: its value is 1, and the information is in its label. */
static void write_word(struct buf *out, const char *name, const char *label, const char *value,
                       const char *help)
{
    char labels[128];
    snprintf(labels, sizeof(labels), "%s=\"%s\"", label, value);
    metric_family(out, name, METRIC_GAUGE, help);
    metric_sample(out, name, labels, 1);
}

static void write_words(const struct api *a, struct buf *out)
{
    char text[96];
    const char *v = api_cluster_version(a);
    const char *dot = strrchr(v, '.'); /* shorten "3.7.0" to "3.7" */
    snprintf(text, sizeof(text), "%.*s", (int)(dot ? dot - v : 0), v);
    write_word(out, "etcd_cluster_version", "cluster_version", text,
               "Which version is running. 1 for 'cluster_version' label with current cluster "
               "version");
    write_word(out, "etcd_server_version", "server_version", a->opt.etcd_version,
               "Which version is running. 1 for 'server_version' label with current version.");
    write_word(out, "moat_info", "version", MOAT_VERSION, "The version of moat.");
    snprintf(text, sizeof(text), "%llx", (unsigned long long)a->opt.self.id);
    write_word(out, "etcd_server_id", "server_id", text,
               "Server or member ID in hexadecimal format. 1 for 'server_id' label with current "
               "ID.");
}

static void write_known_peers(const struct api *a, struct buf *out)
{
    static const char name[] = "etcd_network_known_peers";
    const struct members *ms = state_members(a->state);
    metric_family(out, name, METRIC_GAUGE, "The current number of known peers.");
    /* In a single-member cluster, the stored member list may be empty. The loop then runs once, for
     * this member. */
    for (size_t i = 0; i == 0 || i < ms->n; i++) {
        char labels[64];
        snprintf(labels, sizeof(labels), "Local=\"%llx\",Remote=\"%llx\"",
                 (unsigned long long)a->opt.self.id,
                 (unsigned long long)(ms->n > 0 ? ms->v[i]->m.id : a->opt.self.id));
        metric_sample(out, name, labels, 1);
    }
}

static void write_promotion_failures(const struct metrics *m, struct buf *out)
{
    static const char name[] = "etcd_server_learner_promote_failures";
    static const char *const reasons[PROMOTION_FAILURE_COUNT] = {
        [PROMOTION_NOT_READY] =
            "Reason=\"etcdserver: can only promote a learner member which is in sync with leader\"",
        [PROMOTION_NOT_LEARNER] = "Reason=\"membership: can only promote a learner member\"",
        [PROMOTION_NOT_FOUND] = "Reason=\"membership: ID not found\"",
        [PROMOTION_TIMED_OUT] = "Reason=\"etcdserver: request timed out\"",
    };
    metric_family(out, name, METRIC_UNTYPED,
                  "The total number of failed learner promotions (likely learner not ready) while "
                  "this member is leader.");
    for (size_t i = 0; i < PROMOTION_FAILURE_COUNT; i++)
        if (m->promotion_failures[i] > 0)
            metric_sample(out, name, reasons[i], m->promotion_failures[i]);
}

static void write_flag(struct buf *out, const char *name, bool value, const char *help)
{
    metric_family(out, name, METRIC_GAUGE, help);
    metric_sample(out, name, "", value);
}

/* Write the metrics about a switch from etcd to moat. They exist only until moat has taken over the
 * cluster. `moat doctor` uses them because reading them needs no login. */
static void write_switch(const struct api *a, struct buf *out)
{
    struct switch_status status;
    if (!switch_status(a->member, &status))
        return;
    write_flag(out, "moat_switch_in_progress", true, "1 during a switch from etcd.");
    for (size_t i = 0; i < status.member_n; i++) {
        const struct switch_member *m = &status.members[i];
        if (m->id != a->opt.self.id)
            continue;
        write_flag(out, "moat_switch_holds", m->holds, "1 if this member holds the takeover.");
        write_flag(out, "moat_switch_locked", m->locked, "1 if etcd cannot be put back here.");
    }
}

void serve_metrics(void *arg, struct rpc_http_request *req)
{
    const struct web *w = arg;
    struct api *a = w->api;
    struct metrics *m = a->opt.env->metrics;
    struct rpc_http_reply out = {.content_type = METRIC_CONTENT_TYPE};
    if (m) {
        set_storage(a, m);
        set_watches(a, m);
        set_leases(a, m);
        set_consensus(a, m);
        set_edge(a, m);
        metrics_write(m, &out.body);
        latency_metrics(m, &out.body);
        write_promotion_failures(m, &out.body);
    }
    write_words(a, &out.body);
    write_known_peers(a, &out.body);
    condition_metrics(a, &out.body);
    if (w->api->opt.members_file)
        write_flag(&out.body, "moat_members_file", true,
                   "1 if --members-file manages the members.");
    write_switch(a, &out.body);
    latency_apply_metrics(a, &out.body);
    user_usage_metrics(a, &out.body);
    backup_reports_metrics(a->backups, &out.body);
    health_metrics(w, &out.body);
    v2_counts_write(&w->v2->counts, state_v2(a->state), &out.body);
    rpc_server_metrics(a->rpc, &out.body);
    if (w->opt.more_metrics)
        w->opt.more_metrics(w->opt.arg, &out.body);
    rpc_http_answer(req, &out);
}
