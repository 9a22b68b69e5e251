/* doctor - `moat doctor` without a subcommand, and `moat status`. Both examine this machine and the
 * cluster (doctor/checkup), and print one report. */
#include "cmd/doctor/doctor.h"

#include "cmd/common/cmd.h"
#include "core/base/text.h"
#include "core/os/clock.h"
#include "doctor/checkup/brief_run.h"
#include "doctor/checkup/checkup.h"
#include "doctor/cluster/layout_summary.h"
#include "doctor/machine/empty_store.h"
#include "pki/doctor/report.h"
#include "setup/connect/flags.h"

#include <unistd.h>

#define EMPTY_ENDPOINT "--endpoints has an empty entry: use URL[,URL...]"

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
    {"verbose", FLAG_BOOL, NULL, "also print the endpoints, and what was checked", 'v'},
    {"wal-dir", FLAG_STRING, "", "etcd's separate WAL directory, for --data-dir"},
    {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'},
};

const char status_about[] =
    "Says within 3 s and in at most ten lines whether everything is all right, what this machine\n"
    "is, and how the cluster is doing. `moat doctor` prints all problems, with their fixes.\n\n"
    "Exit status: 0 no problems, 1 problems found or state unknown, 2 invalid command line.";

const struct flag status_flags[] = {
    CONNECT_FLAGS(CONNECT_SHORT_HELP),
    CONNECT_KEY_FLAG("key"),
    {"command-timeout", FLAG_DURATION, NULL, "time limit of the whole command (default 2.8s)"},
};

static void print_report(const struct cli *cli, const struct checkup *d)
{
    const struct doctor_connection used = {.source = d->source ? d->source : "",
                                           .endpoints = d->options.connect.endpoints,
                                           .endpoints_n = d->options.connect.endpoints_n,
                                           .unexamined = d->unexamined,
                                           .verbose = flag_bool(&cli->flags, "verbose")};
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
    struct checkup d = {.data_dir = flag_given(&cli->flags, "data-dir"),
                        .now_s = os_clock_wall_ms() / 1000};
    int status = 2;
    if (!cmd_wants_json(cli, &(bool){0}))
        return 2;
    if (has_empty_endpoint(&cli->flags))
        return cli_usage_error(cli, EMPTY_ENDPOINT);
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
    bool valid = checkup_prepare(&d, &cli->flags, config != NULL);
    cli_print(&d.connection.choice.warnings, stderr);
    if (valid) {
        checkup_connect(&d);
        checkup_examine(&d);
        print_report(cli, &d);
        status = d.report.n > 0;
    } else {
        cli_fail(status, "%s", d.failure.text);
    }
    checkup_fini(&d);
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

int moat_status(struct cli *cli)
{
    struct buf out = {0};
    if (cli->args.n > 0)
        return cli_usage_error(cli, "unexpected argument \"%s\"", cli->args.v[0]);
    if (has_empty_endpoint(&cli->flags))
        return cli_usage_error(cli, EMPTY_ENDPOINT);
    int status = brief_run(&cli->flags, &out);
    if (status == BRIEF_INVALID)
        cli_fail(status, "%.*s", (int)out.n, out.p);
    else
        cli_print(&out, stdout);
    buf_fini(&out);
    return status;
}
