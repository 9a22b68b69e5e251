#include "doctor/status/tracker.h"

#include "core/crypto/x509.h"
#include "core/diag/pem_file.h"
#include "doctor/cluster/layout.h"
#include "pki/doctor/cert_rules.h"

#include <inttypes.h>
#include <stdio.h>

#define PERCENTILE 0.99
#define DAY_S      86400

/* Return how fast the counter has grown, less `own` events, or -1 if that is unknown. An own
 * event may be counted one interval late, so twice as many still count as none. */
static double counter_rate(struct tracker_counter *c, double value, double own, uint64_t now_ns)
{
    const struct tracker_counter before = *c;
    *c = (struct tracker_counter){value, now_ns, -1};
    if (before.at_ns == 0 || now_ns <= before.at_ns || value < before.value /* after a restart */
        || now_ns - before.at_ns > (uint64_t)TRACKER_GAP_S * NS_PER_S)
        return -1;
    double events = value - before.value - own;
    c->per_s = events > own ? events * NS_PER_S / (double)(now_ns - before.at_ns) : 0;
    return c->per_s;
}

static size_t shown_members(const struct survey_result *r)
{
    return r->members_n < VIEW_MEMBERS_MAX ? r->members_n : VIEW_MEMBERS_MAX;
}

static bool is_listed(const struct survey_result *r, uint64_t id)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].listed->id == id)
            return true;
    return false;
}

/* A new member takes the slot of one that has left. There is such a slot, because a survey has no
 * more members than there are slots. */
static struct tracker_member *slot_of(struct tracker *t, const struct survey_result *r, uint64_t id)
{
    struct tracker_member *spare = &t->members[0];
    for (size_t i = 0; i < ARRAY_LEN(t->members); i++) {
        if (t->members[i].id == id)
            return &t->members[i];
        if (!is_listed(r, t->members[i].id))
            spare = &t->members[i];
    }
    *spare = (struct tracker_member){.id = id, .sync_s = -1, .round_trip_s = -1};
    return spare;
}

/* ---- Rates ---- */

/* If nothing was measured since the last time, *value stays as it is. */
static void update_percentile(struct slice metrics, const char *name, struct metric_histogram *last,
                              double *value)
{
    struct metric_histogram now;
    metric_histogram_find(metrics, name, &now);
    if (now.n == 0 || now.n != last->n || now.count[now.n - 1] != last->count[now.n - 1])
        *value = metric_quantile(&now, last, PERCENTILE);
    *last = now;
}

/* Return the member's reads per second, without the survey's own read, or -1. */
static double read_metrics(struct tracker_member *m, const struct survey_server *s)
{
    double value;
    update_percentile(s->metrics, "etcd_disk_wal_fsync_duration_seconds", &m->sync, &m->sync_s);
    update_percentile(s->metrics, "etcd_network_peer_round_trip_time_seconds", &m->round_trip,
                      &m->round_trip_s);
    if (metric_find(s->metrics, "etcd_server_quota_backend_bytes", &value) == RC_OK)
        m->quota_bytes = value;
    if (metric_find(s->metrics, "etcd_mvcc_range_total", &value) != RC_OK)
        return -1;
    /* The survey checks other servers without reading a key. */
    bool own = !s->is_moat && s->reads == SURVEY_YES &&
               slice_has_prefix(s->status.version, SLICE_LIT("3.4."));
    return counter_rate(&m->reads, value, own, s->metrics_at_ns);
}

static void track_metrics(struct tracker *t, const struct survey_result *r, struct view *v)
{
    double reads = -1;
    double slowest = -1;
    for (size_t i = 0; i < shown_members(r); i++) {
        const struct survey_member *m = &r->members[i];
        if (!m->answered || m->server->metrics.n == 0)
            continue;
        struct tracker_member *slot = slot_of(t, r, m->listed->id);
        double rate = read_metrics(slot, m->server);
        if (rate >= 0)
            reads = (reads < 0 ? 0 : reads) + rate;
        slowest = slot->sync_s > slowest ? slot->sync_s : slowest;
    }
    series_add(&v->series[VIEW_READS], r->now_s, reads);
    series_add(&v->series[VIEW_SYNC], r->now_s, slowest);
}

/* Each write of keys makes one revision, and the survey makes none. Revisions of different members
 * are not compared, because one of the members may lag. */
static void track_writes(struct tracker *t, const struct survey_result *r, uint64_t now_ns,
                         struct view *v)
{
    const struct survey_server *s = r->reference;
    if (!s || s->reach != SURVEY_ANSWERED || s->status.header->revision <= 0)
        return;
    if (s->id != t->revision_of)
        t->revision = (struct tracker_counter){0};
    t->revision_of = s->id;
    series_add(&v->series[VIEW_WRITES], r->now_s,
               counter_rate(&t->revision, (double)s->status.header->revision, 0, now_ns));
}

/* ---- Members ---- */

static struct slice keep(struct tracker *t, const char *text)
{
    return arena_copy(&t->texts, slice_str(text));
}

static enum view_role role_of(const struct survey_server *s, bool learner)
{
    if (s->reach != SURVEY_ANSWERED)
        return VIEW_UNREACHABLE;
    if (!s->has_leader)
        return VIEW_NO_LEADER;
    return s->is_leader ? VIEW_LEADER : learner ? VIEW_LEARNER : VIEW_FOLLOWER;
}

/* A server that the survey has not logged in to may omit the names, so all lists are searched. */
static struct slice name_of(const struct survey_result *r, const struct pb_member *m,
                            struct arena *arena)
{
    char id[24];
    struct slice name = m->name;
    for (size_t i = 0; name.n == 0 && i < r->servers_n; i++)
        for (size_t k = 0; k < r->servers[i].list.members_n; k++)
            if (r->servers[i].list.members[k].id == m->id)
                name = r->servers[i].list.members[k].name;
    snprintf(id, sizeof(id), "%" PRIx64, m->id);
    return arena_copy(arena, name.n > 0 ? name : slice_str(id));
}

static void note_space(const struct tracker_member *slot, const struct pb_status_response *status,
                       struct view_space *space)
{
    double used = (double)(status->db_size_in_use > 0 ? status->db_size_in_use : status->db_size);
    double quota = status->db_size_quota > 0 ? (double)status->db_size_quota : slot->quota_bytes;
    bool fuller = quota > 0 && space->quota_bytes > 0
                      ? used / quota > space->used_bytes / space->quota_bytes
                      : used > space->used_bytes;
    if (used <= 0 || !fuller)
        return;
    space->used_bytes = used;
    space->file_bytes = (double)status->db_size;
    space->quota_bytes = quota;
}

static void add_member(struct tracker *t, const struct survey_result *r,
                       const struct survey_member *m, struct view *v)
{
    struct tracker_member *slot = slot_of(t, r, m->listed->id);
    const struct survey_server *s = m->server;
    struct view_member *row = &v->members[v->members_n++];
    *row = (struct view_member){.id = m->listed->id,
                                .name = name_of(r, m->listed, &t->texts),
                                .url = keep(t, s ? s->url : ""),
                                .role = s ? VIEW_UNREACHABLE : VIEW_NOT_STARTED,
                                .cause = keep(t, m->cause),
                                .seen_s = slot->seen_s,
                                .outbound = layout_is_outbound(m->listed)};
    if (r->learner_marks)
        slot->standby = slice_is(survey_learner_mark(r, m->listed), "standby");
    if (m->joining)
        row->role = survey_is_catching_up(m) ? VIEW_JOINING : VIEW_STALLED;
    if (s && s->suspended)
        row->role = VIEW_SUSPENDED;
    if (!s || !m->answered)
        return;
    slot->seen_s = r->now_s;
    /* Only the metrics have moat's release, and not every run reads them. */
    if (s->metrics.n > 0 || !slot->release[0])
        snprintf(slot->release, sizeof(slot->release), "%s", s->release);
    row->role = role_of(s, m->listed->is_learner);
    if (row->role == VIEW_LEARNER && slot->standby)
        row->role = VIEW_STANDBY;
    row->release = keep(t, slot->release);
    row->lag = (double)m->lag;
    row->sync_s = slot->sync_s;
    row->round_trip_s = slot->round_trip_s;
    row->db_bytes = s->status.db_size > 0 ? (double)s->status.db_size : -1;
    note_space(slot, &s->status, &v->space);
}

/* Without a member list, the endpoints are all that is known. */
static void add_endpoint(struct tracker *t, const struct survey_server *s, struct view *v)
{
    v->members[v->members_n++] = (struct view_member){
        .name = keep(t, s->url),
        .role = role_of(s, s->status.is_learner),
        .cause = keep(t, s->cause),
        .release = keep(t, s->release),
        .lag = -1,
        .sync_s = -1,
        .round_trip_s = -1,
        .db_bytes = s->status.db_size > 0 ? (double)s->status.db_size : -1,
    };
}

/* Servers list members by ID, which means nothing to a reader. */
static void sort_members(struct view *v)
{
    for (size_t i = 1; i < v->members_n; i++) {
        const struct view_member moved = v->members[i];
        size_t j = i;
        for (; j > 0 && slice_cmp(v->members[j - 1].name, moved.name) > 0; j--)
            v->members[j] = v->members[j - 1];
        v->members[j] = moved;
    }
}

static void list_members(struct tracker *t, const struct survey_result *r, struct view *v)
{
    arena_fini(&t->texts);
    v->members_n = 0;
    v->members_total = r->members_n > 0 ? r->members_n : r->servers_n;
    v->space.used_bytes = v->space.file_bytes = v->space.quota_bytes = -1;
    for (size_t i = 0; i < shown_members(r); i++)
        add_member(t, r, &r->members[i], v);
    for (size_t i = 0; r->members_n == 0 && i < r->servers_n && i < VIEW_MEMBERS_MAX; i++)
        add_endpoint(t, &r->servers[i], v);
    sort_members(v);
}

static void count_members(const struct survey_result *r, struct view *v)
{
    v->answering = v->unreachable = v->voters_working = v->voters_joining = v->stalled = 0;
    v->no_space = v->corrupt = v->tls = false;
    for (size_t i = 0; i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        v->answering += s->reach == SURVEY_ANSWERED;
        v->tls |= slice_has_prefix(slice_str(s->url), SLICE_LIT("https:"));
        for (size_t j = 0; j < s->alarms_n; j++) {
            v->no_space |= s->alarms[j].alarm == PB_ALARM_TYPE_NOSPACE;
            v->corrupt |= s->alarms[j].alarm == PB_ALARM_TYPE_CORRUPT;
        }
    }
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        v->unreachable += m->server && !m->answered && !m->joining;
        v->voters_joining += survey_is_catching_up(m) && !m->answered && !m->listed->is_learner;
        v->stalled += m->joining && !survey_is_catching_up(m);
        v->voters_working +=
            m->server && m->answered && m->server->has_leader && !m->listed->is_learner;
    }
    v->voters = r->voters;
    v->voters_answering = r->voters_answering;
    v->has_leader = r->has_leader;
}

/* ---- Certificates ---- */

static void add_certificate(const X509 *x, struct slice name, const char *use, struct view *v)
{
    if (v->certificates_n == VIEW_CERTIFICATES_MAX)
        return;
    int64_t expires_s = x509_seconds(X509_get0_notAfter(x));
    int64_t left_s = expires_s - v->sampled_s;
    int64_t lifetime_s = expires_s - x509_seconds(X509_get0_notBefore(x));
    bool expiring = left_s < (int64_t)CERT_SOON_DAYS * DAY_S && left_s < lifetime_s / 4;
    v->certificates[v->certificates_n++] =
        (struct view_certificate){name, use, expires_s, expiring};
}

static void add_own_certificate(struct tracker *t, const X509 *x, const char *use, struct view *v)
{
    char subject[256];
    x509_name(X509_get_subject_name(x), subject, sizeof(subject));
    struct slice name = slice_str(subject);
    if (slice_has_prefix(name, SLICE_LIT("CN=")))
        name = slice_before(slice_skip(name, 3), ',');
    add_certificate(x, arena_copy(&t->certificate_texts, name), use, v);
}

/* Return the certificate that expires first or last, or NULL if there is none. */
static const X509 *by_expiry(const STACK_OF(X509) *certs, bool first)
{
    const X509 *best = NULL;
    for (int i = 0; i < sk_X509_num(certs); i++) {
        const X509 *x = sk_X509_value(certs, i);
        if (!best ||
            (ASN1_TIME_compare(X509_get0_notAfter(x), X509_get0_notAfter(best)) < 0) == first)
            best = x;
    }
    return best;
}

static void add_served_certificate(struct tracker *t, const struct survey_result *r,
                                   const struct view_member *row, struct view *v)
{
    for (size_t i = 0; i < shown_members(r); i++) {
        const struct survey_member *m = &r->members[i];
        if (!m->server || m->listed->id != row->id)
            continue;
        const X509 *x = by_expiry(m->server->link->tries[PROBE_TLS].chain, true);
        if (x)
            add_certificate(x, arena_copy(&t->certificate_texts, row->name), "server", v);
        return;
    }
}

/* A chain fails with its first expiry. A file of CAs may keep old ones, so its last one counts. */
static void list_certificates(struct tracker *t, const struct survey_result *r, struct view *v)
{
    const X509 *own = r->cert ? by_expiry(r->cert->certs, true) : NULL;
    const X509 *ca = r->cacert ? by_expiry(r->cacert->certs, false) : NULL;
    arena_fini(&t->certificate_texts);
    v->certificates_n = 0;
    for (size_t i = 0; i < v->members_n && i + 2 < VIEW_CERTIFICATES_MAX; i++)
        add_served_certificate(t, r, &v->members[i], v);
    if (own)
        add_own_certificate(t, own, "this client", v);
    if (ca)
        add_own_certificate(t, ca, "authority", v);
}

void tracker_update(struct tracker *t, const struct survey_result *r, uint64_t now_ns,
                    struct view *v)
{
    v->sampled_s = r->now_s;
    if (r->cluster_id != 0)
        v->cluster_id = r->cluster_id;
    if (r->depth != SURVEY_STATUS)
        track_metrics(t, r, v);
    track_writes(t, r, now_ns, v);
    count_members(r, v);
    list_members(t, r, v);
    series_add(&v->series[VIEW_USED], r->now_s, v->space.used_bytes);
    if (r->depth != SURVEY_STATUS)
        list_certificates(t, r, v);
}

const struct tracker_member *tracker_measure(struct tracker *t, const struct survey_result *r,
                                             const struct survey_member *m, uint64_t now_ns)
{
    struct tracker_member *slot = slot_of(t, r, m->listed->id);
    slot->reads.per_s = -1;
    (void)read_metrics(slot, m->server);
    (void)counter_rate(&slot->applied, (double)m->server->status.raft_applied_index, 0, now_ns);
    return slot;
}

void tracker_fini(struct tracker *t)
{
    arena_fini(&t->texts);
    arena_fini(&t->certificate_texts);
}
