/* member top - how all members are: who leads, who lags behind, whose disk or network is slow. All
 * of it from what etcd tells, too: Status, Alarm and the page of metrics. */
#include "base/mem.h"
#include "cli/gotext.h"
#include "client/page.h"
#include "ctl/agreement.h"
#include "ctl/box.h"
#include "ctl/live.h"
#include "ctl/metric.h"
#include "ctl/print.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define EVERY_MS  1000u
#define ANSWER_MS 1000u /* for one member's answer */

static const char fsync_name[] = "etcd_disk_wal_fsync_duration_seconds";
static const char rtt_name[] = "etcd_network_peer_round_trip_time_seconds";

/* A member. It keeps its client from one look to the next: a login takes the server long. */
struct seat {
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
};

struct room {
    struct tls *tls; /* for pages; NULL: no endpoint has TLS yet */
    struct seat *seats;
    size_t n;
    struct arena arena; /* of one look */
    struct pb_alarm_response alarms;
};

static enum rc call(struct ctl *ctl, struct client *client, struct arena *arena,
                    enum wire_method_id m, const void *request, void *response)
{
    return client_unary(client, &(struct client_request){m, request, client_deadline(ANSWER_MS)},
                        arena, response, &ctl->status);
}

/* ---- Asking ---- */

static struct seat *seat_of(struct room *r, uint64_t id)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->seats[i].id == id)
            return &r->seats[i];
    r->seats = mem_realloc(r->seats, (r->n + 1) * sizeof(*r->seats));
    r->seats[r->n] = (struct seat){.id = id};
    return &r->seats[r->n++];
}

static enum rc read_metrics(struct ctl *ctl, struct room *r, struct seat *s, struct slice url)
{
    AUTO(buf_fini) struct buf page = {0};
    struct client_endpoint at;
    struct metric_histogram now;
    struct err err = {0};
    enum rc rc = RC_OK;
    client_endpoint_parse(url, &at);
    if (at.tls && !r->tls && !(r->tls = ctl_page_tls(ctl, &err)))
        rc = err.rc;
    if (rc == RC_OK)
        rc = client_page_get(
            &ctl->loop, &at,
            &(struct client_page){.path = "/metrics", .tls = at.tls ? r->tls : NULL},
            client_deadline(ANSWER_MS), &page, &err);
    client_endpoint_fini(&at);
    metric_histogram_find(buf_slice(&page), fsync_name, &now);
    s->fsync_s = metric_quantile(&now, &s->fsync, 0.99);
    s->fsync = now;
    metric_histogram_find(buf_slice(&page), rtt_name, &now);
    s->rtt_s = metric_quantile(&now, &s->rtt, 0.99);
    s->rtt = now;
    return rc;
}

/* Who does not even give its metrics is not asked: a client would go on trying. */
static void look_at(struct ctl *ctl, struct room *r, const struct pb_member *m)
{
    const struct pb_status_request ask = {0};
    struct seat *s = seat_of(r, m->id);
    int code;
    s->member = m;
    s->answered = false;
    s->fsync_s = s->rtt_s = -1;
    if (m->client_urls_n == 0 || read_metrics(ctl, r, s, m->client_urls[0]) != RC_OK)
        return;
    if (!s->client)
        s->client = ctl_client(ctl, &m->client_urls[0], 1, &code);
    s->answered =
        s->client && call(ctl, s->client, &r->arena, METHOD_STATUS, &ask, &s->status) == RC_OK;
}

/* The list of alarms is an entry in the log, so it is only asked for when Status tells of trouble.
 */
static bool is_troubled(const struct room *r)
{
    bool troubled = false;
    for (size_t i = 0; i < r->n; i++) {
        const struct seat *s = &r->seats[i];
        troubled |= s->member && s->answered && s->status.leader != 0 && s->status.errors_n > 0;
    }
    return troubled;
}

static enum rc look(struct ctl *ctl, struct room *r)
{
    const struct pb_member_list_request list = {0}; /* also without a leader */
    const struct pb_alarm_request alarms = {.action = PB_ALARM_ACTION_GET};
    struct pb_member_list_response members;
    arena_fini(&r->arena);
    /* With the time that it takes to pass over a silent endpoint. */
    enum rc rc = client_unary(
        ctl->client, &(struct client_request){METHOD_MEMBER_LIST, &list, ctl_deadline(ctl)},
        &r->arena, &members, &ctl->status);
    if (rc != RC_OK)
        return rc;
    for (size_t i = 0; i < r->n; i++)
        r->seats[i].member = NULL;
    for (size_t i = 0; i < members.members_n; i++)
        look_at(ctl, r, &members.members[i]);
    if (!is_troubled(r) ||
        call(ctl, ctl->client, &r->arena, METHOD_ALARM, &alarms, &r->alarms) != RC_OK)
        r->alarms = (struct pb_alarm_response){0};
    return RC_OK;
}

/* ---- Showing ---- */

static const char *role(const struct seat *s)
{
    if (!s->answered)
        return "no answer";
    return s->status.leader == s->id ? "leader" : s->status.is_learner ? "learner" : "follower";
}

/* Entries that the member has not applied, of those that any of them has. */
static uint64_t lag(const struct room *r, const struct seat *s)
{
    uint64_t last = 0;
    for (size_t i = 0; i < r->n; i++)
        if (r->seats[i].member && r->seats[i].answered && r->seats[i].status.raft_index > last)
            last = r->seats[i].status.raft_index;
    return last > s->status.raft_applied_index ? last - s->status.raft_applied_index : 0;
}

static void append_alarms(const struct room *r, const struct seat *s, struct buf *out)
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

static void append_row(const struct room *r, const struct seat *s, struct box *b)
{
    buf_append_slice(box_cell(b), s->member->name);
    buf_append_str(box_cell(b), role(s));
    struct buf *term = box_cell(b);
    if (s->answered)
        buf_printf(term, "%" PRIu64, s->status.raft_term);
    struct buf *applied = box_cell(b);
    if (s->answered)
        buf_printf(applied, "%" PRIu64, s->status.raft_applied_index);
    struct buf *behind = box_cell(b);
    if (s->answered)
        buf_printf(behind, "%" PRIu64, lag(r, s));
    append_ms(s->fsync_s, box_cell(b));
    append_ms(s->rtt_s, box_cell(b));
    struct buf *size = box_cell(b);
    if (s->answered)
        go_size((uint64_t)s->status.db_size, size);
    append_alarms(r, s, box_cell(b));
    buf_append_slice(box_cell(b), s->member->client_urls_n ? s->member->client_urls[0]
                                                           : SLICE_LIT("not started"));
}

static void append_table(const struct ctl *ctl, const struct room *r, struct buf *out)
{
    static const char *const head[] = {"name",      "role",    "term",    "applied", "lag",
                                       "fsync_p99", "RTT_p99", "db_size", "alarms",  "endpoint"};
    struct box b;
    box_init(&b, head, ARRAY_LEN(head));
    for (size_t i = 0; i < r->n; i++)
        if (r->seats[i].member)
            append_row(r, &r->seats[i], &b);
    if (ctl->format == FORMAT_TABLE)
        box_draw_within(&b, box_room(), out);
    else
        box_columns(&b, out);
    box_fini(&b);
}

/* Numbers as they are; what is not known is left out. */
static void append_json(const struct room *r, struct buf *out)
{
    const char *before = "[";
    for (size_t i = 0; i < r->n; i++) {
        const struct seat *s = &r->seats[i];
        struct buf alarms = {0};
        if (!s->member)
            continue;
        buf_printf(out, "%s{\"id\":%" PRIu64 ",\"name\":", before, s->id);
        go_json_string(s->member->name, out);
        buf_printf(out, ",\"role\":\"%s\"", role(s));
        if (s->answered)
            buf_printf(out,
                       ",\"term\":%" PRIu64 ",\"applied\":%" PRIu64 ",\"lag\":%" PRIu64
                       ",\"db_size\":%" PRId64,
                       s->status.raft_term, s->status.raft_applied_index, lag(r, s),
                       s->status.db_size);
        if (s->fsync_s >= 0)
            buf_printf(out, ",\"fsync_p99_seconds\":%g", s->fsync_s);
        if (s->rtt_s >= 0)
            buf_printf(out, ",\"rtt_p99_seconds\":%g", s->rtt_s);
        append_alarms(r, s, &alarms);
        buf_append_str(out, ",\"alarms\":");
        go_json_string(buf_slice(&alarms), out);
        buf_append_u8(out, '}');
        buf_fini(&alarms);
        before = ",";
    }
    buf_append_str(out, r->n ? "]\n" : "[]\n");
}

static enum rc draw(struct ctl *ctl, void *arg, struct buf *out)
{
    struct room *r = arg;
    enum rc rc = look(ctl, r);
    if (rc == RC_OK && ctl->format == FORMAT_JSON)
        append_json(r, out);
    else if (rc == RC_OK)
        append_table(ctl, r, out);
    return rc;
}

static void leave(struct room *r)
{
    for (size_t i = 0; i < r->n; i++)
        client_free(r->seats[i].client);
    free(r->seats);
    arena_fini(&r->arena);
    tls_free(r->tls);
}

int cmd_member_top(struct ctl *ctl)
{
    struct room r = {0};
    struct buf out = {0};
    enum rc rc;
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "member top command takes no arguments");
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_FIELDS || ctl->format == FORMAT_PROTOBUF)
        return print_unsupported(ctl->format == FORMAT_FIELDS ? "fields" : "protobuf");
    /* The live view would hide the warning. */
    bool once = !agreement_check_given(ctl) || flag_bool(ctl->flags, "once");
    if (once || ctl->format == FORMAT_JSON || !isatty(STDOUT_FILENO))
        rc = draw(ctl, &r, &out);
    else
        rc = live_show(ctl, EVERY_MS, draw, &r);
    print_buf(&out);
    leave(&r);
    return rc == RC_OK ? EXIT_OK : ctl_call_failed(ctl, EXIT_ERROR, NULL);
}
