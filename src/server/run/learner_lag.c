#include "server/run/learner_lag.h"

#include "core/base/metric.h"
#include "core/base/must.h"
#include "db/member/serving.h"

#include <inttypes.h>

#define METRIC "moat_learner_lag_seconds"

/* Return NULL if the member is unknown or a voter. */
static const struct pb_member *find_learner(const struct learner_lag *l, uint64_t id)
{
    const struct pb_member *m = members_find(state_members(member_state(l->member)), id);
    return m && m->is_learner ? m : NULL;
}

/* ---- On a learner ---- */

static void on_read(struct read_waiter *w, enum rc rc)
{
    struct learner_lag *l = CONTAINER_OF(w, struct learner_lag, read);
    l->reading = false;
    if (rc == RC_OK)
        l->own.confirmed_ns = l->own.probe_ns;
}

/* On a learner, measure the lag with a linearizable read. The read has no timeout: it completes
 * when the learner has a leader and has caught up. */
static void measure_self(struct learner_lag *l, uint64_t now_ns)
{
    if (l->reading || !find_learner(l, l->self))
        return;
    l->reading = true;
    l->own.probe_ns = now_ns;
    l->read = (struct read_waiter){.ready = on_read};
    member_await_writes(l->member, &l->read);
}

/* ---- On the leader ---- */

static void forget_former_learners(struct learner_lag *l)
{
    size_t kept = 0;
    for (size_t i = 0; i < l->others_n; i++)
        if (find_learner(l, l->others[i].id))
            l->others[kept++] = l->others[i];
    l->others_n = kept;
}

static void measure_other(struct learner_lag *l, uint64_t id, uint64_t now_ns)
{
    const struct consensus *q = member_consensus(l->member);
    uint64_t committed = consensus_committed(q);
    uint64_t stored = consensus_match(q, id);
    struct learner_progress *p = l->others;
    while (p < l->others + l->others_n && p->id != id)
        p++;
    if (p == l->others + l->others_n) {
        must(l->others_n < ARRAY_LEN(l->others));
        l->others[l->others_n++] = (struct learner_progress){id, now_ns, now_ns, committed};
    } else if (member_reaches(l->member, id) && stored >= p->probe_index) {
        uint64_t confirmed_ns = stored >= committed ? now_ns : p->probe_ns;
        *p = (struct learner_progress){id, confirmed_ns, now_ns, committed};
    }
}

static void measure_others(struct learner_lag *l, uint64_t now_ns)
{
    const struct members *ms = state_members(member_state(l->member));
    if (!consensus_is_leader(member_consensus(l->member))) {
        l->others_n = 0;
        return;
    }
    forget_former_learners(l);
    for (size_t i = 0; i < ms->n; i++)
        if (ms->v[i]->m.is_learner)
            measure_other(l, ms->v[i]->m.id, now_ns);
}

/* ---- Interface ---- */

void learner_lag_start(struct learner_lag *l, struct env *env, struct member *member, uint64_t self)
{
    if (!l->env)
        l->own.confirmed_ns = env_now_ns(env);
    l->env = env;
    l->member = member;
    l->self = l->own.id = self;
}

void learner_lag_stop(struct learner_lag *l)
{
    if (l->reading)
        consensus_read_cancel(&l->read);
    l->reading = false;
    l->member = NULL;
    l->others_n = 0;
}

void learner_lag_turn(struct learner_lag *l)
{
    if (!l->member || env_now_ns(l->env) < l->next_ns)
        return;
    uint64_t now_ns = env_now_ns(l->env);
    l->next_ns = now_ns + (uint64_t)LEARNER_LAG_INTERVAL_MS * NS_PER_MS;
    measure_self(l, now_ns);
    measure_others(l, now_ns);
}

static void write_sample(const struct learner_lag *l, const struct learner_progress *p,
                         struct buf *out)
{
    const struct pb_member *m = find_learner(l, p->id);
    if (!m)
        return;
    AUTO(buf_fini) struct buf labels = {0};
    uint64_t lag_ms = (env_now_ns(l->env) - p->confirmed_ns) / NS_PER_MS;
    buf_printf(&labels, "learner_id=\"%" PRIx64 "\",", m->id);
    metric_label(&labels, "learner", m->name);
    buf_append_u8(&labels, '\0');
    metric_sample_real(out, METRIC, (const char *)labels.p, (double)lag_ms / 1000);
}

void learner_lag_metrics(const struct learner_lag *l, struct buf *out)
{
    bool is_learner = l->member && find_learner(l, l->self);
    if (!is_learner && l->others_n == 0)
        return;
    metric_family(out, METRIC, METRIC_GAUGE,
                  "Time since the learner was last known to have every committed write.");
    if (is_learner)
        write_sample(l, &l->own, out);
    for (size_t i = 0; !is_learner && i < l->others_n; i++)
        write_sample(l, &l->others[i], out);
}
