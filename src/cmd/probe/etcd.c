/* etcd - `moat probe` for moat and etcd: chooses the credential and the trusted CAs.
 *
 * The credential comes whole from one source: the flags, else the ETCDCTL_ variables, else the
 * client directory if that lists the URL. Mixing sources would probe an identity that the operator
 * did not name. */
#include "access/probe/etcd.h"

#include "cmd/probe/inner.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/cli/input.h"
#include "core/cli/prompt.h"
#include "setup/profile/profile.h"

#include <unistd.h>

#define PASSWORD_MAX 1024

struct credential {
    const char *cert; /* each is "" if absent */
    const char *key;
    const char *user;
    const char *password;
};

static const char *variable(const char *name)
{
    const char *value = environment_get(name);
    return value ? value : "";
}

static bool is_empty(const struct credential *who)
{
    return !*who->cert && !*who->key && !*who->user && !*who->password;
}

static bool lists_url(const struct profile *directory, const char *url)
{
    struct slice wanted = slice_str(url);
    wanted.n -= slice_has_suffix(wanted, SLICE_LIT("/"));
    for (size_t i = 0; i < directory->settings.endpoints_n; i++)
        if (slice_eq(directory->settings.endpoints[i], wanted))
            return true;
    return false;
}

/* `directory` is NULL unless the client directory lists the URL. */
static struct credential choose_credential(const struct flag_values *flags,
                                           const struct profile *directory,
                                           struct probe_report *report)
{
    struct credential who = {flag_string(flags, "cert"), flag_string(flags, "key"),
                             flag_string(flags, "user"), flag_string(flags, "password")};
    if (!is_empty(&who))
        return who;
    who = (struct credential){variable("ETCDCTL_CERT"), variable("ETCDCTL_KEY"),
                              variable("ETCDCTL_USER"), variable("ETCDCTL_PASSWORD")};
    if (!is_empty(&who)) {
        probe_report_note(report, "the credential is from the ETCDCTL_ variables");
    } else if (directory) {
        who.cert = directory->cert;
        who.key = directory->key;
        probe_report_note(report, "the credential is from the client directory %s", directory->dir);
    }
    return who;
}

static const char *choose_cas(const struct flag_values *flags, const char *cert,
                              const struct profile *directory, struct arena *arena)
{
    static const char *const names[] = {PROFILE_SERVERS_FILE, "ca.pem"};
    if (*flag_string(flags, "cacert"))
        return flag_string(flags, "cacert");
    if (*variable("ETCDCTL_CACERT"))
        return variable("ETCDCTL_CACERT");
    const char *slash = strrchr(cert, '/');
    for (size_t i = 0; *cert && i < ARRAY_LEN(names); i++) {
        AUTO(mem_free_at)
        char *path = mem_printf("%.*s%s", slash ? (int)(slash - cert + 1) : 0, cert, names[i]);
        if (access(path, R_OK) == 0)
            return arena_string(arena, slice_str(path));
    }
    return directory ? directory->servers : "";
}

static enum rc read_password(struct arena *arena, struct slice *out, struct err *err)
{
    AUTO(secret_buf_fini) struct buf line = {0};
    struct input input = {0};
    secret_buf_reserve(&line, PASSWORD_MAX + 1);
    enum rc rc = isatty(STDIN_FILENO)
                     ? prompt_secret("Password: ", (char *)line.p, PASSWORD_MAX + 1, &line.n)
                     : input_line(&input, true, PASSWORD_MAX, &line, err);
    secret_wipe(&input, sizeof(input));
    *out = arena_copy(arena, text_trim_blanks(buf_slice(&line)));
    if (rc != RC_OK || out->n == 0 || line.n > PASSWORD_MAX)
        return err_set(err, RC_INVALID,
                       "cannot read a password of 1 to %d bytes from standard input: type it "
                       "there, or use --user NAME:PASSWORD",
                       PASSWORD_MAX);
    return RC_OK;
}

static enum rc set_login(const struct credential *who, struct arena *arena,
                         struct probe_etcd_options *opt, struct err *err)
{
    opt->user = slice_str(who->user);
    opt->password = slice_str(who->password);
    if (!*who->cert != !*who->key)
        return err_set(err, RC_INVALID, "a client certificate needs both --cert and --key");
    if (!*who->user && *who->password)
        return err_set(err, RC_INVALID, "--password needs --user");
    if (!*who->user || *who->password)
        return RC_OK;
    if (!strchr(who->user, ':'))
        return read_password(arena, &opt->password, err);
    opt->password = opt->user;
    opt->user = slice_take_until(&opt->password, ':');
    return opt->user.n > 0 ? RC_OK
                           : err_set(err, RC_INVALID, "--user has no name before the colon");
}

int probe_command_etcd(const struct probe_command *c, struct probe_report *report)
{
    static const char *const names[] = {"cert", "key", "user"};
    const struct flag_values *flags = &c->cli->flags;
    /* An unset shell variable must not select another credential. */
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (flag_changed(flags, names[i]) && !*flag_string(flags, names[i]))
            return cli_usage_error(c->cli, "--%s is empty", names[i]);
    AUTO(profile_fini) struct profile profile = {0};
    struct arena arena = {0};
    struct err err = {0};
    bool listed = profile_read(&profile, NULL, NULL) == RC_OK && lists_url(&profile, c->url);
    const struct profile *directory = listed ? &profile : NULL;
    const struct credential who = choose_credential(flags, directory, report);
    struct probe_etcd_options opt = {
        .url = c->url,
        .tls = {.cacert = choose_cas(flags, who.cert, directory, &arena),
                .cert = who.cert,
                .key = who.key,
                .skip_verify = flag_bool(flags, "insecure-skip-tls-verify")},
        .timeout_ms = c->timeout_ms,
        .model = c->file ? &c->file->model : NULL};
    enum rc rc = set_login(&who, &arena, &opt, &err);
    if (rc == RC_OK)
        rc = probe_etcd(c->loop, &opt, report, &err);
    arena_wipe(&arena);
    arena_fini(&arena);
    return rc == RC_OK ? 0 : cli_fail(PROBE_EXIT_UNDECIDED, "%s", err.text);
}
