#include "doctor/cluster/answers.h"

#include "core/crypto/x509.h"
#include "core/text/outbound.h"
#include "doctor/cluster/metric.h"
#include "doctor/cluster/questions.h"
#include "wire/suspension.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define DATE_YEAR_MAX 2200 /* keeps a server's time within the range of nanoseconds */

/* ---- Parsing ---- */

static uint64_t parse_number(struct slice text, int base)
{
    char digits[24] = {0};
    if (text.n > 0 && text.n < sizeof(digits))
        memcpy(digits, text.p, text.n);
    return strtoull(digits, NULL, base);
}

bool answers_parse_alarm(struct slice text, struct pb_alarm_member *out)
{
    static const struct slice id = SLICE_INIT("memberID:");
    struct pb_alarm_member alarm = {0};
    while (text.n > 0) {
        struct slice word = slice_take_until(&text, ' ');
        if (slice_has_prefix(word, id))
            alarm.member_id = parse_number(slice_skip(word, id.n), 10);
        else if (slice_is(word, "alarm:NOSPACE"))
            alarm.alarm = PB_ALARM_TYPE_NOSPACE;
        else if (slice_is(word, "alarm:CORRUPT"))
            alarm.alarm = PB_ALARM_TYPE_CORRUPT;
        else if (word.n > 0)
            return false;
    }
    *out = alarm;
    return alarm.alarm != PB_ALARM_TYPE_NONE;
}

bool answers_parse_date(struct slice text, int64_t *out_s)
{
    char date[32] = {0};
    struct tm tm = {0};
    if (text.n == 0 || text.n >= sizeof(date))
        return false;
    memcpy(date, text.p, text.n);
    const char *end = strptime(date, "%a, %d %b %Y %H:%M:%S GMT", &tm);
    if (!end || *end || tm.tm_year < 70 || tm.tm_year + 1900 > DATE_YEAR_MAX)
        return false;
    *out_s = timegm(&tm);
    return true;
}

/* ---- One server ---- */

static const char *join(struct arena *arena, const char *a, struct slice b)
{
    AUTO(buf_fini) struct buf text = {0};
    buf_append_str(&text, a);
    buf_append_slice(&text, b);
    return arena_string(arena, buf_slice(&text));
}

static const char *explain(struct arena *arena, const struct client_status *status)
{
    return join(arena, "", buf_slice(status->explain.n > 0 ? &status->explain : &status->text));
}

/* The connection's errors begin with the address, which the reader already knows. */
static const char *connection_error(const struct target *t)
{
    char *authority = fetch_endpoint_authority(&t->at);
    const char *prefixes[] = {t->at.text, authority};
    const char *text = t->failure.text;
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        size_t n = strlen(prefixes[i]);
        if (strncmp(text, prefixes[i], n) == 0 && strncmp(text + n, ": ", 2) == 0)
            text += n + 2;
    }
    free(authority);
    const char *hint = strstr(text, " (run `moat doctor");
    return join(&t->shared->arena, "", slice_of(text, hint ? (size_t)(hint - text) : strlen(text)));
}

static void take_status(struct target *t, const struct pb_status_response *first,
                        struct survey_server *out)
{
    const struct pb_status_response *again = t->questions[ASK_STATUS_AGAIN].response;
    bool repeated = again && again->header;
    out->status = repeated ? *again : *first;
    out->idle = repeated && again->raft_applied_index == first->raft_applied_index &&
                again->raft_index == again->raft_applied_index &&
                again->header->revision == first->header->revision;
    out->round_trip_ns = t->questions[repeated ? ASK_STATUS_AGAIN : ASK_STATUS].took_ns;
    out->id = out->status.header->member_id;
    out->has_leader = out->status.leader != 0;
    out->is_leader = out->has_leader && out->status.leader == out->id;
    /* Listing the alarms would need a quorum and add an entry to the log. */
    struct pb_alarm_member *alarms =
        arena_zalloc(&t->shared->arena, out->status.errors_n * sizeof(*alarms));
    for (size_t i = 0; i < out->status.errors_n; i++)
        out->alarms_n += answers_parse_alarm(out->status.errors[i], &alarms[out->alarms_n]);
    out->alarms = alarms;
}

static void take_status_from_metrics(struct survey_server *out)
{
    struct slice page = out->metrics;
    struct pb_status_response *status = &out->status;
    out->status_denied = true;
    out->id = parse_number(metric_find_label(page, "etcd_server_id", "server_id"), 16);
    if (out->list.header) {
        out->id = out->list.header->member_id;
        status->header->cluster_id = out->list.header->cluster_id;
    }
    out->has_leader = metric_find_count(page, "etcd_server_has_leader") > 0;
    out->is_leader = metric_find_count(page, "etcd_server_is_leader") > 0;
    status->header->member_id = out->id;
    status->header->revision = metric_find_count(page, "etcd_debugging_mvcc_current_revision");
    status->leader = out->is_leader ? out->id : 0;
    status->is_learner = metric_find_count(page, "etcd_server_is_learner") > 0;
    status->version = metric_find_label(page, "etcd_server_version", "server_version");
    status->db_size = metric_find_count(page, "etcd_mvcc_db_total_size_in_bytes");
    status->db_size_in_use = metric_find_count(page, "etcd_mvcc_db_total_size_in_use_in_bytes");
    status->raft_index = (uint64_t)metric_find_count(page, "etcd_server_proposals_committed_total");
    status->raft_applied_index =
        (uint64_t)metric_find_count(page, "etcd_server_proposals_applied_total");
}

static void take_reach(struct target *t, struct survey_server *out)
{
    const struct question *q = &t->questions[ASK_STATUS];
    const struct pb_status_response *status = q->response;
    out->reach = SURVEY_ANSWERED;
    if (status && status->header) {
        take_status(t, status, out);
    } else if (question_is_denied(q) &&
               metric_find_count(out->metrics, "process_start_time_seconds") > 0) {
        take_status_from_metrics(out);
    } else if (t->failure.rc != RC_OK || q->state != QUESTION_OVER) {
        out->reach = SURVEY_UNREACHABLE;
        out->cause = connection_error(t);
    } else {
        out->reach = SURVEY_NOT_READY;
        out->status_denied = question_is_denied(q);
        out->cause = explain(&t->shared->arena, &q->status);
        out->id = parse_number(metric_find_label(out->metrics, "etcd_server_id", "server_id"), 16);
    }
    if (out->status.db_size_quota == 0) /* before etcd 3.6 */
        out->status.db_size_quota =
            metric_find_count(out->metrics, "etcd_server_quota_backend_bytes");
}

static enum survey_fact read_outcome(const struct question *q)
{
    /* etcd checks the permission for a range after the linearizable read. */
    if (q->response || (q->method == METHOD_RANGE && question_is_denied(q)))
        return SURVEY_YES;
    /* At the deadline, etcd resets the stream instead of sending a status. */
    return q->status.code == GRPC_DEADLINE_EXCEEDED || q->status.code == GRPC_INTERNAL ||
                   client_status_is(&q->status, ETCD_TIMEOUT)
               ? SURVEY_NO
               : SURVEY_UNKNOWN;
}

/* The server read its clock at some time during the request, and rounded down by up to step_ns. */
static void take_clock(const struct target *t, int64_t server_ns, int64_t step_ns, uint64_t sent_ns,
                       uint64_t took_ns, struct survey_server *out)
{
    struct clock *clock = io_loop_env(t->shared->loop)->clock;
    uint64_t middle_ago_ns = blocking_now_ns() - sent_ns - took_ns / 2;
    int64_t error_ns = (int64_t)(took_ns / 2) + step_ns / 2;
    if (server_ns <= 0 || (out->clock_known && out->clock_error_ns <= error_ns))
        return;
    out->clock_known = true;
    out->clock_offset_ns =
        server_ns - (int64_t)(clock->wall_ns(clock) - middle_ago_ns) + step_ns / 2;
    out->clock_error_ns = error_ns;
}

static void take_page(const struct target *t, struct survey_server *out)
{
    int64_t date_s;
    if (!t->page || t->page->rc != RC_OK)
        return;
    if (answers_parse_date(fetch_request_header(t->page, "date"), &date_s))
        take_clock(t, date_s * NS_PER_S, NS_PER_S, t->page_sent_ns, t->page_took_ns, out);
    if (t->page->status != 200)
        return;
    out->metrics = buf_slice(&t->page->body);
    out->metrics_at_ns = t->page_sent_ns + t->page_took_ns;
}

static void take_release(const struct target *t, struct survey_server *out)
{
    struct slice moat = metric_find_label(out->metrics, "moat_info", "version");
    out->is_moat = moat.n > 0 || out->diagnosis;
    if (moat.n > 0)
        out->release = join(&t->shared->arena, "moat ", moat);
    else if (out->metrics.n > 0 && out->status.version.n > 0)
        out->release = join(&t->shared->arena, "etcd ", out->status.version);
}

static void take_login(struct target *t, struct survey_server *out)
{
    const struct survey_options *opt = t->shared->opt;
    const struct question *login = &t->questions[ASK_LOGIN];
    struct arena *arena = &t->shared->arena;
    bool has_secret = opt->connect.user.n > 0 || opt->connect.token.n > 0;
    for (enum question_id id = 0; id < ASK_COUNT; id++) {
        const struct question *q = &t->questions[id];
        out->ignores_certificate |= !has_secret && t->at.tls && opt->connect.tls.cert &&
                                    *opt->connect.tls.cert &&
                                    client_status_is(&q->status, ETCD_USER_EMPTY);
        if (opt->connect.token.n > 0 && client_status_is_stale(buf_slice(&q->status.text)))
            out->login_error = join(arena, "", buf_slice(&q->status.text));
    }
    out->login_withheld = has_secret && !target_is_trusted(t);
    if (out->login_withheld)
        out->login_error = "the server is not verified, so the password or token was not sent";
    else if (t->shared->login_refusal.rc != RC_OK)
        out->login_error = join(arena, t->shared->login_refusal.text, SLICE_LIT(""));
    else if (login->state == QUESTION_OVER && !login->response && !t->auth_is_off)
        out->login_error = explain(arena, &login->status);
    out->login_refused = t->shared->login_refusal.rc != RC_OK ||
                         (opt->connect.token.n > 0 && target_is_trusted(t) && *out->login_error);
}

static void take_suspension(struct target *t, struct slice error, struct survey_server *out)
{
    if (!slice_has_prefix(error, SLICE_LIT(SUSPENSION_PREFIX)))
        return;
    out->suspended = true;
    out->reach = SURVEY_NOT_READY;
    out->cause = arena_string(&t->shared->arena, error);
}

void answers_describe_server(struct target *t, struct survey_server *out)
{
    const struct question *diagnosis = &t->questions[ASK_DIAGNOSIS];
    const struct pb_member_list_response *list = t->questions[ASK_MEMBERS].response;
    const STACK_OF(X509) *chain = t->handshake.link.tries[PROBE_TLS].chain;
    *out = (struct survey_server){
        .url = t->at.text,
        .given = t->given,
        .cause = "",
        .status.header = arena_zalloc(&t->shared->arena, sizeof(*out->status.header)),
        .reads = read_outcome(&t->questions[ASK_READ]),
        .list_error = explain(&t->shared->arena, &t->questions[ASK_MEMBERS].status),
        .release = "",
        .link = &t->handshake.link,
        .login_error = "",
        .backups = t->questions[ASK_BACKUPS].response,
        .backups_denied = questions_backups_are_denied(t),
        .backups_unsupported = questions_backups_are_unsupported(t),
        .hash = t->questions[ASK_HASH].response,
        .hash_error = explain(&t->shared->arena, &t->questions[ASK_HASH].status),
        .hash_found_damage = client_status_is(&t->questions[ASK_HASH].status, ETCD_CORRUPT),
        .level = t->questions[ASK_LEVEL].response,
        .diagnosis = diagnosis->response};
    if (list)
        out->list = *list;
    out->serves_v2 = t->v2_page && t->v2_page->status != 0 &&
                     fetch_request_header(t->v2_page, "x-etcd-cluster-id").n > 0;
    take_page(t, out);
    if (out->diagnosis)
        take_clock(t, out->diagnosis->time_ns, 0, diagnosis->sent_ns, diagnosis->took_ns, out);
    take_reach(t, out);
    out->under_repair = metric_find_count(out->metrics, "moat_database_damaged") > 0;
    if (out->under_repair && out->reach != SURVEY_ANSWERED) {
        out->reach = SURVEY_NOT_READY;
        out->cause = "it is repairing its database";
    } else if (out->reach == SURVEY_UNREACHABLE && t->page && t->page->status == 503 &&
               slice_has_prefix(fetch_request_header(t->page, "content-type"),
                                SLICE_LIT("text/plain"))) {
        out->waits = true;
        out->reach = SURVEY_NOT_READY;
        out->cause = join(&t->shared->arena, "", slice_before(buf_slice(&t->page->body), '\n'));
    }
    take_suspension(t, buf_slice(&t->questions[ASK_READ].status.text), out); /* needs no login */
    for (size_t i = 0; i < out->status.errors_n; i++)
        take_suspension(t, out->status.errors[i], out);
    take_release(t, out);
    take_login(t, out);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        int64_t end_s = x509_seconds(X509_get0_notAfter(sk_X509_value(chain, i)));
        out->expires_s = i == 0 || end_s < out->expires_s ? end_s : out->expires_s;
    }
}

/* ---- The cluster ---- */

static bool in_same_cluster(const struct survey_server *a, const struct survey_server *b)
{
    uint64_t x = a->status.header->cluster_id;
    uint64_t y = b->status.header->cluster_id;
    return x == y || x == 0 || y == 0;
}

/* moat omits the names and peer URLs if the caller has not logged in. */
static bool has_details(const struct survey_server *s)
{
    return s->list.members[0].peer_urls_n > 0;
}

static bool has_better_list(const struct survey_server *s, const struct survey_server *than)
{
    if (has_details(s) != has_details(than))
        return has_details(s);
    return s->is_leader && (!than->is_leader || s->status.raft_term > than->status.raft_term);
}

/* The first server that has a list decides which cluster is meant. */
static const struct survey_server *find_reference(const struct survey_result *r)
{
    const struct survey_server *best = NULL;
    for (size_t i = 0; i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        if (s->list.members_n > 0 &&
            (!best || (in_same_cluster(best, s) && has_better_list(s, best))))
            best = s;
    }
    return best;
}

bool answers_url_is_usable(const struct pb_member *m, size_t i)
{
    return outbound_is_url(m->client_urls[i]) ||
           !outbound_in_urls(m->client_urls, m->client_urls_n);
}

static bool has_client_url(const struct pb_member *m, const char *url)
{
    for (size_t i = 0; i < m->client_urls_n; i++)
        if (slice_is(m->client_urls[i], url) && answers_url_is_usable(m, i))
            return true;
    return false;
}

static void find_server(const struct survey_result *r, struct survey_member *m)
{
    int best = 0;
    for (size_t i = 0; i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        bool is_it = s->id != 0 && s->id == m->listed->id &&
                     (!r->reference || in_same_cluster(r->reference, s));
        bool answers = is_it && s->reach == SURVEY_ANSWERED;
        int score = 8 * answers + 4 * (answers && !s->status_denied) + 2 * is_it +
                    has_client_url(m->listed, s->url);
        if (score <= best)
            continue;
        best = score;
        m->server = s;
        m->answered = answers;
    }
    if (m->answered)
        m->cause = "";
    else if (!m->server)
        m->cause =
            m->listed->id != 0 ? "the member has never started" : "no answer at its peer URL";
    else if (m->server->reach == SURVEY_ANSWERED)
        m->cause = "another server answers at its client URL";
    else
        m->cause = m->server->cause;
}

/* A former leader may still report a transfer that has ended, so the liveliest report counts. */
static void find_joining(struct arena *arena, const struct survey_result *r,
                         struct survey_member *m)
{
    struct catch_up *best = NULL;
    for (size_t i = 0; m->listed->client_urls_n == 0 && i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        struct catch_up c;
        if ((r->reference && !in_same_cluster(r->reference, s)) ||
            !catch_up_find(s->metrics, m->listed->id, &c))
            continue;
        if (!best || c.stalled_s < best->stalled_s ||
            (c.stalled_s == best->stalled_s && s->is_leader)) {
            best = arena_zalloc(arena, sizeof(*best));
            *best = c;
        }
    }
    if (!best)
        return;
    AUTO(buf_fini) struct buf text = {0};
    struct pb_member *named = arena_zalloc(arena, sizeof(*named));
    *named = *m->listed;
    m->unlisted_name = named->name.n == 0;
    named->name = m->unlisted_name ? best->name : named->name;
    catch_up_describe(best, &text);
    m->listed = named;
    m->joining = best;
    m->cause = m->answered ? "" : arena_string(arena, buf_slice(&text));
}

static void find_leader(struct survey_result *r)
{
    uint64_t term = 0;
    for (size_t i = 0; i < r->servers_n; i++) {
        const struct survey_server *s = &r->servers[i];
        if (!s->has_leader || (r->reference && !in_same_cluster(r->reference, s)))
            continue;
        r->has_leader = true;
        if (s->status.leader != 0 && (r->leader == 0 || s->status.raft_term > term)) {
            r->leader = s->status.leader;
            term = s->status.raft_term;
        }
    }
}

/* The leader knows best what the takeover waits for. Without a login, the metrics have to do. */
static void find_switch(struct arena *arena, struct survey_result *r)
{
    struct pb_level_response *seen = arena_zalloc(arena, sizeof(*seen));
    seen->members = arena_zalloc(arena, r->members_n * sizeof(*seen->members));
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_server *s = r->members[i].server;
        struct pb_level_member *m = &seen->members[seen->members_n++];
        m->id = r->members[i].listed->id;
        m->name = r->members[i].listed->name;
        if (!s || s->id != m->id)
            continue;
        if (s->level && s->level->switching && (!r->switching || s->is_leader))
            r->switching = s->level;
        seen->switching |= metric_find_count(s->metrics, "moat_switch_in_progress") > 0;
        m->program = slice_before(slice_str(s->release), ' ');
        m->holds = metric_find_count(s->metrics, "moat_switch_holds") > 0;
        m->locked = metric_find_count(s->metrics, "moat_switch_locked") > 0;
        m->suspended = s->suspended;
    }
    seen->blocker = SLICE_LIT("all members must run moat, and none may hold it or be suspended");
    if (!r->switching && seen->switching)
        r->switching = seen;
}

struct survey_member *answers_describe_cluster(const struct pb_member_list_response *known,
                                               struct arena *arena, struct survey_result *out)
{
    uint64_t committed = 0;
    out->reference = find_reference(out);
    const struct pb_member_list_response *list = out->reference ? &out->reference->list : known;
    size_t n = list->members_n < SURVEY_SERVERS_MAX ? list->members_n : SURVEY_SERVERS_MAX;
    struct survey_member *members = arena_zalloc(arena, n * sizeof(*members));
    for (size_t i = 0; i < n; i++) {
        struct survey_member *m = &members[i];
        m->listed = &list->members[i];
        find_server(out, m);
        find_joining(arena, out, m);
        out->voters += !m->listed->is_learner;
        out->voters_answering += !m->listed->is_learner && m->answered;
        if (m->answered && m->server->status.raft_index > committed)
            committed = m->server->status.raft_index;
    }
    for (size_t i = 0; i < n; i++)
        if (members[i].answered && members[i].server->status.raft_applied_index < committed)
            members[i].lag = committed - members[i].server->status.raft_applied_index;
    out->members = members;
    out->members_n = n;
    out->cluster_id = list->header ? list->header->cluster_id : 0;
    find_leader(out);
    find_switch(arena, out);
    return members;
}
