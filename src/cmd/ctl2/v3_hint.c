/* v3_hint - names the v3 command for a v2 command that found no v2 API. */
#include "cmd/ctl2/inner.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/text/shell_quote.h"
#include "setup/profile/profile.h"

static const struct {
    const char *v2;
    const char *v3;
    bool has_same_args;
} closest[] = {
    {"cluster-health", "endpoint health --cluster"},
    {"exec-watch", "watch KEY -- COMMAND"},
    {"get", "get", true},
    {"ls", "get --prefix --keys-only", true},
    {"member list", "member list"},
    {"mk", "txn --interactive"},
    {"rm", "del", true},
    {"role remove", "role delete", true},
    {"set", "put KEY VALUE"}, /* the value may be a secret, and standard error is often logged */
    {"update", "txn --interactive"},
    {"user remove", "user delete", true},
    {"watch", "watch", true},
};

bool ctl2_is_enrolled(void)
{
    AUTO(profile_fini) struct profile profile = {0};
    return profile_read(&profile, NULL, &(struct err){0}) == RC_OK;
}

static void append_args(const struct ctl2 *c, struct buf *out)
{
    if (c->args_n == 0 && strcmp(c->line.command->is.path, "ls") == 0)
        buf_append_str(out, " /");
    for (size_t i = 0; i < c->args_n && i < c->line.command->takes; i++) {
        AUTO(mem_free_at) char *quoted = shell_word(c->args[i]);
        buf_printf(out, " %s", quoted);
    }
}

void ctl2_suggest_v3(const struct ctl2 *c)
{
    const char *path = c->line.command->is.path;
    const char *api = environment_get("ETCDCTL_API");
    AUTO(buf_fini) struct buf line = {0};
    size_t i = 0;
    while (i < ARRAY_LEN(closest) && strcmp(closest[i].v2, path) != 0)
        i++;
    const bool found = i < ARRAY_LEN(closest);
    buf_printf(&line, "%smoat ctl %s", api && *api ? "ETCDCTL_API=3 " : "",
               found ? closest[i].v3 : "--help");
    if (found && closest[i].has_same_args)
        append_args(c, &line);
    ctl2_print_error(0, "%s\n  %.*s",
                     found                 ? "The closest v3 command is:"
                     : strstr(path, "dir") ? "The v3 API has no directories. To list its commands:"
                                           : "To list the v3 commands:",
                     (int)line.n, (const char *)line.p);
}
