#include "sshconf/authorized_keys.h"

#include "base/base64.h"
#include "base/text.h"
#include "ssh/algorithms.h"
#include "ssh/cert.h"
#include "ssh/pattern.h"
#include "sshconf/words.h"

#include <strings.h>

#define BLANKS " \t"

struct parser {
    struct sshconf_key_options options;
    bool strict;
    struct arena *arena;
    struct err why;
};

static bool is(const char *name, const char *option)
{
    return strcasecmp(name, option) == 0;
}

/* End a field at the first of these characters outside quotes, and step behind it. */
static char *take_field(char **rest, const char *ends)
{
    char *field = *rest;
    char *at = field;
    for (bool quoted = false; *at && (quoted || !strchr(ends, *at)); at++) {
        if (at[0] == '\\' && at[1] == '"')
            at++;
        else if (*at == '"')
            quoted = !quoted;
    }
    *rest = at + strspn(at, ends);
    *at = '\0';
    return field;
}

/* ---- Options ---- */

static bool set_flag(struct sshconf_key_options *o, const char *name)
{
    bool no = strncasecmp(name, "no-", 3) == 0;
    const char *what = no ? name + 3 : name;
    if (is(name, "restrict"))
        o->restricted = o->no_port_forwarding = o->no_pty = true;
    else if (is(name, "cert-authority"))
        o->cert_authority = true;
    else if (is(what, "port-forwarding"))
        o->no_port_forwarding = no;
    else if (is(what, "pty"))
        o->no_pty = no;
    else if (is(what, "touch-required"))
        o->no_touch_required = no;
    else if (is(what, "verify-required"))
        o->verify_required = !no;
    else /* a hub has none of these, whatever the line says */
        return is(what, "agent-forwarding") || is(what, "X11-forwarding") || is(what, "user-rc");
    return true;
}

static enum rc unquote(struct parser *p, const char *name, char *value)
{
    const char *from = value + 1;
    if (*value != '"')
        return err_set(&p->why, RC_INVALID,
                       "missing start quote: write %.40s=\"...\", with straight quotes", name);
    for (; *from && *from != '"'; from++) {
        from += from[0] == '\\' && from[1] == '"';
        *value++ = *from;
    }
    if (!*from || from[1])
        return err_set(&p->why, RC_INVALID, "missing %s behind the value of %.40s",
                       *from ? "comma" : "end quote", name);
    *value = '\0';
    return RC_OK;
}

static enum rc set_once(struct parser *p, const char *name, const char *value, const char **out)
{
    if (*out)
        return err_set(&p->why, RC_INVALID, "multiple \"%s\" clauses", name);
    *out = value;
    return RC_OK;
}

static enum rc set_expiry(struct parser *p, const char *value)
{
    uint64_t expiry_s;
    if (!sshconf_date(value, &expiry_s))
        return err_set(&p->why, RC_INVALID,
                       "invalid expires time \"%.40s\": write YYYYMMDD[HHMM[SS]][Z]", value);
    if (p->options.expiry_s == 0 || expiry_s < p->options.expiry_s)
        p->options.expiry_s = expiry_s;
    return RC_OK;
}

static enum rc add_permit(struct parser *p, enum sshconf_permit_use use, const char *value)
{
    struct sshconf_permits *list = use == SSHCONF_TO_OPEN ? &p->options.open : &p->options.listen;
    const char *name = use == SSHCONF_TO_OPEN ? "permitopen" : "permitlisten";
    uint16_t port;
    if (use == SSHCONF_TO_OPEN && sshconf_tcp_port(value, &port))
        return err_set(&p->why, RC_INVALID,
                       "invalid permission port: permitopen=\"%.20s\" has no host; write "
                       "permitopen=\"localhost:%u\"",
                       value, port);
    if (sshconf_permits_add(list, use, value, p->arena, &p->why) != RC_OK)
        return p->why.rc;
    if (p->strict && list->entries[list->n - 1].kind != SSHCONF_PERMIT_PORT)
        return err_set(&p->why, RC_INVALID,
                       "invalid permission port: OpenSSH does not know %s=\"%s\"; write "
                       "%s=\"255.255.255.255:9\" to permit nothing",
                       name, value, name);
    return RC_OK;
}

static enum rc set_value(struct parser *p, const char *name, const char *value)
{
    uint32_t device;
    if (is(name, "permitopen"))
        return add_permit(p, SSHCONF_TO_OPEN, value);
    if (is(name, "permitlisten"))
        return add_permit(p, SSHCONF_TO_LISTEN, value);
    if (is(name, "command"))
        return set_once(p, name, value, &p->options.command);
    if (is(name, "from"))
        return set_once(p, name, value, &p->options.from);
    if (is(name, "principals"))
        return set_once(p, name, value, &p->options.principals);
    if (is(name, "expiry-time"))
        return set_expiry(p, value);
    if (is(name, "environment"))
        return *value != '=' && strchr(value, '=')
                   ? RC_OK
                   : err_set(&p->why, RC_INVALID, "invalid environment string");
    if (is(name, "tunnel"))
        return is(value, "any") || sshconf_count(value, INT32_MAX, &device)
                   ? RC_OK
                   : err_set(&p->why, RC_INVALID, "invalid tun device");
    return err_set(&p->why, RC_INVALID, "unknown key option \"%.40s\"", name);
}

static enum rc parse_options(struct parser *p, char *text)
{
    const struct sshconf_key_options *o = &p->options;
    enum rc rc = RC_OK;
    while (rc == RC_OK && *text) {
        char *value = take_field(&text, ",");
        const char *name = strsep(&value, "=");
        if (value)
            rc = unquote(p, name, value) == RC_OK ? set_value(p, name, value) : RC_INVALID;
        else if (*name && !set_flag(&p->options, name))
            rc = err_set(&p->why, RC_INVALID, "unknown key option \"%.40s\"", name);
    }
    if (rc == RC_OK && o->principals && !o->cert_authority)
        return err_set(&p->why, RC_INVALID, "principals on non-CA key: add cert-authority");
    if (rc == RC_OK && o->from && ssh_patterns_have_bad_network(slice_str(o->from)))
        return err_set(&p->why, RC_INVALID,
                       "invalid from criteria \"%.200s\": a network is written as 192.0.2.0/24",
                       o->from);
    return rc;
}

static struct parser parser_of(struct sshconf_at at, bool strict, struct arena *arena)
{
    return (struct parser){{.open.at = at, .listen.at = at}, strict, arena};
}

/* ---- Lines ---- */

static bool begins_with_type(const char *text)
{
    static const char *const families[] = {"ssh-", "ecdsa-", "sk-", "rsa-"};
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        if (strncmp(text, families[i], strlen(families[i])) == 0)
            return true;
    return false;
}

static enum rc explain_no_key(struct slice line, struct err *err)
{
    const char *hidden = text_hidden(line);
    if (slice_has_prefix(line, SLICE_LIT("---- BEGIN SSH2")))
        return err_set(err, RC_MALFORMED, "this key is in another format: see ssh-keygen -i");
    if (slice_has_prefix(line, SLICE_LIT("-----BEGIN")))
        return err_set(err, RC_MALFORMED, "a key in PEM does not belong here: take its .pub file");
    if (hidden && !memchr(line.p, '\t', line.n))
        return err_set(err, RC_MALFORMED, "the line has %s in it: type it anew", hidden);
    return err_set(err, RC_MALFORMED,
                   "no key is found: write OPTIONS TYPE BASE64 on one line, with each quote closed "
                   "and no space between the options");
}

static enum rc take_key(char **rest, struct buf *blob, struct err *err)
{
    struct ssh_key key;
    const char *type = take_field(rest, BLANKS);
    if (base64_decode(slice_str(take_field(rest, BLANKS)), blob) != RC_OK)
        return err_set(err, RC_MALFORMED, "the key is damaged: put all of it on one line");
    if (ssh_is_cert(buf_slice(blob)))
        return err_set(
            err, RC_INVALID,
            "a certificate does not belong here: put its CA's key behind cert-authority");
    enum rc rc = ssh_key_parse(buf_slice(blob), &key, err);
    if (rc == RC_OK && strcmp(type, key.type->name) != 0 &&
        !ssh_algorithm_fits(type, buf_slice(blob)))
        return err_set(err, RC_MALFORMED, "the key is of type %s, not %.40s", key.type->name, type);
    return rc;
}

enum rc sshconf_authorized_key(struct slice line, struct sshconf_at at, bool strict,
                               struct arena *arena, struct sshconf_authorized *out, struct err *err)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct parser p = parser_of(at, strict, arena);
    char *rest = sshconf_keep(arena, line);
    char *options = begins_with_type(rest) ? NULL : take_field(&rest, BLANKS);
    if (!begins_with_type(rest) || text_hidden(slice_of(rest, strcspn(rest, BLANKS))))
        return explain_no_key(line, err);
    enum rc rc = take_key(&rest, &blob, err);
    if (rc != RC_OK)
        return rc;
    *out = (struct sshconf_authorized){at, p.options, arena_copy(arena, buf_slice(&blob)), rest};
    if (options && parse_options(&p, options) != RC_OK)
        return err_set(err, p.why.rc, "bad key options: %s", p.why.text);
    out->options = p.options;
    return RC_OK;
}

enum rc sshconf_authorized_principal(struct slice line, struct sshconf_at at, bool strict,
                                     struct arena *arena, struct sshconf_authorized *out,
                                     struct err *err)
{
    struct parser p = parser_of(at, strict, arena);
    char *rest = sshconf_keep(arena, line);
    rest[strcspn(rest, "#")] = '\0';
    char *first = take_field(&rest, BLANKS);
    struct slice name = text_trim_blanks(slice_str(*rest ? rest : first));
    if (name.n == 0)
        return err_set(err, RC_MALFORMED, "there is no principal");
    *out = (struct sshconf_authorized){at, p.options, name, ""};
    if (*rest && parse_options(&p, first) != RC_OK)
        return err_set(err, p.why.rc, "bad principals options: %s", p.why.text);
    if (p.options.cert_authority)
        return err_set(err, RC_INVALID, "cert-authority flag invalid here");
    out->options = p.options;
    return RC_OK;
}

/* ---- Review ---- */

static bool permits_something(const struct sshconf_permits *list)
{
    for (size_t i = 0; i < list->n; i++)
        if (list->entries[i].kind != SSHCONF_PERMIT_NONE)
            return true;
    return false;
}

static void review_from(const struct sshconf_authorized *line, struct sshconf_notes *notes)
{
    struct slice list = slice_str(line->options.from);
    bool admits = false;
    for (struct slice one; ssh_names_next(&list, &one);) {
        admits = admits || !slice_has_prefix(one, SLICE_LIT("!"));
        if (!memchr(one.p, ':', one.n) && strspn((const char *)one.p, "!0123456789./*?") < one.n)
            sshconf_note(notes, SSHCONF_WARNING, line->at,
                         "\"%.*s\" in from= matches nobody, since clients' names are not looked "
                         "up: write addresses, without spaces",
                         (int)one.n, (const char *)one.p);
    }
    if (!admits)
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "from= matches nobody: beside what it excludes it needs a pattern, such as *");
}

void sshconf_authorized_review(const struct sshconf_authorized *line, struct sshconf_notes *notes)
{
    const struct sshconf_key_options *o = &line->options;
    if (o->no_port_forwarding && (permits_something(&o->open) || permits_something(&o->listen)))
        sshconf_note(notes, SSHCONF_WARNING, line->at, "%s has no effect: forwarding is off; %s",
                     permits_something(&o->open) ? "permitopen" : "permitlisten",
                     o->restricted ? "add port-forwarding behind restrict"
                                   : "remove no-port-forwarding");
    sshconf_permits_review(&o->open, SSHCONF_TO_OPEN, notes);
    if (o->from)
        review_from(line, notes);
    if (strstr(line->comment, " AAAA"))
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "a second key stands in this key's comment: give it a line of its own");
    else if (strstr(line->comment, "=\""))
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "options behind the key are a comment, and restrict nothing: put them first");
}

/* ---- Commands ---- */

static bool skip(const char **text, const char *word)
{
    if (strncmp(*text, word, strlen(word)) != 0)
        return false;
    *text += strlen(word);
    *text += strspn(*text, BLANKS);
    return true;
}

bool sshconf_command_echoes(const char *command, struct slice *text)
{
    if (!command || !skip(&command, "echo ") || *command != '\'')
        return false;
    struct slice said = slice_of(command + 1, strcspn(command + 1, "'"));
    command += 1 + said.n;
    if (!skip(&command, "'") || (skip(&command, ";") && !skip(&command, "exit")) || *command)
        return false;
    *text = said;
    return true;
}
