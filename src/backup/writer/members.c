/* Selects the member that the writer follows.
 *
 * A follower is preferred, to keep the watch and the snapshots away from the leader. That is safe
 * because the session's linearizable reads fail on a member that lags or is cut off. */
#include "backup/writer/inner.h"
#include "core/base/value.h"

#define AVOID_NS (30ull * NS_PER_S) /* after a failure, prefer even the leader for this long */
/* With several endpoints, how long one may be silent. This doubles with each round of failures. */
#define PATIENCE_MS 2000u
#define DOUBLINGS   4u

#define ENTRY_REVISIONS 1000     /* the server's LESSOR_EXPIRE_MAX */
#define RESTORED_LEASES 10000000 /* more than a snapshot has; other leases need an entry each */

static bool is_avoided(const struct writer *w, size_t i)
{
    uint64_t failed_ns = w->members.v[i].failed_ns;
    return failed_ns != 0 && w->now_ns - failed_ns < AVOID_NS;
}

/* Return true if a working endpoint has failed to send a snapshot less often than this one. */
static bool has_worse_snapshots(const struct writer *w, size_t i)
{
    for (size_t k = 0; k < w->opt->endpoints_n; k++)
        if (w->members.v[k].bad_snapshots < w->members.v[i].bad_snapshots && !is_avoided(w, k))
            return true;
    return false;
}

/* Return an endpoint that may be a working follower, or endpoints_n. */
static size_t find_untried(const struct writer *w, size_t except)
{
    size_t i = 0;
    while (i < w->opt->endpoints_n &&
           (i == except || w->members.v[i].leads || is_avoided(w, i) || has_worse_snapshots(w, i)))
        i++;
    return i;
}

static size_t select_endpoint(const struct writer *w)
{
    const struct writer_endpoint *v = w->members.v;
    size_t n = w->opt->endpoints_n;
    size_t best = find_untried(w, n);
    if (best < n)
        return best;
    best = 0;
    for (size_t i = 1; i < n; i++)
        if (has_worse_snapshots(w, best) ||
            (!has_worse_snapshots(w, i) && v[i].failed_ns < v[best].failed_ns))
            best = i;
    return best;
}

/* Before 3.4.34 and 3.5.16, a compaction also removed the deletions in its own revision. */
static bool may_drop_tombstones(struct slice version)
{
    uint64_t major = 0;
    uint64_t minor = 0;
    return value_digits(slice_take_until(&version, '.'), 10, UINT32_MAX, &major) != RC_OK ||
           value_digits(slice_take_until(&version, '.'), 10, UINT32_MAX, &minor) != RC_OK ||
           major < 3 || (major == 3 && minor < 6);
}

/* An entry adds at most one revision, or in moat one for each lease that it expires. The limit is
 * doubled, because a busy member does not read the index and the revision at the same moment. */
static int64_t skipped_to(const struct pb_status_response *s)
{
    if (!s->header || s->header->revision < 1 || s->raft_index == 0 ||
        s->raft_index > INT64_MAX / 4)
        return 0;
    int64_t entries = 2 * (int64_t)s->raft_index;
    int64_t expiries =
        writer_clamp(entries, 0, RESTORED_LEASES / ENTRY_REVISIONS) * ENTRY_REVISIONS;
    return s->header->revision - entries - expiries;
}

/* A cluster that started empty needs an entry for each revision after the first, or for the lease
 * whose expiry made the revision. A restore keeps the revisions, but begins a new Raft log. */
static int64_t restored_revisions(const struct pb_status_response *s)
{
    uint64_t made = s->header && s->header->revision > 0 ? (uint64_t)s->header->revision - 1 : 0;
    return s->raft_index > 0 && made > s->raft_index ? (int64_t)(made - s->raft_index) : 0;
}

/* Returns RC_END if the member is the leader and another endpoint is worth trying. */
static enum rc take_status(struct writer *w, struct err *err)
{
    struct writer_members *m = &w->members;
    struct writer_link *link = &w->session.link;
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_status_response status;
    enum rc rc = writer_link_answer(link, &arena, &status);
    if (rc == RC_AGAIN)
        return rc;
    m->drops_tombstones = rc != RC_OK || may_drop_tombstones(status.version);
    m->skipped_to = rc == RC_OK ? skipped_to(&status) : 0;
    m->restored_revisions = rc == RC_OK ? restored_revisions(&status) : 0;
    if (rc != RC_OK) /* some releases of etcd show their status only to root */
        return client_status_is(&link->status, ETCD_PERMISSION_DENIED)
                   ? RC_OK
                   : writer_link_failed(link, "connect to", WRITER_NEEDS_READ, err);
    if (status.is_learner)
        return err_set(err, RC_CLOSED,
                       "%s is a learner, which cannot confirm that the backup is up to date; add a "
                       "voting member to --endpoints",
                       link->endpoint);
    bool leads = status.header && status.header->member_id == status.leader;
    m->v[m->at].leads = leads && find_untried(w, m->at) < w->opt->endpoints_n;
    return m->v[m->at].leads ? RC_END : RC_OK;
}

static enum rc attempt(struct writer *w, struct err *err)
{
    struct writer_members *m = &w->members;
    struct writer_link *link = &w->session.link;
    enum rc rc = RC_OK;
    if (!link->client) {
        m->at = select_endpoint(w);
        m->logged_in = false;
        /* A login hashes the password, and may follow an SSH handshake. */
        m->deadline_ns = w->now_ns + 2 * writer_members_patience_ns(w);
        rc = writer_link_open(link, w->opt, w->opt->endpoints[m->at], err);
    }
    if (rc == RC_OK && !m->logged_in && (rc = writer_link_login(link, err)) == RC_OK) {
        m->logged_in = true;
        writer_link_ask(link, METHOD_STATUS, &(struct pb_status_request){0}, w->opt->timeout_ms);
    }
    if (rc == RC_OK)
        rc = take_status(w, err);
    if (rc == RC_AGAIN && link->trouble.rc != RC_OK)
        return err_set(err, RC_CLOSED, "cannot connect to %s", link->trouble.text);
    if (rc == RC_AGAIN && w->now_ns >= m->deadline_ns)
        return err_set(err, RC_TIMEOUT, "cannot connect to %s: no answer", link->endpoint);
    return rc;
}

enum rc writer_members_connect(struct writer *w, struct err *err)
{
    enum rc rc;
    while ((rc = attempt(w, err)) == RC_END)
        writer_link_close(&w->session.link);
    for (size_t i = 0; rc == RC_OK && i < w->opt->endpoints_n; i++)
        w->members.v[i].leads = false;
    return rc;
}

bool writer_members_failed(struct writer *w)
{
    struct writer_members *m = &w->members;
    m->v[m->at].failed_ns = w->now_ns;
    return ++m->failures >= w->opt->endpoints_n;
}

void writer_members_leave(struct writer *w)
{
    if (w->opt->endpoints_n == 1)
        return;
    w->members.v[w->members.at].bad_snapshots++;
    writer_session_close(w);
}

uint64_t writer_members_patience_ns(const struct writer *w)
{
    size_t rounds = w->members.failures / w->opt->endpoints_n;
    uint64_t ms = (uint64_t)PATIENCE_MS << (rounds < DOUBLINGS ? rounds : DOUBLINGS);
    if (w->opt->endpoints_n == 1 || ms > w->opt->timeout_ms)
        ms = w->opt->timeout_ms;
    return ms * NS_PER_MS;
}
