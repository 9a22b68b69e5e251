#include "cmd/backup/run.h"

#include "backup/writer/writer.h"
#include "cmd/backup/cluster.h"
#include "core/os/process.h"
#include "daemon/log/logger.h"
#include "setup/profile/renew.h"

#include <malloc.h>
#include <signal.h>

#define MMAP_BYTES (256 << 10) /* larger allocations go back to the system when they are freed */

const char backup_run_about[] =
    "Back up the cluster continuously. The writer uploads a snapshot, called a base, and then\n"
    "every new revision. It compares the cluster's history with the backup's whenever it\n"
    "connects, retries after failures, and deletes what is older than --keep.\n"
    "\n"
    "The writer's user needs read permission on all keys and the role moat:snapshot. On a stock\n"
    "etcd, it needs the role root.";

const struct flag backup_run_flags[] = {
    BACKUP_FLAG_BASE_EVERY,
    BACKUP_FLAG_EVERY,
    BACKUP_FLAG_KEEP,
    BACKUP_FLAG_LISTEN_METRICS_URLS,
    {"log-format", FLAG_STRING, "console", "format of the log: console, json"},
    {"log-level", FLAG_STRING, "info", "lowest level that is logged: debug, info, warn, error"},
    BACKUP_FLAG_NO_PRUNE,
    {"once", FLAG_BOOL, NULL, "exit as soon as the backup is up to date"},
};

/* The loop uses the logger and the counter until the cluster is closed. */
struct service {
    struct backup_session session;
    struct connection cluster;
    struct logger logger;
    unsigned signals;
    bool has_terminal;
};

static int open_log(const struct cli *cli, struct logger *logger)
{
    const char *format = flag_string(&cli->flags, "log-format");
    const char *level = flag_string(&cli->flags, "log-level");
    struct logger_options opt = {.level = LOG_DEBUG, .json = strcmp(format, "json") == 0};
    struct err err = {0};
    if (!opt.json && strcmp(format, "console") != 0)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "--log-format %s: expected console or json",
                           format);
    while (opt.level <= LOG_ERROR && strcmp(level, log_level_name(opt.level)) != 0)
        opt.level++;
    if (opt.level > LOG_ERROR)
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "--log-level %s: expected debug, info, warn or error", level);
    return logger_open(logger, &opt, &err) == RC_OK
               ? 0
               : backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
}

/* Without a terminal, SIGHUP comes from log rotation and not from a user who has left. */
static void on_signal(void *arg, int signum)
{
    struct service *s = arg;
    s->signals += signum != SIGHUP || s->has_terminal;
}

static enum rc client_options(void *arg, struct client_options *out, struct err *err)
{
    const struct service *s = arg;
    return connect_client_options(&s->cluster.settings, out, err);
}

static void renew_certificate(void *arg)
{
    struct service *s = arg;
    if (s->cluster.choice.directory.identity)
        renew_briefly(&s->cluster.choice.directory.profile, &s->cluster.loop);
}

static void prepare_process(void)
{
    /* A closed pipe or a file size limit must be an error of the write, not the end of the writer.
     */
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
    /* By default, glibc raises this threshold after the first large block is freed, and each thread
     * then keeps such blocks for itself. */
    (void)mallopt(M_MMAP_THRESHOLD, MMAP_BYTES); /* NOLINT(concurrency-mt-unsafe): no threads yet */
}

static int serve(struct service *s, const struct cli *cli)
{
    const struct connect_settings *settings = &s->cluster.settings;
    const struct writer_options opt = {.config = &s->session.config,
                                       .once = flag_bool(&cli->flags, "once"),
                                       .signals = &s->signals,
                                       .loop = &s->cluster.loop,
                                       .endpoints = settings->endpoints,
                                       .endpoints_n = settings->endpoints_n,
                                       .timeout_ms = s->cluster.settings.timeout_ms,
                                       .skip_verify = settings->tls.skip_verify,
                                       .client_options = client_options,
                                       .maintain = renew_certificate,
                                       .arg = s,
                                       .log = &s->logger.log};
    struct err err = {0};
    io_loop_env(opt.loop->io)->log = opt.log; /* for the messages about --ssh-url */
    enum rc rc = io_loop_on_signal(opt.loop->io, on_signal, s, &err);
    if (rc == RC_OK)
        rc = writer_run(&opt, &err);
    if (rc == RC_OK)
        return 0;
    bool settings_wrong = rc == RC_INVALID || rc == RC_PERMISSION;
    int status =
        backup_fail(settings_wrong ? BACKUP_EXIT_UNKNOWN : BACKUP_EXIT_FAILED, "%s", err.text);
    backup_suggest_credentials(&s->session, opt.config->path, rc);
    return status;
}

int moat_backup_run(struct cli *cli)
{
    struct service s = {.has_terminal = process_has_terminal()};
    prepare_process();
    int status = open_log(cli, &s.logger);
    if (status == 0)
        status = backup_open_for_writer(&s.session, cli);
    if (status == 0)
        status = backup_cluster_open(&s.cluster, &s.session);
    if (status == 0)
        status = serve(&s, cli);
    connect_close(&s.cluster);
    backup_close(&s.session);
    logger_fini(&s.logger);
    return status;
}
