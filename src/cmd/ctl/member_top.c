/* member_top - the command `member top`, which shows each member's Raft role, replication lag, and
 * disk and network latency. It uses only Status, Alarm and /metrics, so it also works with etcd
 * servers. */
#include "cmd/ctl/agreement.h"
#include "cmd/ctl/live_view.h"
#include "cmd/ctl/print.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/table.h"
#include "core/text/gotext.h"
#include "core/text/json_write.h"
#include "doctor/cluster/metric.h"
#include "net/fetch/get.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define EVERY_MS  1000u
#define ANSWER_MS 1000u /* for one member's answer */
#define SAMPLE_MS 500u  /* between the two looks that give the rates of a single printout */

static const char fsync_name[] = "etcd_disk_wal_fsync_duration_seconds";
static const char rtt_name[] = "etcd_network_peer_round_trip_time_seconds";
static const char reads_name[] = "etcd_mvcc_range_total";

/* How fast a counter grows. */
struct rate {
    double count;
    uint64_t at_ns;  /* 0: there is no earlier count */
    double a_second; /* negative: not known */
};

/* A member. It keeps its client from one look to the next: a login takes the server long. */
struct member_view {
    uint64_t id;
    struct client *client;
    struct metric_histogram fsync;
    struct metric_histogram rtt;
    /* As of the last look; pointers lead into its arena. */
    const struct pb_member *member;
    bool answered;
    struct pb_status_response status;
    double fsync_s; /* p99, as the next; negative: none was measured */
    double rtt_s;
    struct rate entries; /* that it applies */
    struct rate reads;
};

struct cluster_view {
    struct tls *tls; /* for pages; NULL: no endpoint has TLS yet */
    struct member_view *views;
    size_t n;
    struct arena arena; /* of one look */
    struct pb_alarm_response alarms;
    uint64_t cluster_id;
    uint64_t leader;       /* 0: no member that answers has one */
    struct slice unlisted; /* why the members are not known; empty: they are */
};

static enum rc call_member(struct ctl *ctl, struct client *client, struct arena *arena,
                           enum wire_method_id m, const void *request, void *response)
{
    return client_unary(client, &(struct client_request){m, request, blocking_deadline(ANSWER_MS)},
                        arena, response, &ctl->calls.status);
}

/* ---- Asking ---- */

static struct member_view *member_view_of(struct cluster_view *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->views[i].id == id)
            return &r->views[i];
    r->views = mem_realloc(r->views, (r->n + 1) * sizeof(*r->views));
    r->views[r->n] = (struct member_view){.id = id};
    return &r->views[r->n++];
}

static void rate_update(struct rate *r, double count)
{
    uint64_t now = blocking_now_ns();
    bool known = r->at_ns > 0 && now > r->at_ns && count >= r->count; /* not after a restart */
    *r =
        (struct rate){count, now, known ? (count - r->count) * 1e9 / (double)(now - r->at_ns) : -1};
}

static enum rc read_metrics(struct ctl *ctl, struct cluster_view *r, struct member_view *s,
                            struct slice url)
{
    AUTO(buf_fini) struct buf page = {0};
    struct fetch_endpoint at;
    struct metric_histogram now;
    struct err err = {0};
    struct slice token = s->client ? client_token(s->client) : (struct slice){0};
    enum rc rc = RC_OK;
    fetch_endpoint_parse(url, &at);
    if (at.tls && !r->tls && !(r->tls = ctl_page_tls(ctl, &err)))
        rc = err.rc;
    if (rc == RC_OK)
        rc = fetch_get(&ctl->loop, &at,
                       &(struct fetch_get_options){.path = "/metrics",
                                                   .tls = at.tls ? r->tls : NULL,
                                                   .authorization = token},
                       blocking_deadline(ANSWER_MS), &page, &err);
    fetch_endpoint_fini(&at);
    metric_histogram_find(buf_slice(&page), fsync_name, &now);
    s->fsync_s = metric_quantile(&now, &s->fsync, 0.99);
    s->fsync = now;
    metric_histogram_find(buf_slice(&page), rtt_name, &now);
    s->rtt_s = metric_quantile(&now, &s->rtt, 0.99);
    s->rtt = now;
    double reads;
    if (metric_find(buf_slice(&page), reads_name, &reads) == RC_OK)
        rate_update(&s->reads, reads);
    return rc;
}

/* Who does not even give its metrics is not asked: a client would go on trying. */
static void poll_member(struct ctl *ctl, struct cluster_view *r, const struct pb_member *m)
{
    const struct pb_status_request ask = {0};
    struct member_view *s = member_view_of(r, m->id);
    int code;
    s->member = m;
    s->answered = false;
    s->fsync_s = s->rtt_s = s->entries.a_second = s->reads.a_second = -1;
    if (m->client_urls_n == 0 || read_metrics(ctl, r, s, m->client_urls[0]) != RC_OK)
        return;
    if (!s->client)
        s->client = ctl_client(ctl, &m->client_urls[0], 1, &code);
    s->answered = s->client &&
                  call_member(ctl, s->client, &r->arena, METHOD_STATUS, &ask, &s->status) == RC_OK;
    if (s->answered)
        rate_update(&s->entries, (double)s->status.raft_applied_index);
    /* A cluster with tenants shows its metrics only after the login that the call has made. */
    if (s->answered && s->fsync.n == 0 && client_token(s->client).n > 0)
        (void)read_metrics(ctl, r, s, m->client_urls[0]);
}

/* The leader of the latest term that has one. The given endpoint counts, too: it may be the only
 * way to the cluster, as through a proxy or a tunnel. */
static uint64_t find_leader(const struct cluster_view *r, const struct pb_status_response *given)
{
    const struct pb_status_response *best = given;
    for (size_t i = 0; i < r->n; i++) {
        const struct member_view *s = &r->views[i];
        if (s->member && s->answered && s->status.leader != 0 &&
            (best->leader == 0 || s->status.raft_term >= best->raft_term))
            best = &s->status;
    }
    return best->leader;
}

/* A member that has had no leader since its start reports its status, but not the members. */
static void note_unlisted(struct ctl *ctl, struct cluster_view *r,
                          const struct pb_status_response *given)
{
    struct member_view *s = member_view_of(r, given->header->member_id);
    struct pb_member *m = arena_alloc(&r->arena, sizeof(*m));
    struct slice *url = arena_alloc(&r->arena, sizeof(*url));
    *url = ctl->settings.endpoints[0];
    *m = (struct pb_member){.id = s->id, .client_urls = url};
    m->client_urls_n = ctl->settings.endpoints_n == 1;
    s->member = m;
    s->answered = true;
    s->status = *given;
    s->fsync_s = s->rtt_s = s->entries.a_second = s->reads.a_second = -1;
    r->unlisted = ctl->calls.status.explain.n > 0
                      ? arena_copy(&r->arena, buf_slice(&ctl->calls.status.explain))
                      : SLICE_LIT("the member list is not available");
}

/* The list of alarms is an entry in the log, so it is only asked for when Status tells of trouble.
 */
static bool is_troubled(const struct cluster_view *r)
{
    bool troubled = false;
    for (size_t i = 0; i < r->n; i++) {
        const struct member_view *s = &r->views[i];
        troubled |= s->member && s->answered && s->status.leader != 0 && s->status.errors_n > 0;
    }
    return troubled;
}

static enum rc poll_cluster(struct ctl *ctl, struct cluster_view *r)
{
    const struct pb_member_list_request list = {0}; /* also without a leader */
    const struct pb_alarm_request alarms = {.action = PB_ALARM_ACTION_GET};
    const struct pb_status_request status = {0};
    struct pb_status_response given = {0};
    struct pb_member_list_response members = {0};
    arena_fini(&r->arena);
    r->unlisted = (struct slice){0};
    for (size_t i = 0; i < r->n; i++)
        r->views[i].member = NULL;
    /* With the time that it takes to pass over a silent endpoint. */
    uint64_t deadline = ctl_deadline(ctl);
    enum rc rc =
        client_unary(ctl->calls.client, &(struct client_request){METHOD_STATUS, &status, deadline},
                     &r->arena, &given, &ctl->calls.status);
    if (rc == RC_TIMEOUT || rc == RC_CANCELED)
        return rc;
    bool leaderless = rc == RC_OK && given.header && given.leader == 0;
    deadline = leaderless ? blocking_deadline(ANSWER_MS) : ctl_deadline(ctl);
    rc = client_unary(ctl->calls.client,
                      &(struct client_request){METHOD_MEMBER_LIST, &list, deadline}, &r->arena,
                      &members, &ctl->calls.status);
    if (rc == RC_TIMEOUT && leaderless)
        note_unlisted(ctl, r, &given);
    else if (rc != RC_OK)
        return rc;
    for (size_t i = 0; i < members.members_n; i++)
        poll_member(ctl, r, &members.members[i]);
    const struct pb_response_header *header = members.header ? members.header : given.header;
    r->cluster_id = header ? header->cluster_id : 0;
    r->leader = find_leader(r, &given);
    if (!is_troubled(r) ||
        call_member(ctl, ctl->calls.client, &r->arena, METHOD_ALARM, &alarms, &r->alarms) != RC_OK)
        r->alarms = (struct pb_alarm_response){0};
    return RC_OK;
}

/* ---- Showing ---- */

static const char *role(const struct member_view *s)
{
    if (!s->answered)
        return "no answer";
    if (s->status.is_learner)
        return "learner";
    return s->status.leader == s->id ? "leader" : s->status.leader != 0 ? "follower" : "no leader";
}

/* Entries that the member has not applied, of those that any of them has. */
static uint64_t lag(const struct cluster_view *r, const struct member_view *s)
{
    uint64_t last = 0;
    for (size_t i = 0; i < r->n; i++)
        if (r->views[i].member && r->views[i].answered && r->views[i].status.raft_index > last)
            last = r->views[i].status.raft_index;
    return last > s->status.raft_applied_index ? last - s->status.raft_applied_index : 0;
}

static void append_alarms(const struct cluster_view *r, const struct member_view *s,
                          struct buf *out)
{
    for (size_t i = 0; i < r->alarms.alarms_n; i++)
        if (r->alarms.alarms[i].member_id == s->id)
            buf_printf(out, "%s%s", out->n ? " " : "",
                       r->alarms.alarms[i].alarm == PB_ALARM_TYPE_NOSPACE ? "NOSPACE" : "CORRUPT");
}

static void append_ms(double seconds, struct buf *out)
{
    if (seconds >= 0)
        buf_printf(out, "%.1f ms", seconds * 1e3);
}

static void append_rate(const struct rate *r, struct buf *out)
{
    if (r->a_second >= 0)
        buf_printf(out, "%.0f", r->a_second);
}

static void append_heading(const struct cluster_view *r, struct buf *out)
{
    size_t voters = 0;
    size_t answering = 0;
    struct slice leader = {0};
    for (size_t i = 0; i < r->n; i++) {
        const struct member_view *s = &r->views[i];
        bool votes = s->member && !s->member->is_learner;
        voters += votes;
        answering += votes && s->answered;
        if (votes && s->id == r->leader)
            leader = s->member->name;
    }
    buf_printf(out, "cluster %" PRIx64 ": %s", r->cluster_id, r->leader ? "leader " : "no leader");
    if (r->leader && leader.n == 0)
        buf_printf(out, "%" PRIx64, r->leader);
    text_append_shown(leader, out);
    buf_append_u8(out, '\n');
    text_append_shown(r->unlisted, out);
    if (r->unlisted.n == 0)
        buf_printf(out, "voting members: %zu of %zu reachable, %zu needed for a quorum", answering,
                   voters, voters / 2 + 1);
    buf_append_str(out, "\n\n");
}

static void append_row(const struct cluster_view *r, const struct member_view *s,
                       struct text_table *b)
{
    text_append_shown(s->member->name, table_cell(b));
    buf_append_str(table_cell(b), role(s));
    buf_printf(table_cell(b), "%" PRIx64, s->id);
    struct buf *term = table_cell(b);
    if (s->answered)
        buf_printf(term, "%" PRIu64, s->status.raft_term);
    struct buf *applied = table_cell(b);
    if (s->answered)
        buf_printf(applied, "%" PRIu64, s->status.raft_applied_index);
    struct buf *behind = table_cell(b);
    if (s->answered)
        buf_printf(behind, "%" PRIu64, lag(r, s));
    append_rate(&s->entries, table_cell(b));
    append_rate(&s->reads, table_cell(b));
    append_ms(s->fsync_s, table_cell(b));
    append_ms(s->rtt_s, table_cell(b));
    struct buf *size = table_cell(b);
    if (s->answered)
        go_size((uint64_t)s->status.db_size, size);
    append_alarms(r, s, table_cell(b));
    text_append_shown(s->member->client_urls_n ? s->member->client_urls[0]
                                               : slice_str(s->answered ? "" : "not started"),
                      table_cell(b));
}

static void append_table(const struct ctl *ctl, const struct cluster_view *r, struct buf *out)
{
    static const char *const head[] = {"name",    "role",     "ID",      "term",      "applied",
                                       "lag",     "writes/s", "reads/s", "fsync_p99", "RTT_p99",
                                       "db_size", "alarms",   "endpoint"};
    struct text_table b;
    append_heading(r, out);
    table_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->n; i++)
        if (r->views[i].member)
            append_row(r, &r->views[i], &b);
    if (ctl->format == FORMAT_TABLE)
        table_draw_within(&b, table_terminal_width(), out);
    else
        table_columns_within(&b, table_terminal_width(), out);
    table_fini(&b);
}

/* Numbers as they are; what is not known is left out. */
static void append_json(const struct cluster_view *r, struct buf *out)
{
    struct json_writer w = {out, JSON_GO};
    json_begin_array(&w, NULL);
    for (size_t i = 0; i < r->n; i++) {
        const struct member_view *s = &r->views[i];
        struct buf alarms = {0};
        if (!s->member)
            continue;
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "id", U64(s->id), "name", BYTES(s->member->name), "role", STR(role(s)));
        if (s->answered)
            JSON_PUT(&w, "term", U64(s->status.raft_term), "applied",
                     U64(s->status.raft_applied_index), "lag", U64(lag(r, s)), "db_size",
                     I64(s->status.db_size));
        if (s->fsync_s >= 0)
            JSON_PUT_RAW(&w, "fsync_p99_seconds", "%g", s->fsync_s);
        if (s->rtt_s >= 0)
            JSON_PUT_RAW(&w, "rtt_p99_seconds", "%g", s->rtt_s);
        append_alarms(r, s, &alarms);
        JSON_PUT(&w, "alarms", BYTES(buf_slice(&alarms)));
        json_end(&w);
        buf_fini(&alarms);
    }
    json_finish_line(&w);
}

static enum rc draw(struct ctl *ctl, void *arg, struct buf *out)
{
    struct cluster_view *r = arg;
    enum rc rc = poll_cluster(ctl, r);
    if (rc == RC_OK && ctl->format == FORMAT_JSON)
        append_json(r, out);
    else if (rc == RC_OK)
        append_table(ctl, r, out);
    return rc;
}

static enum rc draw_once(struct ctl *ctl, struct cluster_view *r, struct buf *out)
{
    if (ctl->format != FORMAT_JSON) { /* rates need an earlier look */
        uint64_t until = blocking_deadline(SAMPLE_MS);
        enum rc rc = poll_cluster(ctl, r);
        if (rc != RC_OK)
            return rc;
        while (blocking_now_ns() < until)
            (void)blocking_loop_wait(&ctl->loop, until, -1);
    }
    return draw(ctl, r, out);
}

static void cluster_view_fini(struct cluster_view *r)
{
    for (size_t i = 0; i < r->n; i++)
        client_free(r->views[i].client);
    free(r->views);
    arena_fini(&r->arena);
    tls_destroy(r->tls);
}

int cmd_member_top(struct ctl *ctl)
{
    struct cluster_view r = {0};
    struct buf out = {0};
    enum rc rc;
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "member top command accepts no arguments");
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_FIELDS || ctl->format == FORMAT_PROTOBUF)
        return print_unsupported(ctl->format == FORMAT_FIELDS ? "fields" : "protobuf");
    /* The live view would hide the warning. */
    bool once = !agreement_check_given(ctl) || flag_bool(ctl->flags, "once");
    if (once || ctl->format == FORMAT_JSON || !isatty(STDOUT_FILENO))
        rc = draw_once(ctl, &r, &out);
    else
        rc = live_view_run(ctl, EVERY_MS, draw, &r);
    print_buf(&out);
    cluster_view_fini(&r);
    if (rc != RC_OK)
        return ctl_call_failed(ctl, EXIT_ERROR, NULL);
    if (r.leader == 0 && r.cluster_id != 0) /* not if it was stopped before the first look */
        return cli_fail(EXIT_ERROR, "the cluster has no leader: a quorum of its voting members "
                                    "must be running and able to reach each other");
    return EXIT_OK;
}
