#include "doctor/cluster/questions.h"

#include "doctor/cluster/metric.h"
#include "wire/mailbox.h"

static bool is_over(const struct target *t, enum question_id id)
{
    return t->questions[id].state == QUESTION_OVER;
}

static bool is_logging_in(const struct target *t)
{
    return t->questions[ASK_LOGIN].state == QUESTION_OPEN;
}

static bool has_page(const struct target *t)
{
    return t->page && t->page->rc != RC_AGAIN;
}

static bool is_etcd(const struct target *t)
{
    return has_page(t) && t->page->rc == RC_OK && t->page->status == 200 &&
           metric_find_label(buf_slice(&t->page->body), "moat_info", "version").n == 0;
}

/* A linearizable member list needs no permission, so the server logs no denial for it. etcd 3.4
 * ignores that option, and gets the range of `etcdctl endpoint health`. */
static void ask_read(struct target *t, const struct pb_status_response *status)
{
    bool has_leader = false;
    if (status)
        has_leader = status->leader != 0 && !status->is_learner;
    else if (has_page(t))
        has_leader = metric_find_count(buf_slice(&t->page->body), "etcd_server_has_leader") > 0;
    if (!has_leader)
        return;
    if (!status || !slice_has_prefix(status->version, SLICE_LIT("3.4.")) || status->db_size_quota)
        target_ask(t, ASK_READ, METHOD_MEMBER_LIST,
                   &(struct pb_member_list_request){.linearizable = true});
    else
        target_ask(t, ASK_READ, METHOD_RANGE,
                   &(struct pb_range_request){.key = SLICE_LIT("health"), .count_only = true});
}

/* The list needs the same role as Diagnose, so a denial is not provoked, and logged, twice. */
static void ask_backups(struct target *t, enum survey_depth depth)
{
    const struct question *status = &t->questions[ASK_STATUS];
    const bool refused = is_etcd(t) || questions_backups_are_denied(t);
    if (depth == SURVEY_THOROUGH || refused)
        t->refuses_backups = refused;
    t->refuses_backups |= t->questions[ASK_BACKUPS].status.code == GRPC_UNIMPLEMENTED;
    if (status->response && has_page(t) && !t->refuses_backups && !is_logging_in(t) &&
        (depth != SURVEY_THOROUGH || is_over(t, ASK_DIAGNOSIS)))
        target_ask(t, ASK_BACKUPS, METHOD_BACKUP_LIST, &(struct pb_backup_list_request){0});
}

bool questions_backups_are_denied(const struct target *t)
{
    return question_is_denied(&t->questions[ASK_STATUS]) ||
           question_is_denied(&t->questions[ASK_DIAGNOSIS]) ||
           question_is_denied(&t->questions[ASK_BACKUPS]);
}

bool questions_backups_are_unsupported(const struct target *t)
{
    return is_etcd(t) || t->questions[ASK_BACKUPS].status.code == GRPC_UNIMPLEMENTED;
}

/* The first request does not wait for the login, and moat omits the names and peer URLs if the
 * caller has not logged in. */
static void ask_members(struct target *t)
{
    const struct question *q = &t->questions[ASK_MEMBERS];
    const struct pb_member_list_response *list = q->response;
    if (list && list->members_n > 0 && list->members[0].peer_urls_n == 0 && !q->with_token &&
        t->token.n > 0 && t->connected)
        target_forget(t, ASK_MEMBERS);
    target_ask(t, ASK_MEMBERS, METHOD_MEMBER_LIST, &(struct pb_member_list_request){0});
}

/* Only the metrics show whether a member without a client URL is receiving data. Such a member
 * itself refuses to list the members. */
static bool may_know_joiner(const struct target *t)
{
    const struct pb_member_list_response *list = t->questions[ASK_MEMBERS].response;
    if (!list)
        return t->connected && t->questions[ASK_MEMBERS].status.code == GRPC_UNAVAILABLE;
    for (size_t i = 0; i < list->members_n; i++)
        if (list->members[i].client_urls_n == 0)
            return true;
    return false;
}

void questions_ask_server(struct target *t, enum survey_depth depth)
{
    const struct question *status = &t->questions[ASK_STATUS];
    target_ask(t, ASK_STATUS, METHOD_STATUS, &(struct pb_status_request){0});
    ask_members(t);
    if (depth >= SURVEY_METRICS || t->shared->opt->with_metrics || question_is_denied(status) ||
        target_was_dropped(t) || may_know_joiner(t))
        target_fetch_metrics(t);
    if (depth >= SURVEY_METRICS && (status->response || question_is_denied(status)))
        ask_read(t, status->response);
    if (depth == SURVEY_THOROUGH && !is_logging_in(t) && !question_is_denied(status) &&
        has_page(t) && !is_etcd(t))
        target_ask(t, ASK_DIAGNOSIS, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0});
    if (depth == SURVEY_THOROUGH &&
        (is_etcd(t) || question_is_denied(status) ||
         (is_over(t, ASK_DIAGNOSIS) && !t->questions[ASK_DIAGNOSIS].response)))
        target_fetch_v2(t);
    if (depth == SURVEY_THOROUGH && status->response && !is_logging_in(t) && has_page(t) &&
        metric_find_count(buf_slice(&t->page->body), "moat_switch_in_progress") > 0)
        target_ask(t, ASK_LEVEL, METHOD_LEVEL_GET, &(struct pb_level_request){0});
    if (depth >= SURVEY_METRICS)
        ask_backups(t, depth);
}

bool questions_has_read(const struct target *t)
{
    const struct question *q = &t->questions[ASK_READ];
    return q->response || (q->method == METHOD_RANGE && question_is_denied(q));
}

void questions_ask_comparison(struct target *t, int64_t revision)
{
    const struct pb_status_response *status = t->questions[ASK_STATUS].response;
    if (!status)
        return;
    target_ask(t, ASK_STATUS_AGAIN, METHOD_STATUS, &(struct pb_status_request){0});
    if (revision > 0 && questions_has_read(t) && !is_logging_in(t) &&
        !question_is_denied(&t->questions[ASK_DIAGNOSIS]) &&
        (status->db_size_in_use <= QUESTIONS_HASH_BYTES_MAX ||
         t->shared->opt->connect.timeout_ms >= QUESTIONS_HASH_ANY_MS))
        target_ask(t, ASK_HASH, METHOD_HASH_KV, &(struct pb_hash_kv_request){revision});
}

enum survey_fact questions_auth(const struct target *t)
{
    const struct pb_auth_status_response *auth = t->questions[ASK_AUTH].response;
    const struct client_status *login = &t->questions[ASK_AUTH_BY_LOGIN].status;
    if (auth)
        return auth->enabled ? SURVEY_YES : SURVEY_NO;
    if (client_status_is(login, ETCD_AUTH_NOT_ENABLED) ||
        client_status_is(&t->questions[ASK_LOGIN].status, ETCD_AUTH_NOT_ENABLED))
        return SURVEY_NO;
    if (client_status_is(login, ETCD_AUTH_FAILED) || t->questions[ASK_LOGIN].response ||
        t->shared->login_refusal.rc != RC_OK)
        return SURVEY_YES;
    for (enum question_id id = 0; id < ASK_COUNT; id++)
        if (t->questions[id].status.code == GRPC_PERMISSION_DENIED ||
            client_status_is(&t->questions[id].status, ETCD_USER_EMPTY))
            return SURVEY_YES;
    return SURVEY_UNKNOWN;
}

static bool has_learner(const struct pb_member_list_response *list)
{
    for (size_t i = 0; list && i < list->members_n; i++)
        if (list->members[i].is_learner)
            return true;
    return false;
}

static bool is_root(const struct pb_auth_user_get_response *user)
{
    for (size_t i = 0; user && i < user->roles_n; i++)
        if (slice_is(user->roles[i], "root"))
            return true;
    return false;
}

void questions_ask_cluster(struct target *t, const char *cert_user)
{
    const struct survey_options *opt = t->shared->opt;
    if (is_logging_in(t))
        return;
    if (questions_auth(t) == SURVEY_UNKNOWN)
        target_ask(t, ASK_AUTH, METHOD_AUTH_STATUS, &(struct pb_auth_status_request){0});
    if (t->questions[ASK_AUTH].status.code == GRPC_UNIMPLEMENTED)
        target_ask(t, ASK_AUTH_BY_LOGIN, METHOD_AUTHENTICATE, &(struct pb_authenticate_request){0});
    if (questions_auth(t) != SURVEY_UNKNOWN && !question_is_denied(&t->questions[ASK_DIAGNOSIS]))
        target_ask(t, ASK_USERS, METHOD_USER_LIST, &(struct pb_auth_user_list_request){0});
    if (questions_auth(t) == SURVEY_YES && *cert_user && t->at.tls && opt->connect.user.n == 0 &&
        opt->connect.token.n == 0)
        target_ask(t, ASK_OWN_USER, METHOD_USER_GET,
                   &(struct pb_auth_user_get_request){slice_str(cert_user)});
    if (is_root(t->questions[ASK_OWN_USER].response))
        target_ask(t, ASK_CERTIFICATES, METHOD_RANGE,
                   &(struct pb_range_request){.key = SLICE_LIT(MAILBOX_CERT_PREFIX),
                                              .range_end = SLICE_LIT(MAILBOX_PREFIX "cert0")});
    if (is_over(t, ASK_MEMBERS) && has_learner(t->questions[ASK_MEMBERS].response))
        target_ask(t, ASK_LEARNER_MARKS, METHOD_RANGE,
                   &(struct pb_range_request){.key = SLICE_LIT(SURVEY_LEARNER_PREFIX),
                                              .range_end = SLICE_LIT("/_moat/learner0"),
                                              .limit = SURVEY_SERVERS_MAX});
    if (t->questions[ASK_USERS].response && t->questions[ASK_DIAGNOSIS].response)
        target_ask(t, ASK_CA_KEYS, METHOD_RANGE,
                   &(struct pb_range_request){.key = SLICE_LIT(MAILBOX_AUTHORITY_PREFIX),
                                              .range_end = SLICE_LIT(MAILBOX_CRL_MEMBERS)});
    if (has_page(t) && !is_etcd(t))
        target_ask(t, ASK_LEVEL, METHOD_LEVEL_GET, &(struct pb_level_request){0});
}

void questions_take_cluster(const struct target *t, struct survey_result *out)
{
    const struct question *own = &t->questions[ASK_OWN_USER];
    if (own->response)
        out->cert_user_exists = SURVEY_YES;
    else if (client_status_is(&own->status, ETCD_USER_NOT_FOUND))
        out->cert_user_exists = SURVEY_NO;
    out->certificates = t->questions[ASK_CERTIFICATES].response;
    out->users = t->questions[ASK_USERS].response;
    out->learner_marks = t->questions[ASK_LEARNER_MARKS].response;
    out->ca_keys = t->questions[ASK_CA_KEYS].response;
    out->level = t->questions[ASK_LEVEL].response;
}
