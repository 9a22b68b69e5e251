/* etcd - `moat probe` for moat and etcd. */
#include "access/probe/etcd.h"

#include "cmd/probe/inner.h"
#include "core/base/secret.h"
#include "core/cli/password.h"
#include "core/text/outbound.h"
#include "setup/connect/connection.h"
#include "setup/profile/follow.h"

static void note_source(const struct connect_choice *c, struct probe_report *report)
{
    if (connect_origin(c, "cert") == CONNECT_DIRECTORY)
        probe_report_note(report, "the credential is from the client directory %s",
                          c->directory.profile.dir);
    if (connect_origin(c, "cert") == CONNECT_VARIABLE ||
        connect_origin(c, "user") == CONNECT_VARIABLE)
        probe_report_note(report, "the credential is from the ETCDCTL_ variables");
}

static enum rc read_password(struct arena *arena, struct slice *out, struct err *err)
{
    struct input input = {0};
    struct err why = {0};
    enum rc rc = password_ask(&input, "Password: ", arena, out, &why);
    secret_wipe(&input, sizeof(input));
    if (rc == RC_INVALID)
        return err_set(err, rc, "%s", why.text);
    if (rc != RC_OK || out->n == 0)
        return err_set(err, RC_INVALID,
                       "cannot read a password of 1 to %d bytes from standard input: type it "
                       "there, or use --user NAME:PASSWORD",
                       PASSWORD_BYTES_MAX);
    return RC_OK;
}

static enum rc complete_login(struct connect_settings *who, struct arena *arena, struct err *err)
{
    if (!*who->tls.cert != !*who->tls.key)
        return err_set(err, RC_INVALID, "a client certificate needs both --cert and --key");
    if (who->user.n == 0)
        return who->password.n == 0 ? RC_OK : err_set(err, RC_INVALID, "--password needs --user");
    if (!connect_split_user(who))
        return read_password(arena, &who->password, err);
    return who->user.n > 0 ? RC_OK
                           : err_set(err, RC_INVALID, "--user has no name before the colon");
}

/* The directory's certificate only opens the streams. The probed credential is used inside them. */
static enum rc route_outbound(const struct probe_command *c, struct connect_choice *choice,
                              struct err *err)
{
    const struct profile *p = &choice->directory.profile;
    struct bastion_options ssh = {.url = p->ssh};
    if (!outbound_is_url(slice_str(c->url)))
        return RC_OK;
    if (!choice->directory.applies)
        return err_set(err, RC_INVALID,
                       "%s is an outbound member: probe it from an enrolled machine, or use its "
                       "LAN address",
                       c->url);
    connect_route_outbound_as(c->loop->io, p);
    follow_route(p, &ssh);
    return bastion_open(c->loop->io, &ssh, err);
}

int probe_command_etcd(const struct probe_command *c, struct probe_report *report)
{
    static const char *const names[] = {"cert", "key", "user"};
    const struct flag_values *flags = &c->cli->flags;
    /* An unset shell variable must not select another credential. */
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (flag_changed(flags, names[i]) && !*flag_string(flags, names[i]))
            return cli_usage_error(c->cli, "--%s is empty", names[i]);
    const struct connect_sources sources = {.flags = flags, .url = c->url};
    AUTO(connect_choice_fini) struct connect_choice choice = {0};
    struct connect_settings who;
    struct err err = {0};
    if (connect_resolve(&sources, &connect_policy_probe, &choice, &err) != RC_OK ||
        connect_complete(&choice, c->loop, &who, &err) != RC_OK ||
        complete_login(&who, &choice.arena, &err) != RC_OK ||
        route_outbound(c, &choice, &err) != RC_OK)
        return cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
    note_source(&choice, report);
    const struct probe_etcd_options opt = {.url = c->url,
                                           .tls = who.tls,
                                           .user = who.user,
                                           .password = who.password,
                                           .timeout_ms = c->timeout_ms,
                                           .model = c->file ? &c->file->model : NULL};
    enum rc rc = probe_etcd(c->loop, &opt, report, &err);
    return rc == RC_OK ? 0 : cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
}
