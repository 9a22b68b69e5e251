/* member_top - the command `member top`, which shows each member's Raft role, replication lag, and
 * disk and network latency. It uses only Status, MemberList and /metrics, so it also works with
 * etcd servers. */
#include "cmd/ctl/agreement.h"
#include "cmd/ctl/live_view.h"
#include "cmd/ctl/print.h"
#include "core/base/text.h"
#include "core/cli/table.h"
#include "core/text/gotext.h"
#include "core/text/json_write.h"
#include "doctor/status/tracker.h"

#include <inttypes.h>
#include <unistd.h>

#define EVERY_MS 1000u
/* A single printout takes two samples this far apart, to calculate rates. */
#define SAMPLE_MS 500u

#define NO_LOGIN_NOTE "the password or token was not sent, because the URL is not https"

struct row {
    const struct pb_member *member;
    const struct survey_server *server;      /* NULL if the member has never started */
    const struct pb_status_response *status; /* NULL if there was no answer */
    const struct tracker_member *measured;   /* NULL if there was no answer */
    const struct catch_up *joining;          /* NULL unless the member is joining */
    bool unlisted_name;                      /* as in struct survey_member */
};

struct cluster_view {
    struct survey *survey;
    struct tracker tracker;
    bool leaderless;

    /* Results of the latest sample. */
    const struct survey_result *result;
    struct row rows[SURVEY_SERVERS_MAX];
    size_t n;
    const char *unlisted;         /* why the member list is unavailable, or NULL */
    struct pb_member only_member; /* the only member shown if `unlisted` is set */
    struct slice only_url;
};

/* ---- Querying the members ---- */

/* Return a server from the user's endpoints that answered Status but has no leader, or NULL. Such a
 * server may supply no member list: a member does not answer MemberList until it has had a leader
 * since its start. */
static const struct survey_server *find_leaderless(const struct survey_result *r)
{
    for (const struct survey_server *s = r->servers; s < r->servers + r->servers_n; s++)
        if (s->given && s->reach == SURVEY_ANSWERED && !s->has_leader)
            return s;
    return NULL;
}

/* Query the status of the servers. Retry until a server returns the member list or an endpoint
 * reports that it has no leader. If neither happens within --command-timeout, fail like any other
 * command. */
static enum rc run_survey(struct ctl *ctl, struct cluster_view *v, uint64_t *begun_ns)
{
    const uint64_t deadline_ns = ctl_deadline(ctl);
    enum rc rc = RC_OK;
    while (rc == RC_OK) {
        *begun_ns = blocking_now_ns();
        v->result = survey_run(v->survey, SURVEY_STATUS);
        if (blocking_loop_wait(&ctl->loop, 0, ctl->loop.stop_fd))
            return RC_CANCELED;
        if (v->result->reference || find_leaderless(v->result))
            break;
        rc = ctl_try_until(ctl, deadline_ns, METHOD_MEMBER_LIST,
                           &(struct pb_member_list_request){0}, NULL);
    }
    return rc;
}

/* Add a row for the member. The row uses any Status response from the member's URL. That includes a
 * response from a gRPC proxy, or from a member that is suspended while the cluster migrates from
 * etcd to moat. */
static void add_row(struct cluster_view *v, const struct survey_member *m, uint64_t now_ns)
{
    const struct survey_server *s = m->server;
    struct row *row = &v->rows[v->n++];
    *row = (struct row){m->listed, s, .joining = m->joining, .unlisted_name = m->unlisted_name};
    if (!s || !(s->reach == SURVEY_ANSWERED || (s->suspended && s->id != 0)))
        return;
    row->status = &s->status;
    row->measured = tracker_measure(&v->tracker, v->result, m, now_ns);
}

static enum rc look(struct ctl *ctl, struct cluster_view *v)
{
    uint64_t now_ns;
    enum rc rc = run_survey(ctl, v, &now_ns);
    if (rc != RC_OK)
        return rc;
    const struct survey_result *r = v->result;
    const struct survey_server *s = r->members_n == 0 ? find_leaderless(r) : NULL;
    v->leaderless = !r->has_leader;
    v->unlisted = NULL;
    v->n = 0;
    for (size_t i = 0; i < r->members_n; i++)
        add_row(v, &r->members[i], now_ns);
    if (s) {
        v->unlisted =
            s->is_moat && *s->list_error ? s->list_error : "the member list is not available";
        v->only_url = slice_str(s->url);
        v->only_member =
            (struct pb_member){.id = s->id, .client_urls = &v->only_url, .client_urls_n = 1};
        add_row(v, &(struct survey_member){&v->only_member, s}, now_ns);
    }
    return RC_OK;
}

/* ---- Output ---- */

/* Return whether the member denied the Status request because this client did not log in. The
 * client has a password or token, but is not allowed to send it to this member's URL. */
static bool lacks_login(const struct row *row)
{
    return row->server && row->server->login_withheld && row->server->status_denied;
}

static const char *role(const struct row *row)
{
    if (!row->status)
        return lacks_login(row) ? "no login" : "no answer";
    if (row->status->is_learner)
        return "learner";
    if (!row->server->has_leader)
        return "no leader";
    return row->status->leader != 0 && row->status->leader == row->member->id ? "leader"
                                                                              : "follower";
}

/* Return the highest Raft index of any member minus this member's applied index. */
static uint64_t lag(const struct cluster_view *v, const struct row *row)
{
    uint64_t last = 0;
    for (size_t i = 0; i < v->n; i++)
        if (v->rows[i].status && v->rows[i].status->raft_index > last)
            last = v->rows[i].status->raft_index;
    return last > row->status->raft_applied_index ? last - row->status->raft_applied_index : 0;
}

/* Return whether the row's member has this alarm. Every server reports the alarms of all members,
 * so search all responses. */
static bool has_alarm(const struct cluster_view *v, const struct row *row, int32_t type)
{
    for (const struct row *other = v->rows; other < v->rows + v->n; other++)
        for (size_t i = 0; other->status && i < other->server->alarms_n; i++)
            if (other->server->alarms[i].member_id == row->member->id &&
                other->server->alarms[i].alarm == type)
                return true;
    return false;
}

static const char *alarms(const struct cluster_view *v, const struct row *row)
{
    bool corrupt = has_alarm(v, row, PB_ALARM_TYPE_CORRUPT);
    if (has_alarm(v, row, PB_ALARM_TYPE_NOSPACE))
        return corrupt ? "NOSPACE CORRUPT" : "NOSPACE";
    return corrupt ? "CORRUPT" : "";
}

static void append_ms(double seconds, struct buf *out)
{
    if (seconds >= 0)
        buf_printf(out, "%.1f ms", seconds * 1e3);
}

static void append_rate(double per_s, struct buf *out)
{
    if (per_s >= 0)
        buf_printf(out, "%.0f", per_s);
}

static void append_heading(const struct cluster_view *v, struct buf *out)
{
    const struct survey_result *r = v->result;
    size_t answering = 0;
    struct slice leader = {0};
    for (const struct row *row = v->rows; row < v->rows + v->n; row++) {
        answering += !row->member->is_learner && (row->status || lacks_login(row));
        if (r->leader && row->member->id == r->leader)
            leader = row->member->name;
    }
    buf_printf(out, "cluster %" PRIx64 ": %s",
               v->unlisted ? v->rows[0].server->status.header->cluster_id : r->cluster_id,
               r->leader       ? "leader "
               : r->has_leader ? "leader unknown"
                               : "no leader");
    if (r->leader && leader.n == 0)
        buf_printf(out, "%" PRIx64, r->leader);
    text_append_shown(leader, out);
    buf_append_u8(out, '\n');
    if (v->unlisted)
        text_append_shown(slice_str(v->unlisted), out);
    else
        buf_printf(out, "voting members: %zu of %zu reachable, %zu needed for a quorum", answering,
                   r->voters, r->voters / 2 + 1);
    buf_append_str(out, "\n\n");
}

/* JSON keeps the released values of role(). */
static const char *shown_role(const struct row *row)
{
    if (!row->joining || row->status)
        return role(row);
    return row->joining->stalled_s > 0 ? "stalled" : "joining";
}

/* The progress is too long for a cell, so it follows the table. */
static void append_progress(const struct row *row, struct buf *out)
{
    text_append_shown(row->member->name, out);
    if (row->member->name.n == 0)
        buf_printf(out, "%" PRIx64, row->member->id);
    buf_append_str(out, row->joining->stalled_s > 0 ? " has " : " is ");
    catch_up_describe(row->joining, out);
    buf_append_u8(out, '\n');
}

static void append_row(const struct cluster_view *v, const struct row *row, struct text_table *b)
{
    const struct pb_status_response *status = row->status;
    text_append_shown(row->member->name, table_cell(b));
    buf_append_str(table_cell(b), shown_role(row));
    buf_printf(table_cell(b), "%" PRIx64, row->member->id);
    struct buf *term = table_cell(b);
    if (status && !row->server->status_denied)
        buf_printf(term, "%" PRIu64, status->raft_term);
    struct buf *applied = table_cell(b);
    if (status)
        buf_printf(applied, "%" PRIu64, status->raft_applied_index);
    struct buf *behind = table_cell(b);
    if (status)
        buf_printf(behind, "%" PRIu64, lag(v, row));
    append_rate(status ? row->measured->applied.per_s : -1, table_cell(b));
    append_rate(status ? row->measured->reads.per_s : -1, table_cell(b));
    append_ms(status ? row->measured->sync_s : -1, table_cell(b));
    append_ms(status ? row->measured->round_trip_s : -1, table_cell(b));
    struct buf *size = table_cell(b);
    if (status)
        go_size((uint64_t)status->db_size, size);
    buf_append_str(table_cell(b), alarms(v, row));
    text_append_shown(row->member->client_urls_n
                          ? row->member->client_urls[0]
                          : slice_str(status || row->joining ? "" : "not started"),
                      table_cell(b));
}

static void append_table(const struct ctl *ctl, const struct cluster_view *v, struct buf *out)
{
    static const char *const head[] = {"name",    "role",     "ID",       "term",      "applied",
                                       "lag",     "writes/s", "reads/s",  "fsync_p99", "RTT_p99",
                                       "db_size", "alarms",   "endpoint", "note"};
    struct text_table b;
    bool notes = false;
    for (size_t i = 0; i < v->n; i++)
        notes |= lacks_login(&v->rows[i]);
    append_heading(v, out);
    table_init(&b, head, ARRAY_LEN(head) - !notes);
    for (size_t i = 0; i < v->n; i++) {
        append_row(v, &v->rows[i], &b);
        if (notes)
            buf_append_str(table_cell(&b), lacks_login(&v->rows[i]) ? NO_LOGIN_NOTE : "");
    }
    if (ctl->format == FORMAT_TABLE)
        table_draw_within(&b, table_terminal_width(), out);
    else
        table_columns_within(&b, table_terminal_width(), out);
    table_fini(&b);
    for (size_t i = 0, shown = 0; i < v->n; i++) {
        if (!v->rows[i].joining)
            continue;
        buf_append_str(out, shown++ == 0 ? "\n" : "");
        append_progress(&v->rows[i], out);
    }
}

/* Write the rows as JSON, with unformatted numbers. Unknown values are omitted. */
static void append_json(const struct cluster_view *v, struct buf *out)
{
    struct json_writer w = {out, JSON_GO};
    json_begin_array(&w, NULL);
    for (const struct row *row = v->rows; row < v->rows + v->n; row++) {
        const struct pb_status_response *status = row->status;
        /* An empty name tells a script that the member has not started, as in `member list`. */
        const struct slice name = row->unlisted_name ? SLICE_LIT("") : row->member->name;
        json_begin_object(&w, NULL);
        JSON_PUT(&w, "id", U64(row->member->id), "name", BYTES(name), "role", STR(role(row)));
        if (status && !row->server->status_denied)
            JSON_PUT(&w, "term", U64(status->raft_term));
        if (status)
            JSON_PUT(&w, "applied", U64(status->raft_applied_index), "lag", U64(lag(v, row)),
                     "db_size", I64(status->db_size));
        if (status && row->measured->sync_s >= 0)
            JSON_PUT_RAW(&w, "fsync_p99_seconds", "%g", row->measured->sync_s);
        if (status && row->measured->round_trip_s >= 0)
            JSON_PUT_RAW(&w, "rtt_p99_seconds", "%g", row->measured->round_trip_s);
        JSON_PUT(&w, "alarms", STR(alarms(v, row)));
        if (lacks_login(row))
            JSON_PUT(&w, "note", STR(NO_LOGIN_NOTE));
        json_end(&w);
    }
    json_finish_line(&w);
}

static enum rc draw(struct ctl *ctl, void *arg, struct buf *out)
{
    struct cluster_view *v = arg;
    enum rc rc = look(ctl, v);
    if (rc == RC_OK && ctl->format == FORMAT_JSON)
        append_json(v, out);
    else if (rc == RC_OK)
        append_table(ctl, v, out);
    return rc;
}

static enum rc draw_once(struct ctl *ctl, struct cluster_view *v, struct buf *out)
{
    if (ctl->format != FORMAT_JSON) { /* take an extra sample, because rates need two */
        uint64_t until = blocking_deadline(SAMPLE_MS);
        enum rc rc = look(ctl, v);
        if (rc != RC_OK)
            return rc;
        while (blocking_now_ns() < until)
            (void)blocking_loop_wait(&ctl->loop, until, -1);
    }
    return draw(ctl, v, out);
}

int cmd_member_top(struct ctl *ctl)
{
    struct buf out = {0};
    enum rc rc;
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "member top command accepts no arguments");
    ctl->all_members = true;
    int code = ctl_setup(ctl);
    if (code == EXIT_OK)
        code = ctl_split_user(ctl, "Password: ", &ctl->settings);
    /* Connect now, so that a failed login is reported in the same way as by other commands. */
    if (code == EXIT_OK)
        ctl->calls.client = ctl_client_as(ctl, &ctl->settings, &code);
    if (code != EXIT_OK)
        return code;
    if (ctl->format == FORMAT_FIELDS || ctl->format == FORMAT_PROTOBUF)
        return print_unsupported(ctl->format == FORMAT_FIELDS ? "fields" : "protobuf");
    /* If the endpoints belong to different clusters, agreement_check_given prints a warning. In
     * that case print the table once, because the full-screen live view would hide the warning. */
    bool once = !agreement_check_given(ctl) || flag_bool(ctl->flags, "once");
    struct survey_options options = {
        .connect = ctl->settings, .with_metrics = true, .trusts_members = true};
    /* 0 selects the default timeout, SURVEY_TIMEOUT_MS. With --command-timeout, an unresponsive
     * member would delay each sample for too long. */
    options.connect.timeout_ms = 0;
    struct cluster_view *v = arena_zalloc(&ctl->arena, sizeof(*v));
    v->survey = survey_new(&ctl->loop, &options);
    if (once || ctl->format == FORMAT_JSON || !isatty(STDOUT_FILENO))
        rc = draw_once(ctl, v, &out);
    else
        rc = live_view_run(ctl, EVERY_MS, draw, v);
    print_buf(&out);
    survey_free(v->survey);
    tracker_fini(&v->tracker);
    if (rc != RC_OK)
        return ctl_call_failed(ctl, EXIT_ERROR, NULL);
    if (v->leaderless)
        return cli_fail(EXIT_ERROR, "the cluster has no leader: a quorum of its voting members "
                                    "must be running and able to reach each other");
    return EXIT_OK;
}
