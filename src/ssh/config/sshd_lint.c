#include "ssh/config/sshd_lint.h"

#include <stdio.h>

static bool is_restrictive(const struct sshconf_permits *list)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct sshconf_permit *p = &list->entries[i];
        if (p->kind == SSHCONF_PERMIT_ANY || (!p->literal && strcmp(p->name, "*") == 0))
            return false;
    }
    return list->n > 0;
}

static bool name_key_if(const struct sshd_lint_case *c, bool found, struct rule_values *words)
{
    snprintf(words->who, sizeof(words->who), "%s",
             c->key.at.file ? "this key" : "a key without options");
    return found;
}

static bool has_shell(const void *subject, struct rule_values *words)
{
    const struct sshd_lint_case *c = subject;
    return name_key_if(c,
                       !c->key.options.command && !c->rules->force_command.value &&
                           !c->has_no_shell && c->rules->max_sessions.value > 0,
                       words);
}

static bool opens_anything(const void *subject, struct rule_values *words)
{
    const struct sshd_lint_case *c = subject;
    if (c->rules->allow_stream_local_forwarding.value & SSHCONF_ALLOW_LOCAL)
        snprintf(words->got, sizeof(words->got), ", and any Unix socket that its account may use");
    return name_key_if(c,
                       c->rules->allow_tcp_forwarding.value & SSHCONF_ALLOW_LOCAL &&
                           !is_restrictive(&c->key.options.open) &&
                           !is_restrictive(&c->rules->permit_open),
                       words);
}

static bool chooses_its_port(const struct sshd_lint_case *c)
{
    return c->rules->allow_tcp_forwarding.value & SSHCONF_ALLOW_REMOTE &&
           !is_restrictive(&c->key.options.listen);
}

static bool takes_any_port(const void *subject, struct rule_values *words)
{
    const struct sshd_lint_case *c = subject;
    return name_key_if(c, chooses_its_port(c) && !is_restrictive(&c->rules->permit_listen), words);
}

static bool shares_ports(const void *subject, struct rule_values *words)
{
    const struct sshd_lint_case *c = subject;
    const struct sshconf_permits *list = &c->rules->permit_listen;
    return name_key_if(c,
                       c->has_neighbours && chooses_its_port(c) && is_restrictive(list) &&
                           list->entries[0].kind != SSHCONF_PERMIT_NONE,
                       words);
}

static bool binds_any_socket(const void *subject, struct rule_values *words)
{
    const struct sshd_lint_case *c = subject;
    return name_key_if(c, c->rules->allow_stream_local_forwarding.value & SSHCONF_ALLOW_REMOTE,
                       words);
}

static const struct diag_rule rules[] = {
    {"ssh-leak-shell", has_shell,
     "{who} still gets a shell, from which it can reach every port, including other keys' tunnels",
     "forwarding restrictions do not apply to commands",
     "add command=\"echo 'Port forwarding only'\" to the key, or a ForceCommand to sshd_config", 1,
     true},
    {"ssh-leak-open", opens_anything, "{who} can still reach any host's port with -L{got}",
     "only permitopen, PermitOpen and AllowTcpForwarding limit local forwards",
     "add permitopen=\"HOST:PORT\" to the key (255.255.255.255:9 for none), or "
     "\"AllowTcpForwarding remote\" to sshd_config",
     1, true},
    {"ssh-leak-listen", takes_any_port,
     "{who} can still listen on any port with -R, and take over another key's port when that key "
     "disconnects",
     "only permitlisten, PermitListen and AllowTcpForwarding limit remote forwards",
     "add permitlisten=\"PORT\" to the key (255.255.255.255:9 for none), or "
     "\"AllowTcpForwarding local\" to sshd_config",
     1, true},
    {"ssh-leak-shared-port", shares_ports,
     "{who} can listen on every PermitListen port, including another key's when that key "
     "disconnects",
     "sshd gives a remote forwarding port to the first client that requests it",
     "give each key its own permitlisten option", 1, true},
    {"ssh-leak-socket", binds_any_socket,
     "{who} can still listen with -R on any socket that its account may bind",
     "permitlisten and PermitListen do not limit Unix sockets",
     "add \"AllowStreamLocalForwarding no\" to sshd_config", 1, true},
};

/* Return the location of a line which shows that the administrator meant to restrict this key. The
 * result's `file` is NULL if there is no such line. */
static struct sshconf_at confined_at(const struct sshd_lint_case *c)
{
    const struct sshconf_key_options *o = &c->key.options;
    const struct sshconf_rules *r = c->rules;
    if (o->restricted || o->command || o->open.n > 0 || o->listen.n > 0)
        return c->key.at;
    if (r->force_command.value)
        return r->force_command.at;
    if (is_restrictive(&r->permit_open))
        return r->permit_open.at;
    if (is_restrictive(&r->permit_listen))
        return r->permit_listen.at;
    if (r->allow_tcp_forwarding.value != (SSHCONF_ALLOW_LOCAL | SSHCONF_ALLOW_REMOTE))
        return r->allow_tcp_forwarding.at;
    return c->has_no_shell ? c->key.at : (struct sshconf_at){0};
}

static bool is_known(const struct rule_report *r, const struct diag_rule *rule, const char *where)
{
    for (size_t i = 0; i < r->n; i++)
        if (r->v[i].rule == rule && strcmp(r->v[i].where, where) == 0)
            return true;
    return false;
}

void sshd_lint_check(const struct sshd_lint_case *c, struct rule_report *out)
{
    char where[SSHCONF_WHERE_MAX];
    struct sshconf_at at = confined_at(c);
    if (!at.file || c->key.options.no_port_forwarding || c->rules->disable_forwarding.value)
        return;
    sshconf_where(c->key.at.file ? c->key.at : at, where);
    for (size_t i = 0; i < ARRAY_LEN(rules); i++)
        /* A global sshd_config line is checked again for each Match block. Report each of its
         * findings only once. */
        if (c->key.at.file || !is_known(out, &rules[i], where))
            (void)rule_apply(&rules[i], 1, 1, c, where, out);
}
