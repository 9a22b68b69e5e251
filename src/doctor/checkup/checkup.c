#include "doctor/checkup/checkup.h"

#include "doctor/cluster/options.h"
#include "pki/ca/ca.h"
#include "setup/attendant/invitation.h"

#include <stdlib.h>

/* An election or a change of members passes in a moment. If a survey that took less than QUICK_MS
 * has seen such a state, it is repeated once after PAUSE_MS. */
#define QUICK_MS 200u
#define PAUSE_MS (CHECKUP_REPEAT_MS - QUICK_MS)

#define RENEWAL_SHARE 4u /* with a deadline, the renewal gets one part in this many of the time */

/* Return the server whose settings lead to the cluster, or NULL. */
static const struct machine_server *choose_server(const struct machine *m)
{
    const struct machine_server *chosen = NULL;
    for (size_t i = 0; i < m->server_count; i++)
        if (*m->servers[i].client_urls && (!chosen || (m->servers[i].running && !chosen->running)))
            chosen = &m->servers[i];
    return chosen;
}

/* The CA directory is the one that the client directory names, or the one that holds --cacert. */
static bool open_ca(const struct checkup *d, struct arena *arena, struct ca_dir *ca)
{
    const struct connect_directory *directory = &d->connection.choice.directory;
    const char *dir = directory->applies ? directory->profile.settings.ca_dir : "";
    const char *cacert = d->options.connect.tls.cacert;
    const char *slash = strrchr(cacert, '/');
    if (!*dir && slash)
        dir = arena_string(arena, slice_of(cacert, (size_t)(slash - cacert)));
    struct err err = {0};
    return *dir && ca_open(ca, dir, CHAIN_LOG_READ, d->now_s, &err) == RC_OK;
}

/* See cluster_context.abandoned_size. */
static size_t find_abandoned_size(const char *ca_dir, int64_t now_s)
{
    AUTO(invitations_fini) struct invitations list = {0};
    struct err unused = {0};
    size_t size = 0;
    if (invitations_load(ca_dir, &list, &unused) != RC_OK)
        return 0;
    for (size_t k = 0; k < list.n; k++) {
        const struct invitation *i = &list.v[k];
        bool expired = i->state == INVITATION_EXPIRED ||
                       (i->state == INVITATION_OPEN && i->expires_s <= now_s);
        if (i->terms.kind == TOKEN_MEMBER && !expired && i->state < INVITATION_HELD)
            return 0;
        if (expired && i->terms.members > 0)
            size = (size_t)i->terms.members;
    }
    return size;
}

static bool may_pass(const struct survey_result *r, const struct cluster_context *context)
{
    struct rule_report trial = {0};
    bool passing = false;
    cluster_examine(r, context, &trial);
    for (size_t i = 0; i < trial.n; i++)
        passing |= (trial.v[i].rule->about &
                    (CLUSTER_RULE_STATE | CLUSTER_RULE_MEASURED | CLUSTER_RULE_TRANSIENT)) != 0;
    rule_report_fini(&trial);
    return passing && r->reference;
}

static const struct survey_result *run_survey(struct checkup *d, struct survey *survey)
{
    uint64_t quick_ns = blocking_deadline(QUICK_MS);
    const struct survey_result *r = survey_run(survey, SURVEY_THOROUGH);
    if (blocking_now_ns() > quick_ns || !may_pass(r, &d->context))
        return r;
    uint64_t until_ns = blocking_deadline(PAUSE_MS);
    while (blocking_now_ns() < until_ns)
        (void)blocking_loop_wait(&d->connection.loop, until_ns, -1);
    return survey_run(survey, SURVEY_THOROUGH);
}

static void report_no_cluster(struct checkup *d)
{
    static const struct diag_rule rule = {
        CHECKUP_NO_CLUSTER,
        .rule = "`moat doctor` needs a server on this machine, or the endpoints of one",
        .warning = true};
    static const char cause[] = "no server is configured or running on this machine, and no "
                                "endpoints are set by flags, variables or a client directory";
    if (d->machine.service_count > 0 || d->bucket)
        rule_report_skipped(&d->report, CHECKUP_ANY_CLUSTER, "%s; pass --endpoints", cause);
    else
        rule_report_add(&d->report, &rule, "this machine", cause,
                        "moat doctor --endpoints https://HOST:2379  # or create a cluster with "
                        "`moat init`, or get access to one with `moat join TOKEN`");
}

static void report_unusable_settings(struct checkup *d)
{
    static const struct diag_rule rule = {
        "connection-failed",
        .rule =
            "the client directory, SRV records and SSH host that lead to the cluster must work"};
    const char *why = d->failure.text;
    rule_report_skipped(&d->report, "the cluster", "%s", why);
    /* The examination of this machine has reported a damaged client directory. */
    if (d->source || d->report.n == 0)
        rule_report_add(&d->report, &rule, "the connection settings", why,
                        "correct the settings; `moat ctl --debug endpoint status` prints them");
}

/* Returns NULL if there is no cluster. */
static const struct survey_result *examine_cluster(struct checkup *d)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct ca_dir ca = {.record.fd = -1};
    d->context.machine = &d->machine;
    d->context.ca = open_ca(d, &arena, &ca) ? &ca : NULL;
    d->context.abandoned_size = d->context.ca ? find_abandoned_size(ca.dir, d->now_s) : 0;
    d->survey = survey_new(&d->connection.loop, &d->options);
    const struct survey_result *r = run_survey(d, d->survey);
    login_guard_end(&d->guard, r);
    const struct probe *plain = &r->servers[0].link->tries[PROBE_PLAIN];
    const struct probe *tls = &r->servers[0].link->tries[PROBE_TLS];
    if (connect_is_guess(&d->connection.choice) &&
        (plain->state == PROBE_UNREACHABLE || tls->state == PROBE_UNREACHABLE)) {
        report_no_cluster(d);
        d->options.connect.endpoints_n = 0; /* the default is not worth reporting */
        r = NULL;
    } else {
        cluster_examine(r, &d->context, &d->report);
        d->unexamined = !r->reference;
        d->leader_move = cluster_describe_move(r);
    }
    ca_close(&ca);
    d->context.ca = NULL;
    return r;
}

/* The reports in another user's process are not shown, because they end up in fixes. */
static void examine_backups(struct checkup *d, const struct survey_result *r)
{
    const struct cluster_context *context = &d->context;
    const struct survey_result *trusted = context->stranger ? NULL : r;
    const struct bucket_reading *reading = NULL;
    if (d->bucket)
        reading = bucket_await(d->bucket, NULL,
                               d->deadline_ns ? d->deadline_ns : blocking_deadline(BUCKET_READ_MS));
    backups_collect(trusted, reading, &d->backups);
    backups_examine(&d->backups, trusted, context, &d->report);
}

/* --data-dir asks about the switch, so the exit status gives the answer. */
static void report_refused_switch(struct checkup *d)
{
    static const struct diag_rule rule = {
        "switch-refused", .rule = "moat replaces an etcd only if it accepts its data and settings"};
    if (d->machine.switch_count == 0)
        rule_report_add(&d->report, &rule, d->data_dir,
                        "the directory is missing or unreadable, or has no etcd data",
                        "pass the directory that contains member/snap/db, and use sudo");
    else if (d->summary.obstacles > 0)
        rule_report_add(&d->report, &rule, d->data_dir, "this member cannot be switched",
                        "remove the obstacles that are listed under \"Switch from etcd\"");
}

/* Never returns 0, which would select a default timeout. */
static uint64_t left_ms(const struct checkup *d, uint64_t reserved_ms)
{
    uint64_t from_ns = blocking_deadline(reserved_ms);
    return 1 + (d->deadline_ns > from_ns ? (d->deadline_ns - from_ns) / NS_PER_MS : 0);
}

void checkup_fini(struct checkup *d)
{
    bucket_free(d->bucket);
    switch_summary_fini(&d->summary);
    free(d->leader_move);
    survey_free(d->survey);
    connect_close(&d->connection);
    login_guard_fini(&d->guard);
    machine_fini(&d->machine);
    rule_report_fini(&d->report);
}

bool checkup_prepare(struct checkup *d, const struct flag_values *flags, bool has_config_file)
{
    const struct machine_server *server = choose_server(&d->machine);
    struct connect_sources sources = {.file = &(struct connect_value){"password", d->password},
                                      .file_n = d->password != NULL,
                                      .flags = flags,
                                      .all_members = true,
                                      .avoid = login_guard_avoid,
                                      .avoid_arg = &d->guard,
                                      .renews_later = true};
    if (server)
        sources.fallback = (struct connect_fallback){.endpoints = server->client_urls,
                                                     .cacert = server->cacert,
                                                     .cert = server->cert,
                                                     .key = server->key,
                                                     .preferred = d->data_dir || has_config_file,
                                                     .stranger = server->stranger};
    return connect_prepare(&d->connection, &sources, &connect_policy_ctl, &d->failure) !=
           RC_INVALID;
}

void checkup_connect(struct checkup *d)
{
    const struct machine_server *server = choose_server(&d->machine);
    struct connection *c = &d->connection;
    if (d->failure.rc == RC_OK) {
        login_guard_begin(&d->guard, c);
        if (d->deadline_ns)
            c->settings.timeout_ms = 1 + left_ms(d, 0) / RENEWAL_SHARE;
        connect_renew(&c->choice, &c->loop, &c->settings);
    }
    if (c->settings.endpoints_n > 0) {
        d->source = connect_describe_sources(&c->choice, server ? server->where : "");
        d->options.connect = c->settings;
        d->context = cluster_context_of(&c->choice);
        survey_add_local_server(&c->choice, server, &d->options, &d->context);
    }
}

void checkup_examine(struct checkup *d)
{
    const struct survey_result *r = NULL;
    /* SSH logins need all the time, and are rarely quick enough for a second survey. */
    bool routed = d->source && connect_uses_route(&d->connection.choice);
    if (d->deadline_ns)
        d->options.connect.timeout_ms = left_ms(d, routed ? 0 : CHECKUP_REPEAT_MS);
    if (d->bucket)
        bucket_begin(d->bucket);
    if (d->failure.rc != RC_OK)
        report_unusable_settings(d);
    else if (d->data_dir && connect_is_guess(&d->connection.choice))
        d->options.connect.endpoints_n = 0; /* the default may be another cluster */
    else
        r = examine_cluster(d);
    d->result = r;
    examine_backups(d, r);
    switch_summarize(r, &d->machine, &d->report, &d->summary);
    if (d->data_dir)
        report_refused_switch(d);
}
