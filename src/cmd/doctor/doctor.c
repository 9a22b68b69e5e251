/* doctor - `moat doctor` without a subcommand. It examines this machine (doctor/machine), surveys
 * the cluster (doctor/cluster), and prints one report. */
#include "cmd/doctor/doctor.h"

#include "cmd/common/cmd.h"
#include "core/base/text.h"
#include "core/os/clock.h"
#include "doctor/cluster/backups.h"
#include "doctor/cluster/layout_summary.h"
#include "doctor/cluster/login_guard.h"
#include "doctor/cluster/options.h"
#include "doctor/cluster/switch_summary.h"
#include "doctor/machine/empty_store.h"
#include "pki/ca/ca.h"
#include "pki/doctor/report.h"
#include "setup/attendant/invitation.h"
#include "setup/connect/connection.h"
#include "setup/connect/flags.h"

#include <stdlib.h>
#include <unistd.h>

/* An election or a change of members passes in a moment. If a survey that took less than QUICK_MS
 * has seen such a state, it is repeated once after PAUSE_MS. */
#define QUICK_MS 200u
#define PAUSE_MS 250u

const char doctor_about[] =
    "Examines this machine and the whole cluster, which may be moat's or etcd's, and prints the\n"
    "cause, place and fix of each problem. It also says whether an etcd cluster can be switched "
    "to\n"
    "moat, or how far its switch has come. Nothing is changed.\n\n"
    "The cluster is found as by `moat ctl`: from the flags, the ETCDCTL_ variables or the client\n"
    "directory. Without those, the settings of the server on this machine are used.\n\n"
    "Exit status: 0 no problems, 1 problems found, 2 invalid command line.";

const struct flag doctor_flags[] = {
    CONNECT_FLAGS(CONNECT_SHORT_HELP),
    CONNECT_KEY_FLAG("key"),
    {"backup", FLAG_STRING, NULL, "also read the backup that this backup.yaml describes"},
    {"command-timeout", FLAG_DURATION, NULL, "how long to wait for the members (default 1.4s)"},
    {"config-file", FLAG_STRING, NULL, "examine the server that this file configures"},
    {"data-dir", FLAG_STRING, NULL, "check whether etcd's data in this directory can be switched"},
    {"wal-dir", FLAG_STRING, "", "etcd's separate WAL directory, for --data-dir"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

struct doctor {
    struct rule_report report;
    struct machine machine;
    struct connection connection;
    struct login_guard guard;
    struct err failure; /* why the connection settings cannot be used */
    const char *source; /* where they came from; NULL if they name no endpoint */
    struct survey_options options;
    struct cluster_context context;
    struct survey *survey;              /* `backups` points into its result */
    const struct survey_result *result; /* may be NULL */
    struct bucket *bucket;              /* may be NULL */
    struct backups backups;
    struct switch_summary summary;
    const char *data_dir; /* may be NULL */
    int64_t now_s;
    char *leader_move; /* may be NULL */
    bool unexamined;
};

/* Return the server whose settings lead to the cluster, or NULL. */
static const struct machine_server *choose_server(const struct machine *m)
{
    const struct machine_server *chosen = NULL;
    for (size_t i = 0; i < m->server_count; i++)
        if (*m->servers[i].client_urls && (!chosen || (m->servers[i].running && !chosen->running)))
            chosen = &m->servers[i];
    return chosen;
}

/* Returns false after printing a mistake in the command line. */
static bool prepare_connection(struct doctor *d, const struct cli *cli)
{
    const struct machine_server *server = choose_server(&d->machine);
    struct connection *c = &d->connection;
    struct connect_sources sources = {.flags = &cli->flags,
                                      .all_members = true,
                                      .avoid = login_guard_avoid,
                                      .avoid_arg = &d->guard,
                                      .renews_later = true};
    if (server)
        sources.fallback = (struct connect_fallback){
            .endpoints = server->client_urls,
            .cacert = server->cacert,
            .cert = server->cert,
            .key = server->key,
            .preferred = d->data_dir || flag_changed(&cli->flags, "config-file"),
            .stranger = server->stranger};
    enum rc rc = connect_prepare(c, &sources, &connect_policy_ctl, &d->failure);
    cli_print(&c->choice.warnings, stderr);
    if (rc == RC_INVALID) {
        cli_fail(2, "%s", d->failure.text);
        return false;
    }
    if (rc == RC_OK) {
        login_guard_begin(&d->guard, c);
        connect_renew(&c->choice, &c->loop, &c->settings);
    }
    if (c->settings.endpoints_n > 0) {
        d->source = connect_describe_sources(&c->choice, server ? server->where : "");
        d->options.connect = c->settings;
        d->context = cluster_context_of(&c->choice);
        survey_add_local_server(&c->choice, server, &d->options, &d->context);
    }
    return true;
}

/* The CA directory is the one that the client directory names, or the one that holds --cacert. */
static bool open_ca(const struct doctor *d, struct arena *arena, struct ca_dir *ca)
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

static const struct survey_result *run_survey(struct doctor *d, struct survey *survey)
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

static void report_no_cluster(struct doctor *d)
{
    static const struct diag_rule rule = {
        "no-cluster",
        .rule = "`moat doctor` needs a server on this machine, or the endpoints of one",
        .warning = true};
    static const char cause[] = "no server is configured or running on this machine, and no "
                                "endpoints are set by flags, variables or a client directory";
    if (d->machine.service_count > 0 || d->bucket)
        rule_report_skipped(&d->report, "a cluster", "%s; pass --endpoints", cause);
    else
        rule_report_add(&d->report, &rule, "this machine", cause,
                        "moat doctor --endpoints https://HOST:2379  # or create a cluster with "
                        "`moat init`, or get access to one with `moat join TOKEN`");
}

static void report_unusable_settings(struct doctor *d)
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
static const struct survey_result *examine_cluster(struct doctor *d)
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
static void examine_backups(struct doctor *d, const struct survey_result *r)
{
    const struct cluster_context *context = &d->context;
    const struct survey_result *trusted = context->stranger ? NULL : r;
    const struct bucket_reading *reading = NULL;
    if (d->bucket)
        reading = bucket_await(d->bucket, NULL, blocking_deadline(BUCKET_READ_MS));
    backups_collect(trusted, reading, &d->backups);
    backups_examine(&d->backups, trusted, context, &d->report);
}

/* --data-dir asks about the switch, so the exit status gives the answer. */
static void report_refused_switch(struct doctor *d)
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

static void examine(struct doctor *d)
{
    const struct survey_result *r = NULL;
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

static void print_report(const struct cli *cli, const struct doctor *d)
{
    const struct doctor_connection used = {.source = d->source ? d->source : "",
                                           .endpoints = d->options.connect.endpoints,
                                           .endpoints_n = d->options.connect.endpoints_n,
                                           .unexamined = d->unexamined};
    struct buf out = {0};
    if (strcmp(flag_string(&cli->flags, "write-out"), "json") == 0) {
        struct json_writer w = json_begin(&out, JSON_PROTO);
        doctor_write_summary_json(&d->report, &used, &w);
        if (d->machine.note)
            JSON_PUT(&w, "note", STR(d->machine.note));
        if (d->leader_move)
            JSON_PUT(&w, "leader_move", STR(d->leader_move));
        layout_summary_write_json(d->result, &w);
        backups_write_json(&d->backups, &w);
        switch_summary_write_json(&d->summary, &w);
        json_finish_line(&w);
    } else {
        AUTO(buf_fini) struct buf facts = {0};
        if (d->machine.note)
            buf_printf(&facts, "Note: %s\n", d->machine.note);
        if (d->leader_move)
            buf_printf(&facts, "%s\n", d->leader_move);
        layout_summary_print(d->result, &facts);
        backups_print(&d->backups, &facts);
        switch_summary_print(&d->summary, &facts);
        if (switch_summary_warns(&d->summary))
            buf_append_str(&facts, "  Warnings about the switch do not count as problems, and do "
                                   "not change the exit status.\n");
        doctor_print_summary(&d->report, &used, buf_slice(&facts), &out);
    }
    cli_print(&out, stdout);
}

static bool has_empty_endpoint(const struct flag_values *flags)
{
    const struct flag_value *v = flag_strings(flags, "endpoints");
    for (size_t i = 0; i < v->list_n; i++)
        if (text_trim(slice_str(v->list[i])).n == 0)
            return true;
    return v->changed && v->list_n == 0;
}

int moat_doctor(struct cli *cli)
{
    const char *config = flag_given(&cli->flags, "config-file");
    const char *backup = flag_given(&cli->flags, "backup");
    struct doctor d = {.data_dir = flag_given(&cli->flags, "data-dir"),
                       .now_s = os_clock_wall_ms() / 1000};
    int status = 2;
    if (!cmd_wants_json(cli, &(bool){0}))
        return 2;
    if (has_empty_endpoint(&cli->flags))
        return cli_usage_error(cli, "--endpoints has an empty entry: use URL[,URL...]");
    if (d.data_dir ? config != NULL : flag_changed(&cli->flags, "wal-dir"))
        return cli_usage_error(cli, "use either --config-file, or --data-dir [--wal-dir]");
    d.bucket = backup ? bucket_new(backup, false) : bucket_new_default();
    if (backup && bucket_settings_error(d.bucket)) {
        status = cli_fail(status, "--backup: %s", bucket_settings_error(d.bucket));
        bucket_free(d.bucket);
        return status;
    }
    machine_examine(&(struct machine_options){.config_file = config,
                                              .data_dir = d.data_dir,
                                              .wal_dir = flag_string(&cli->flags, "wal-dir"),
                                              .envp = environ,
                                              .now_s = d.now_s},
                    &d.machine, &d.report);
    if (prepare_connection(&d, cli)) {
        examine(&d);
        print_report(cli, &d);
        status = d.report.n > 0;
    }
    bucket_free(d.bucket);
    switch_summary_fini(&d.summary);
    free(d.leader_move);
    survey_free(d.survey);
    connect_close(&d.connection);
    login_guard_fini(&d.guard);
    machine_fini(&d.machine);
    rule_report_fini(&d.report);
    return status;
}

int moat_doctor_etcd(struct cli *cli)
{
    struct err err = {0};
    (void)cli;
    if (geteuid() != 0)
        return cli_fail(2, "only root can find etcd's data: run `sudo moat doctor etcd`");
    if (empty_store_check_service(&err) == RC_OK)
        return 0;
    if (err.rc == RC_EXISTS)
        return cli_fail(1, "%s", err.text);
    return cli_fail(
        1, "%s\nIf you are not switching from etcd, afterwards run: systemctl enable --now moat",
        err.text);
}
