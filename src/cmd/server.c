#include "cmd/cmd.h"

#include "app/server.h"
#include "conf/conf.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

static void print(struct buf *text, FILE *to)
{
    fwrite(text->p, 1, text->n, to);
    buf_fini(text);
}

static int fail(enum rc rc, const struct err *err)
{
    struct buf usage = {0};
    fprintf(stderr, "moat: %s\n", err->text[0] ? err->text : rc_text(rc));
    if (rc == RC_MALFORMED)
        conf_usage(&usage);
    print(&usage, stderr);
    return conf_exit_status(rc);
}

/* mgmt has one command for servers and clients, and tells them apart by this flag. */
static bool is_client_only(const struct cli *cli)
{
    for (size_t i = 0; i < cli->args.n; i++)
        if (strcmp(cli->args.v[i], "--no-server") == 0)
            return true;
    return false;
}

int moat_server(struct cli *cli)
{
    /* Under the name etcd it prints no messages for people. */
    const char *called = cli->program ? program_invocation_name : NULL;
    struct conf conf = {0};
    struct err err = {0};
    struct buf text = {0};
    enum conf_action action = CONF_RUN;
    if (is_client_only(cli))
        return moat_ctl(cli);
    enum rc rc = conf_load((int)cli->args.n, cli->args.v, environ, &conf, &action, &err);
    if (rc != RC_OK)
        return fail(rc, &err);
    if (action != CONF_RUN) {
        if (action == CONF_VERSION)
            conf_version(&text);
        else
            conf_help(&text);
        print(&text, stdout);
        return 0;
    }
    if (!called)
        conf_as_etcd(&conf);
    rc = server_run(&conf, called, &err);
    conf_fini(&conf);
    if (rc == RC_OK)
        return 0;
    fprintf(stderr, "moat: %s\n", err.text[0] ? err.text : rc_text(rc));
    return 1;
}
