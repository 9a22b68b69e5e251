#include "cmd/access/connect.h"

#include "access/cluster/enable.h"
#include "access/cluster/proxies.h"
#include "cmd/access/proposal.h"
#include "core/diag/rule.h"

#include <stdio.h>

static const char *repeat_flags(struct connect_choice *choice, const struct connect_settings *s)
{
    AUTO(buf_fini) struct buf endpoints = {0};
    AUTO(buf_fini) struct buf flags = {0};
    for (size_t i = 0; i < s->endpoints_n; i++) {
        buf_append_slice(&endpoints, s->endpoints[i]);
        buf_append_u8(&endpoints, i + 1 < s->endpoints_n ? ',' : '\0');
    }
    if (connect_needs_endpoints_flag(choice)) {
        buf_append_str(&flags, " --endpoints ");
        rule_append_shell_word(&flags, (const char *)endpoints.p);
    }
    buf_append_str(&flags, connect_repeat_flags(choice));
    return arena_string(&choice->arena, buf_slice(&flags));
}

static enum rc read_cluster(struct access_connection *c, const struct cli *cli, struct err *err)
{
    const struct connect_sources sources = {.flags = &cli->flags};
    enum rc rc = connect_prepare(&c->link, &sources, &connect_policy_ctl, err);
    cli_print(&c->link.choice.warnings, stderr);
    if (rc != RC_OK)
        return RC_INVALID;
    c->ctl_flags = repeat_flags(&c->link.choice, &c->link.settings);
    c->link.settings.keepalive_ms = 0; /* the loop does not run while the user types a password */
    if (connect_login(&c->link, err) != RC_OK)
        return calls_explain(&c->link.calls, RC_INVALID, "log in", err);
    return access_cluster_read(&c->link.calls, &c->cluster, err);
}

bool access_connect(struct access_connection *c, const struct cli *cli)
{
    return access_connect_or_recover(c, cli, false);
}

bool access_connect_or_recover(struct access_connection *c, const struct cli *cli, bool recover)
{
    struct err err = {0};
    *c = (struct access_connection){.link.calls.retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc = read_cluster(c, cli, &err);
    if (rc == RC_PERMISSION && recover && access_undo_enable(&c->link)) {
        fputs(
            "warning: an interrupted apply had enabled authentication, but the server ignores the "
            "name in your certificate. Authentication is now disabled again.\n",
            stderr);
        err = (struct err){0};
        access_cluster_fini(&c->cluster);
        rc = access_cluster_read(&c->link.calls, &c->cluster, &err);
    }
    if (rc == RC_OK)
        return true;
    if (rc != RC_PERMISSION && c->link.calls.lost.rc != RC_OK &&
        c->link.calls.status.code == GRPC_DEADLINE_EXCEEDED)
        cli_fail(2, "cannot reach the cluster: %s (the connection settings come from %s)",
                 c->link.calls.lost.text, connect_describe_sources(&c->link.choice, ""));
    else
        cli_fail(2, "%s", err.text);
    if (rc == RC_PERMISSION)
        fputs("Only a user with the role root may read all users and roles. Add --user root, or "
              "use such a user's certificate with --cert and --key.\n",
              stderr);
    return false;
}

struct access_model access_read_model(struct access_connection *c)
{
    AUTO(access_remarks_fini) struct access_remarks warnings = {0};
    access_proxies_read(&c->link, &c->cluster, &warnings);
    access_print_remarks(&warnings, "warning: ", stderr);
    return access_proxies_model(&c->cluster, &c->cluster.arena);
}
