/* The fix for each kind of finding, in the words of authorized_keys and sshd_config. */
#include "access/sshprobe/advice.h"

#include "access/sshprobe/targets.h"
#include "core/base/mem.h"
#include "core/text/shell_quote.h"

#define SAY(c, ...) probe_report_printf((c)->report, __VA_ARGS__)

static const char *key_line(const struct connection *c)
{
    return c->key_line ? c->key_line : "the key's line in authorized_keys";
}

static bool is_hub(const struct connection *c)
{
    return c->kind == SERVER_HUB || c->kind == SERVER_OLD_HUB;
}

static const char *setting(struct connection *c, const char *line)
{
    return SAY(c, "set \"%s\" under \"Match User %s\" in sshd_config", line, c->opt->host->user);
}

const char *advice_for_session(struct connection *c, enum session_right right)
{
    if (right >= SESSION_PTY)
        return SAY(c, "start the options in %s with restrict,port-forwarding", key_line(c));
    if (c->has_command)
        return SAY(c, "the forced command gives this access; %s", setting(c, "MaxSessions 0"));
    return SAY(c, "add command=\"echo 'Port forwarding only'\" to %s, or %s", key_line(c),
               setting(c, "MaxSessions 0"));
}

const char *advice_for_excess(struct connection *c, const struct ssh_forward *f, const char *rule)
{
    const char *option = f->listens ? "permitlisten" : "permitopen";
    if (is_hub(c) && !c->strict) {
        bool unlimited = !rule || strstr(rule, ": no permit");
        return unlimited ? SAY(c, "limit %s in %s (%s=\"none\" allows nothing)", option,
                               key_line(c), option)
                         : SAY(c, "remove or narrow the rule at %s", rule);
    }
    if (f->addr.is_path)
        return SAY(c, "the key can use any Unix socket that its account can; %s",
                   setting(c, "AllowStreamLocalForwarding no"));
    if (target_is_literal(&f->addr))
        return SAY(c, "limit %s in %s to the other addresses", option, key_line(c));
    return SAY(c,
               "the key is not limited to single addresses; list each address as %s=\"HOST:PORT\" "
               "in %s, or %s",
               option, key_line(c),
               setting(c, f->listens ? "AllowTcpForwarding local" : "AllowTcpForwarding remote"));
}

const char *advice_for_exposure(struct connection *c)
{
    return SAY(c, "other machines can connect to the key's listener; %s",
               setting(c, "GatewayPorts no"));
}

const char *advice_for_missing(struct connection *c)
{
    AUTO(mem_free_at) char *file = shell_word(c->opt->file->path);
    return SAY(c, "install the files from: moat access ssh %s --for %s --out DIR", file,
               is_hub(c) && !c->strict ? "hub" : "sshd");
}

const char *advice_for_login(struct connection *c)
{
    return SAY(c, "remove %s, or add the key to a user's ssh: entries", key_line(c));
}
