#include "cmd/common/cmd.h"

#include "etcd/conf/options.h"
#include "etcd/conf/source.h"
#include "proxy/v2/run.h"
#include "server/run/pki_dir.h"
#include "server/run/server.h"
#include "setup/node/image.h"
#include "setup/node/user_members.h"
#include "switch/datadir/datadir.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#define FAILURE_WAIT_S 10u

static int fail(enum rc rc, const struct err *err)
{
    struct buf usage = {0};
    fprintf(stderr, "moat: %s\n%s", err->text[0] ? err->text : rc_text(rc), image_advice(err));
    if (rc == RC_MALFORMED)
        conf_usage(&usage);
    cli_print(&usage, stderr);
    return conf_exit_status(rc);
}

/* Return whether --no-server is given, in which case moat runs as a client (`moat ctl`). The
 * automation tool "mgmt" starts servers and clients with the same command, and adds this flag for
 * clients. */
static bool is_client_only(const struct cli *cli)
{
    for (size_t i = 0; i < cli->args.n; i++)
        if (strcmp(cli->args.v[i], "--no-server") == 0)
            return true;
    return false;
}

/* Run the process as a cluster member or as a proxy. As in etcd, a data directory from an earlier
 * run decides between the two, regardless of --proxy. */
static enum rc run(struct conf *conf, const char *called, bool only_proxy, struct err *err)
{
    enum proxy_dir dir = PROXY_DIR_NEW;
    bool asked = conf->proxy.mode != CONF_PROXY_OFF;
    enum rc rc = proxy_inspect_dir(conf, &dir, err);
    if (rc != RC_OK)
        return rc;
    if (dir == PROXY_DIR_MEMBER && only_proxy)
        return err_set(
            err, RC_FOREIGN,
            "%s is the data directory of a cluster member: give the proxy its own --data-dir",
            conf->data_dir);
    if (dir == (asked ? PROXY_DIR_MEMBER : PROXY_DIR_PROXY))
        conf_note(&conf->notes, LOG_WARN,
                  "the server is already initialized as %s before, starting as etcd %s; --proxy is "
                  "ignored: to change the role, use a --data-dir other than %s",
                  asked ? "member" : "proxy", asked ? "member" : "proxy", conf->data_dir);
    if (dir == PROXY_DIR_PROXY || (asked && dir == PROXY_DIR_NEW))
        return proxy_run(conf, called, err);
    rc = dir == PROXY_DIR_NEW ? user_members_check_new_data_dir(conf->data_dir, err) : RC_OK;
    if (rc == RC_OK)
        rc = image_check_volumes(conf->data_dir, dir == PROXY_DIR_NEW, err);
    if (rc == RC_OK)
        rc = pki_dir_apply(conf, err);
    if (rc != RC_OK)
        return rc;
    rc = server_run(conf, called, err);
    /* If discovery finds that the cluster is full, server_run returns with conf->proxy.mode set.
     * The process then continues as a proxy. */
    if (dir != PROXY_DIR_NEW || conf->proxy.mode == CONF_PROXY_OFF)
        return rc;
    conf_notes_fini(&conf->notes); /* the server has already logged these configuration messages */
    conf_note(&conf->notes, LOG_WARN, "discovery cluster is full, falling back to proxy");
    *err = (struct err){0};
    return proxy_run(conf, called, err);
}

static int serve(struct cli *cli, bool proxy)
{
    /* The name that the program was invoked as, or NULL if that name is etcd. With NULL, moat's own
     * human-readable messages are suppressed. */
    const char *called = cli->program ? program_invocation_name : NULL;
    struct conf conf = {0};
    struct err err = {0};
    struct buf text = {0};
    enum conf_action action = CONF_RUN;
    enum rc rc =
        (proxy    ? conf_load_proxy
         : called ? conf_load
                  : conf_load_etcd)((int)cli->args.n, cli->args.v, environ, &conf, &action, &err);
    if (rc != RC_OK)
        return fail(rc, &err);
    if (action != CONF_RUN) {
        if (action == CONF_VERSION)
            conf_version(&text);
        else if (proxy)
            conf_help_proxy(&text);
        else
            conf_help(&text);
        cli_print(&text, stdout);
        return 0;
    }
    if (!called)
        conf_as_etcd(&conf);
    rc = run(&conf, called, proxy, &err);
    if (rc != RC_OK) {
        const char *sentence = err.text[0] ? err.text : rc_text(rc);
        const struct logger_options log = conf_options_log(&conf);
        /* Bitnami's container script deletes the data directory after a fatal log line. So if the
         * directory holds etcd's data, log the failure as an error instead. */
        bool etcds = switch_dir_kind(conf.data_dir, conf.wal_dir) != SWITCH_DIR_NONE;
        alarm(FAILURE_WAIT_S); /* terminate even if writing to the log blocks */
        logger_failure(&log, etcds ? LOG_ERROR : LOG_FATAL, sentence);
        fprintf(stderr, "moat: %s\n", sentence);
    }
    conf_fini(&conf);
    return rc != RC_OK;
}

/* Return whether the first argument is `gateway` or `grpc-proxy`, the two subcommands of the etcd
 * binary. */
static bool names_command(const struct cli *cli)
{
    const char *word = cli->args.n > 0 ? cli->args.v[0] : "";
    return (strcmp(word, "gateway") == 0 || strcmp(word, "grpc-proxy") == 0) &&
           command_at(&moat_program, word);
}

int moat_server(struct cli *cli)
{
    if (names_command(cli))
        return cmd_main(&moat_program, cli->name, (int)cli->args.n, cli->args.v);
    return is_client_only(cli) ? moat_ctl(cli) : serve(cli, false);
}

int moat_proxy(struct cli *cli)
{
    return serve(cli, true);
}
