#include "ssh/policy/gate.h"

#include "core/base/text.h"

#include <stdarg.h>
#include <stdio.h>

static bool listens(const struct permit_gate *g)
{
    return g->use == SSHCONF_TO_LISTEN;
}

static const struct sshconf_permits *key_list(const struct permit_gate *g)
{
    return listens(g) ? &g->login->options.listen : &g->login->options.open;
}

bool permit_gate_has_line(const struct permit_gate *g)
{
    const struct permit_login *l = g->login;
    const char *cas = l->rules.trusted_user_ca_keys.value;
    return !l->ca_fingerprint[0] || !cas || !l->at.file || strcmp(l->at.file, cas) != 0;
}

const char *permit_gate_file(const struct permit_gate *g)
{
    const char *path = g->login->at.file ? g->login->at.file : "authorized_keys";
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* ---- Verdicts ---- */

static PRINTF(3, 0) void write_line(char *out, size_t max, const char *fmt, va_list args)
{
    char raw[2 * PERMIT_TEXT_MAX];
    vsnprintf(raw, sizeof(raw), fmt, args);
    text_show(slice_str(raw), out, max);
}

void permit_gate_cite(const struct permit_gate *g, struct sshconf_at at, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    write_line(g->verdict->rule, PERMIT_RULE_MAX, fmt, args);
    va_end(args);
    g->verdict->at = at;
}

void permit_gate_cite_key(const struct permit_gate *g)
{
    const struct sshconf_permits *list = key_list(g);
    const char *option = listens(g) ? "permitlisten" : "permitopen";
    if (list->n == 0)
        permit_gate_cite(g, g->login->at, "no %s", option);
    else if (g->by_key.fit != PERMIT_MISSES)
        permit_gate_cite(g, g->login->at, "%s=\"%s\"", option, g->by_key.text);
    else
        permit_gate_cite(g, g->login->at, "%s=\"%s\"%s", option, list->entries[0].text,
                         list->n > 1 ? ",..." : "");
}

bool permit_gate_allow(const struct permit_gate *g, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    write_line(g->verdict->text, PERMIT_TEXT_MAX, fmt, args);
    va_end(args);
    g->verdict->allowed = true;
    return true;
}

bool permit_gate_refuse(const struct permit_gate *g, enum permit_cause cause, const char *fmt, ...)
{
    struct permit_verdict *v = g->verdict;
    AUTO(buf_fini) struct buf text = {0};
    char fix[PERMIT_TEXT_MAX];
    char where[SSHCONF_WHERE_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(fix, sizeof(fix), fmt, args);
    va_end(args);
    if (listens(g) && cause == PERMIT_SWITCHED_OFF)
        buf_printf(&text, "Server has disabled %s forwarding. ",
                   g->asked.is_path ? "streamlocal" : "port");
    /* Put the suggested fix before the rule's location, so that the fix survives if the line is
     * truncated. */
    buf_printf(&text, "open failed: %s (%s: %s)", fix, sshconf_where(v->at, where), v->rule);
    text_show(buf_slice(&text), v->text, sizeof(v->text));
    v->allowed = false;
    v->cause = cause;
    return false;
}

bool permit_gate_refuse_generated(const struct permit_gate *g)
{
    if (g->login->is_enrolled)
        return permit_gate_refuse(g, PERMIT_BY_RULE,
                                  "the invitation of %s does not include %.100s; ask the hub's "
                                  "administrator for a new invitation",
                                  g->login->comment, g->shown);
    return permit_gate_refuse(g, PERMIT_BY_RULE,
                              "key %s may not %s %.100s; add the address to the key's %s list in "
                              "the access file, and run \"moat access ssh\" again",
                              g->login->fingerprint, listens(g) ? "listen on" : "connect to",
                              g->shown, listens(g) ? "listen" : "reach");
}

/* ---- On/off settings ---- */

static bool pass_direction(const struct permit_gate *g, const char *keyword,
                           const struct sshconf_number *allow)
{
    if (allow->value & (listens(g) ? SSHCONF_ALLOW_REMOTE : SSHCONF_ALLOW_LOCAL))
        return true;
    const char *other = listens(g) ? "local" : "remote";
    permit_gate_cite(g, allow->at, "%s %s", keyword, allow->value ? other : "no");
    return permit_gate_refuse(g, PERMIT_SWITCHED_OFF,
                              "%s forwarding is disabled: to allow %s, set \"%s yes\" in the hub's "
                              "configuration, globally or in a first \"Match User %s\" block",
                              listens(g) ? "remote" : "local", g->shown, keyword,
                              g->login->account);
}

static bool pass_switches(const struct permit_gate *g)
{
    const struct permit_login *l = g->login;
    const struct sshconf_rules *r = &l->rules;
    if (r->disable_forwarding.value) {
        permit_gate_cite(g, r->disable_forwarding.at, "DisableForwarding yes");
        return permit_gate_refuse(g, PERMIT_SWITCHED_OFF,
                                  "all forwarding is disabled, regardless of other settings: set "
                                  "\"DisableForwarding no\" in the hub's configuration");
    }
    if (l->options.no_port_forwarding && !permit_gate_has_line(g)) {
        permit_gate_cite(g, l->at, "no-port-forwarding");
        return permit_gate_refuse(g, PERMIT_SWITCHED_OFF,
                                  "this key may not forward: its certificate lacks "
                                  "permit-port-forwarding; sign the key again with that extension");
    }
    if (l->options.no_port_forwarding) {
        permit_gate_cite(g, l->at, "%s", l->options.restricted ? "restrict" : "no-port-forwarding");
        return permit_gate_refuse(
            g, PERMIT_SWITCHED_OFF,
            "this key may not forward: append port-forwarding,%s=\"%s\" to its options in "
            "authorized_keys%s",
            listens(g) ? "permitlisten" : "permitopen", g->shown,
            l->ca_fingerprint[0] ? "; its certificate also needs permit-port-forwarding" : "");
    }
    if (g->asked.is_path &&
        !pass_direction(g, "AllowStreamLocalForwarding", &r->allow_stream_local_forwarding))
        return false;
    /* As in sshd, AllowTcpForwarding also applies to Unix sockets. */
    return pass_direction(g, "AllowTcpForwarding", &r->allow_tcp_forwarding);
}

/* ---- Validating the requested address ---- */

/* Reject host names and paths with quotes or wildcards. Denial messages repeat the name in a
 * configuration line that an administrator may copy, so the name must not be able to close the
 * quotes or act as a pattern. */
static bool pass_name(struct permit_gate *g)
{
    struct address *p = &g->asked;
    bool everywhere = !p->name[0] || strcmp(p->name, "*") == 0;
    if (p->is_path && !permit_name(p, p)) {
        permit_gate_cite(g, g->login->at, "socket paths must be absolute");
        return permit_gate_refuse(g, PERMIT_BY_RULE,
                                  "use the absolute path of the socket, without ~ or ..");
    }
    if (everywhere ? listens(g) : !strpbrk(p->name, p->is_path ? "\"'\\*?" : "\"'\\*?/ "))
        return true;
    permit_gate_cite(g, g->login->at, "a forward must name a single address");
    return permit_gate_refuse(g, PERMIT_BY_RULE,
                              "use a host name such as localhost, without quotes or wildcards");
}

static void show(struct permit_gate *g)
{
    struct address addr = g->asked;
    if (!g->hub->strict)
        address_normalize(&addr);
    if (!addr.name[0])
        snprintf(addr.name, sizeof(addr.name), "*");
    address_format(&addr, g->shown);
    if (listens(g) && !addr.is_path && addr.port == 0)
        g->shown[strlen(g->shown) - 1] = '*';
}

/* ---- Permit lists ---- */

static bool has_every_port(const struct sshconf_permits *list)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct sshconf_permit *p = &list->entries[i];
        if (p->kind == SSHCONF_PERMIT_ANY ||
            (p->kind == SSHCONF_PERMIT_PORT && !p->literal && strcmp(p->name, "*") == 0))
            return true;
    }
    return false;
}

/* Return true if --strict-openssh is set and sshd would allow this Unix socket path. sshd has no
 * permit lists for sockets: it listens on any path, and connects to any path if `list` has "any" or
 * the host "*". */
static bool sshd_passes_path(const struct permit_gate *g, const struct sshconf_permits *list)
{
    return g->hub->strict && g->asked.is_path && (listens(g) || has_every_port(list));
}

static bool pass_ceiling(struct permit_gate *g)
{
    const struct sshconf_rules *r = &g->login->rules;
    const struct sshconf_permits *list = listens(g) ? &r->permit_listen : &r->permit_open;
    const struct sshconf_permits *paths =
        listens(g) ? &r->permit_stream_local_listen : &r->permit_stream_local_open;
    const char *for_paths = listens(g) ? "PermitStreamLocalListen" : "PermitStreamLocalOpen";
    bool path = g->asked.is_path && !g->hub->strict;
    g->keyword = listens(g) ? "PermitListen" : "PermitOpen";
    if (path && paths->n > 0) {
        list = paths;
        g->keyword = for_paths;
    }
    g->ceiling_at = list->at;
    g->by_ceiling = permit_match_list(list, g->use, g->hub->strict, &g->asked);
    if (list->n == 0 || g->by_ceiling.fit != PERMIT_MISSES || has_every_port(list) ||
        sshd_passes_path(g, list))
        return true;
    permit_gate_cite(g, list->at, "%s %s%s", g->keyword, list->entries[0].text,
                     list->n > 1 ? " ..." : "");
    const char *entry = path ? g->asked.name : g->asked.is_path ? "any" : g->shown;
    const char *quote = strchr(entry, ' ') ? "'" : ""; /* quote a path with spaces */
    return permit_gate_refuse(
        g, PERMIT_BY_RULE,
        "the hub's configuration denies this address to all keys, even with a grant; to allow the "
        "address, set \"%s %s%s%s\". Only the first such line is used, so list all addresses on it",
        path ? for_paths : g->keyword, quote, entry, quote);
}

bool permit_gate_pass(struct permit_gate *g)
{
    if (!pass_name(g))
        return false;
    show(g);
    g->by_key = permit_match_list(key_list(g), g->use, g->hub->strict, &g->asked);
    return pass_switches(g) && pass_ceiling(g);
}

bool permit_gate_key_passes(const struct permit_gate *g)
{
    const struct sshconf_permits *list = key_list(g);
    return list->n == 0 || g->by_key.fit != PERMIT_MISSES || sshd_passes_path(g, list);
}

bool permit_gate_is_one_way(const struct permit_gate *g)
{
    const struct sshconf_key_options *o = &g->login->options;
    const struct sshconf_permits *other = listens(g) ? &o->open : &o->listen;
    if (g->hub->strict || key_list(g)->n > 0 || !(o->restricted || o->command))
        return false;
    for (size_t i = 0; i < other->n; i++)
        if (!permit_is_nowhere(&other->entries[i]))
            return true;
    return false;
}
