/* env - `moat ctl env` prints the user's saved connection settings (the client directory) as
 * ETCDCTL_ environment variables. */
#include "cmd/ctl/print.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/text/json_write.h"
#include "core/text/shell_quote.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/places.h"

#include <stdlib.h>

static char *value_of(struct ctl *ctl, const char *flag)
{
    const char *text =
        flag_value_text(flag_find(&ctl->choice.values, slice_str(flag)), &ctl->arena);
    return *text && strcmp(flag, "endpoints") != 0 ? places_absolute(text) : mem_strdup(text);
}

/* ETCDCTL_API is not printed: API version 3 is the default since etcdctl 3.4, and etcdctl 3.6 warns
 * if the variable is set. */
static void print_variables(struct ctl *ctl, const char *tunnel, bool json)
{
    static const char *const flags[] = {"endpoints", "cacert", "cert", "key"};
    struct buf out = {0};
    struct json_writer w = json ? json_begin(&out, JSON_GO) : (struct json_writer){0};
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        AUTO(buf_fini) struct buf name = {0};
        AUTO(mem_free_at)
        char *value = i == 0 && *tunnel ? mem_strdup(tunnel) : value_of(ctl, flags[i]);
        AUTO(mem_free_at) char *word = shell_word(value);
        environment_name(&ctl_program, flags[i], &name);
        buf_append_u8(&name, '\0');
        if (json)
            JSON_PUT(&w, (const char *)name.p, STR(value));
        else
            buf_printf(&out, "export %s=%s\n", name.p, word);
    }
    if (json)
        json_finish_line(&w);
    print_buf(&out);
}

static const char *local_urls(const struct profile *p, struct arena *arena)
{
    struct url_list urls = local_ports_urls(p, arena);
    const char *text = urls.n > 0 ? "" : profile_tunnel_urls(&p->settings, arena);
    for (size_t i = 0; i < urls.n; i++)
        text = arena_printf(arena, "%s%s%s", text, i > 0 ? "," : "", urls.v[i].p);
    return text;
}

static int no_directory(const struct connect_directory *use)
{
    if (use->unused.rc != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", use->unused.text);
    if (use->profile.settings.endpoints_n > 0 || !use->profile.dir)
        return cli_fail(EXIT_ERROR, "there is no client directory for these endpoints");
    return cli_fail(EXIT_ERROR,
                    "there is no client directory in %s; run `moat invite --user NAME` on the "
                    "machine with the CA, and then the printed `moat join` command here",
                    use->profile.dir);
}

/* This command ignores the ETCDCTL_ variables. They may come from an earlier `moat ctl env` for a
 * different cluster. */
int cmd_env(struct ctl *ctl)
{
    const char *format = flag_string(ctl->flags, "write-out");
    const struct connect_sources sources = {.flags = ctl->flags};
    struct err err = {0};
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "env command does not accept any arguments");
    if (strcmp(format, "simple") != 0 && strcmp(format, "json") != 0)
        return cli_fail(EXIT_BAD_FEATURE, "unsupported output format");
    if (connect_resolve(&sources, &connect_policy_no_variables, &ctl->choice, &err) != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", err.text);
    if (!ctl->choice.directory.applies)
        return no_directory(&ctl->choice.directory);
    bool uses_ssh = *flag_string(&ctl->choice.values, "ssh-url");
    const char *tunnel = uses_ssh && !flag_changed(ctl->flags, "endpoints")
                             ? local_urls(&ctl->choice.directory.profile, &ctl->arena)
                             : "";
    print_variables(ctl, tunnel, strcmp(format, "json") == 0);
    if (ctl->choice.directory.profile.routed && !*tunnel)
        ctl_explain(ctl, "these endpoints are reached through SSH, which the real etcdctl cannot "
                         "do; to get a local port, run: moat join --ssh --listen 12379");
    else if (uses_ssh && !*tunnel)
        ctl_explain(ctl, "these endpoints are reached through SSH, which the real etcdctl cannot "
                         "do; forward their ports with `moat tunnel`, or add --listen PORT to the "
                         "`moat join` command from `moat invite --ssh`");
    if (uses_ssh)
        /* Keep ctl_main from renewing the client certificate after this command. The renewal would
         * need an SSH session, which this command has not opened. */
        ctl->choice.directory.identity = false;
    return EXIT_OK;
}
