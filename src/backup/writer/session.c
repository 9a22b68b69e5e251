/* A session is one watch stream to one member. It never outlives its connection, unlike
 * etcd/client/watch.h, because the server at the same address may have been restored meanwhile.
 *
 * A watch does not show that it is behind, so the session also sends probes: linearizable reads,
 * whose revision the watch must then reach. The backup's age is measured from the probes. */
#include "backup/writer/inner.h"
#include "core/base/must.h"
#include "etcd/client/message.h"

#include <inttypes.h>

#define PROBE_MS      1000 /* the longest interval between probes */
#define PROBE_LEAD_MS 100  /* a probe is sent this long before a log ends, to date that log */
/* How long to wait for a revision that may have no events left, because it is the compaction
 * revision. etcd serves a watch on past revisions every 100 ms. */
#define EMPTY_WAIT_NS   (2ull * NS_PER_S)
#define STALLS_MAX      3u /* sessions that may stall at one revision before a new timeline begins */
#define RESTART_MS      100         /* pause after a timeline has ended */
#define STEP_BYTES      (1u << 20)  /* read per step, so that the other parts get their turn */
#define BUSY_RESPONSES  500u        /* per second */
#define BUSY_STEP_BYTES (32u << 10) /* more in one step means that the socket may hold more */
#define TOO_MANY_EVENTS "etcdserver: too many events in one revision"

static void enter(struct writer *w, enum writer_session_state state)
{
    must(state == SESSION_CLOSED || state == w->session.state + 1);
    w->session.state = state;
    w->session.heard_ns = w->now_ns;
}

void writer_session_close(struct writer *w)
{
    struct writer_session *s = &w->session;
    if (w->timeline.open)
        writer_logs_cut(w);
    writer_leases_interrupt(w);
    writer_meta_interrupt(w);
    client_call_free(s->stream);
    s->stream = NULL;
    writer_link_close(&s->link);
    buf_fini(&s->message);
    s->open_revision = s->doubted = s->following_ms = 0;
    s->pending = (struct writer_probe){0};
    s->number++;
    w->timeline.learning = false;
    enter(w, SESSION_CLOSED);
}

/* In this file, RC_END means that the timeline has ended. */

/* ---- Starting the watch ---- */

static void create_watch(struct writer *w, int64_t from)
{
    struct pb_watch_create_request create = {.key = SLICE_LIT("\0"),
                                             .range_end = SLICE_LIT("\0"),
                                             .start_revision = from,
                                             .fragment = true};
    const struct pb_watch_request request = {.request_union_case = PB_WATCH_CREATE,
                                             .create_request = &create};
    client_send(w->session.stream, METHOD_WATCH, &request);
    w->session.from = from;
    w->session.open_revision = 0;
    w->session.replaying = true;
    w->session.heard_ns = w->now_ns;
}

static void begin_following(struct writer *w)
{
    enter(w, SESSION_FOLLOWING);
    w->timeline.learning = false;
    log_info(w->log, "backup.following", "endpoint", STR(w->session.link.endpoint), "timeline",
             STR(w->timeline.id), "revision", I64(w->logs.builder.at.revision));
}

static enum rc end_as_compacted(struct writer *w, int64_t compacted)
{
    int64_t last = w->logs.builder.at.revision;
    if (compacted > last)
        writer_timeline_end(w, BACKUP_CAUSE_COMPACTED,
                            "the cluster was compacted at revision %" PRId64
                            " while the writer was at revision %" PRId64,
                            compacted, last);
    else
        writer_timeline_end(w, BACKUP_CAUSE_COMPACTED,
                            "revision %" PRId64 " is compacted, so the cluster's history cannot "
                            "be compared with the backup's",
                            last);
    return RC_END;
}

static enum rc begin_comparing(struct writer *w, int64_t compacted)
{
    int64_t from = writer_timeline_compare_from(w, compacted);
    if (from == 0)
        return end_as_compacted(w, compacted);
    create_watch(w, from);
    if (from > w->logs.builder.at.revision)
        begin_following(w);
    return RC_OK;
}

/* ---- Responses of the watch ---- */

static enum rc take_events(struct writer *w, const struct writer_events *e)
{
    struct writer_session *s = &w->session;
    int64_t last = w->logs.builder.at.revision;
    s->open_revision = e->ends ? 0 : e->revision;
    if (s->state == SESSION_COMPARING && w->timeline.learning && e->revision > last)
        begin_following(w);
    if (s->state == SESSION_COMPARING) {
        enum rc rc = writer_timeline_compare(w, e);
        if (rc == RC_OK)
            begin_following(w);
        return rc == RC_END ? rc : RC_OK;
    }
    if (e->revision == s->from && e->revision == last) /* it came after EMPTY_WAIT_NS */
        return RC_OK;
    return writer_timeline_append(w, e) ? RC_OK : RC_END;
}

static enum rc split_revisions(struct writer *w, const struct pb_watch_response *r)
{
    int64_t open = w->session.open_revision;
    enum rc rc = RC_OK;
    if (open != 0 && r->events[0].kv->mod_revision != open)
        rc = take_events(w, &(struct writer_events){.revision = open, .ends = true});
    for (size_t i = 0, end = 0; rc == RC_OK && i < r->events_n; i = end) {
        int64_t revision = r->events[i].kv->mod_revision;
        while (end < r->events_n && r->events[end].kv->mod_revision == revision)
            end++;
        rc = take_events(w, &(struct writer_events){revision, &r->events[i], end - i,
                                                    end < r->events_n || !r->fragment});
    }
    return rc;
}

static enum rc take_cancel(struct writer *w, const struct pb_watch_response *r, struct err *err)
{
    struct writer_session *s = &w->session;
    if (r->compact_revision > s->from && s->state == SESSION_COMPARING)
        return begin_comparing(w, r->compact_revision);
    if (r->compact_revision != 0)
        return end_as_compacted(w, r->compact_revision);
    if (slice_is(r->cancel_reason, TOO_MANY_EVENTS) && w->timeline.learning) {
        create_watch(w, w->logs.builder.at.revision + 1);
        begin_following(w);
        return RC_OK;
    }
    if (slice_is(r->cancel_reason, TOO_MANY_EVENTS)) {
        writer_timeline_end(w, BACKUP_CAUSE_OVERSIZED, "a revision is too large for a watch");
        return RC_END;
    }
    client_status_set(&s->link.status, GRPC_UNKNOWN, "%.*s", (int)r->cancel_reason.n,
                      r->cancel_reason.n ? (const char *)r->cancel_reason.p : "");
    return writer_link_failed(&s->link, "watch", WRITER_NEEDS_READ, err);
}

static bool is_valid(const struct pb_watch_response *r)
{
    for (size_t i = 0; i < r->events_n; i++) {
        const struct pb_event *e = &r->events[i];
        if (!e->kv || e->kv->key.n == 0 || e->kv->mod_revision < 2 ||
            e->kv->mod_revision == INT64_MAX)
            return false;
        bool put = e->type == PB_EVENT_TYPE_PUT && e->kv->version > 0 &&
                   e->kv->create_revision > 0 && e->kv->create_revision <= e->kv->mod_revision;
        if (!put && e->type != PB_EVENT_TYPE_DELETE)
            return false;
    }
    return r->header != NULL;
}

/* An older etcd serves the compaction revision to a watch that is catching up, but without its
 * deletions. So unless the watch is known to be live, a response's first revision counts only if
 * the one before it is still readable afterwards. */
static bool needs_check(const struct writer *w, const struct pb_watch_response *r)
{
    const struct writer_session *s = &w->session;
    int64_t first = r->events[0].kv->mod_revision;
    bool live = s->following_ms != 0 && !s->replaying && r->header->revision == first;
    return w->members.drops_tombstones && !live && s->open_revision == 0 && first > 2 &&
           first > w->logs.builder.at.revision;
}

static enum rc take_response(struct writer *w, bool checked, struct err *err)
{
    struct writer_session *s = &w->session;
    AUTO(arena_fini) struct arena arena = {0};
    struct pb_watch_response r;
    enum rc rc = wire_decode(&wire_watch_response, buf_slice(&s->message), &arena, &r);
    if (rc == RC_OK && (r.canceled || r.compact_revision != 0))
        return take_cancel(w, &r, err);
    if (rc == RC_OK && r.events_n == 0)
        return RC_OK;
    if (rc != RC_OK || !is_valid(&r))
        return err_set(err, RC_PROTOCOL, "cannot watch %s: the server sent a malformed response",
                       s->link.endpoint);
    /* A proxy can resume the stream on another cluster. */
    if (r.header->cluster_id != 0 && r.header->cluster_id != w->timeline.cluster_id)
        return err_set(err, RC_CLOSED, "cannot watch %s: the cluster ID has changed",
                       s->link.endpoint);
    if (!checked && needs_check(w, &r)) {
        s->doubted = r.events[0].kv->mod_revision;
        return RC_OK;
    }
    /* The first event counts, because moat's gRPC proxy lowers the header to the last event. */
    s->replaying = r.header->revision > r.events[0].kv->mod_revision;
    return split_revisions(w, &r);
}

static enum rc read_stream(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    enum rc rc = RC_OK;
    size_t bytes = 0;
    bool paused = writer_logs_full(w) || s->doubted != 0;
    if (paused || client_call_unread(s->stream).n != s->unread)
        s->heard_ns = w->now_ns;
    if (w->now_ns >= s->second_ns) {
        s->responses_before = s->responses;
        s->responses = 0;
        s->second_ns = w->now_ns + NS_PER_S;
    }
    while (rc == RC_OK && bytes < STEP_BYTES && !writer_logs_full(w) && s->doubted == 0) {
        if (client_call_next(s->stream, &s->message) != RC_OK)
            break;
        bytes += s->message.n;
        s->responses++;
        bool checked = s->vouched >= MESSAGE_HEAD + s->message.n;
        s->vouched = checked ? s->vouched - MESSAGE_HEAD - s->message.n : 0;
        rc = s->state == SESSION_PROBING ? RC_OK : take_response(w, checked, err);
    }
    if (writer_logs_full(w))
        s->following_ms = 0;
    s->unread = client_call_unread(s->stream).n;
    s->step_bytes = bytes;
    w->again |= bytes >= STEP_BYTES;
    if (rc != RC_OK || !client_call_is_over(s->stream))
        return rc;
    client_status_copy(&s->link.status, client_call_status(s->stream));
    return writer_link_failed(&s->link, "watch", WRITER_NEEDS_READ, err);
}

/* ---- Probes ---- */

static void send_probe(struct writer *w)
{
    struct writer_session *s = &w->session;
    int64_t every_ms = w->config->every_ms;
    uint64_t lead_ns = (uint64_t)writer_clamp(every_ms / 4, 0, PROBE_LEAD_MS) * NS_PER_MS;
    s->asked = (struct writer_probe){w->logs.builder.at.revision, w->now_ms, w->now_ns};
    s->probe_ns = writer_after(w, writer_clamp(every_ms, 10, PROBE_MS));
    if (w->logs.due_ns > w->now_ns + 2 * lead_ns && w->logs.due_ns - lead_ns < s->probe_ns)
        s->probe_ns = w->logs.due_ns - lead_ns;
    writer_link_read(&s->link, 0, w->opt->timeout_ms);
}

static enum rc take_probe(struct writer *w, const struct pb_response_header *h)
{
    struct writer_session *s = &w->session;
    bool same = w->timeline.open && writer_timeline_check(w, h, s->asked.revision);
    if (!same && s->state != SESSION_PROBING)
        return RC_END;
    if (!same)
        writer_timeline_begin(w, h);
    s->cluster_revision = h->revision;
    if (s->pending.revision == 0)
        s->pending = (struct writer_probe){h->revision, s->asked.time_ms, s->asked.time_ns};
    if (s->state != SESSION_PROBING)
        return RC_OK;
    enter(w, SESSION_COMPARING);
    return begin_comparing(w, 0);
}

/* The link makes one call at a time: a probe, or the check of a doubted revision. A check has no
 * `asked` time. */
static enum rc exchange(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    struct pb_response_header h;
    bool probe_goes_first = s->asked.time_ns == 0 && w->now_ns >= s->probe_ns;
    if (!s->link.call && s->doubted != 0 && !probe_goes_first) {
        s->asked = (struct writer_probe){0};
        s->vouched = client_call_unread(s->stream).n;
        writer_link_read(&s->link, s->doubted - 1, w->opt->timeout_ms);
    } else if (!s->link.call && w->now_ns >= s->probe_ns) {
        send_probe(w);
    }
    enum rc rc = s->link.call ? writer_link_read_next(&s->link, &h, err) : RC_AGAIN;
    if (rc == RC_AGAIN)
        return RC_OK;
    w->again = true;
    if (rc == RC_NOT_FOUND)
        return end_as_compacted(w, s->doubted);
    if (rc != RC_OK || s->asked.time_ns != 0)
        return rc == RC_OK ? take_probe(w, &h) : rc;
    s->doubted = 0;
    return take_response(w, true, err);
}

static void note_progress(struct writer *w)
{
    struct writer_session *s = &w->session;
    if (s->state != SESSION_FOLLOWING || s->pending.revision == 0 ||
        s->pending.revision > w->logs.builder.at.revision)
        return;
    s->caught = s->pending;
    s->pending = (struct writer_probe){0};
    s->stalls = w->members.failures = 0;
    writer_succeed(w, WRITER_CLUSTER);
    if (s->following_ms == 0 && !writer_logs_full(w)) {
        s->following_ms = w->now_ms;
        writer_logs_hurry(w); /* the revisions that it had missed are overdue */
    }
}

/* ---- Silence ---- */

/* A revision can have no events if a restore skipped it, and then no member ever sends it. */
static enum rc stall(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    int64_t last = w->logs.builder.at.revision;
    s->stalls = s->stalled_at == last ? s->stalls + 1 : 1;
    s->stalled_at = last;
    if (s->stalls < STALLS_MAX)
        return err_set(err, RC_TIMEOUT,
                       "cannot watch %s: the cluster is at revision %" PRId64
                       ", but the watch sends nothing after revision %" PRId64,
                       s->link.endpoint, s->cluster_revision, last);
    s->stalls = 0;
    writer_timeline_end(w, BACKUP_CAUSE_DIVERGED,
                        "the cluster is at revision %" PRId64
                        ", but has no events after revision %" PRId64,
                        s->cluster_revision, last);
    return RC_END;
}

static uint64_t silent_since(const struct writer *w, uint64_t since_ns)
{
    return w->now_ns - (since_ns > w->session.heard_ns ? since_ns : w->session.heard_ns);
}

static enum rc check_silence(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    if (s->link.call && silent_since(w, s->asked.time_ns) >= writer_members_patience_ns(w))
        return err_set(err, RC_TIMEOUT,
                       "cannot read from %s: no answer; the member is slow, or has no quorum",
                       s->link.endpoint);
    if (s->state == SESSION_COMPARING && !w->timeline.anchored && s->open_revision == 0 &&
        s->unread == 0) {
        if (silent_since(w, 0) < EMPTY_WAIT_NS)
            return RC_OK;
        if (!w->timeline.learning)
            return end_as_compacted(w, 0);
        begin_following(w);
    }
    if (s->pending.revision != 0 &&
        silent_since(w, s->pending.time_ns) >= w->opt->timeout_ms * NS_PER_MS)
        return stall(w, err);
    return RC_OK;
}

/* ---- The session ---- */

static enum rc connect_stream(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    enum rc rc = writer_members_connect(w, err);
    if (rc != RC_OK)
        return rc;
    /* The stream is opened before the first probe. As long as it is open, no answer on this link
     * can come from a server that has restarted since. */
    if (client_ready(s->link.client, METHOD_WATCH) != RC_OK)
        return err_set(err, RC_CLOSED, "cannot watch %s: the connection was closed",
                       s->link.endpoint);
    s->stream = client_open(s->link.client, METHOD_WATCH, BLOCKING_FOREVER, false, &s->link.status);
    must(s->stream);
    s->probe_ns = s->unread = s->vouched = 0;
    enter(w, SESSION_PROBING);
    return RC_OK;
}

static enum rc advance(struct writer *w, struct err *err)
{
    struct writer_session *s = &w->session;
    enum rc rc = s->state == SESSION_CONNECTING ? connect_stream(w, err) : RC_OK;
    if (rc == RC_OK)
        rc = read_stream(w, err);
    if (rc == RC_OK)
        rc = exchange(w, err);
    if (rc != RC_OK)
        return rc;
    note_progress(w);
    /* The writer catches up first, so that no revision is lost between the two timelines. */
    if (s->following_ms != 0 && w->signals == 0 && !writer_clock_check(w))
        return RC_END;
    return check_silence(w, err);
}

bool writer_session_is_busy(const struct writer *w)
{
    const struct writer_session *s = &w->session;
    return s->following_ms != 0 && s->step_bytes > 0 && s->step_bytes < BUSY_STEP_BYTES &&
           s->responses_before >= BUSY_RESPONSES;
}

void writer_session_step(struct writer *w)
{
    struct writer_session *s = &w->session;
    struct err err = {0};
    /* While the queue is full, a session could not even finish its comparison. */
    if (s->state == SESSION_CLOSED && w->now_ns >= s->retry_ns && !writer_logs_full(w))
        enter(w, SESSION_CONNECTING);
    enum rc rc = s->state == SESSION_CLOSED ? RC_OK : advance(w, &err);
    if (rc == RC_OK || rc == RC_AGAIN)
        return;
    writer_session_close(w);
    if (rc == RC_END) {
        s->retry_ns = writer_after(w, RESTART_MS);
    } else if (writer_members_failed(w)) {
        s->retry_ns = writer_fail(w, WRITER_CLUSTER, &err);
    } else {
        log_warn(w->log, "backup.endpoint_failed", "why", STR(err.text), "next",
                 STR("the writer tries another endpoint"));
        w->again = true;
    }
}
