#include "ssh/config/authorized_keys.h"

#include "core/base/base64.h"
#include "core/base/text.h"
#include "ssh/config/words.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/pattern.h"

#include <ctype.h>
#include <strings.h>

#define BLANKS          " \t"
#define ENVIRONMENT_MAX 1025u /* environment= options per line, as in OpenSSH */
#define TUNNEL_MAX      (INT32_MAX - 2)

struct parser {
    struct sshconf_key_options options;
    bool strict;
    struct arena *arena;
    struct err why;
    unsigned variables;
};

static bool option_is(const char *name, const char *option)
{
    return strcasecmp(name, option) == 0;
}

/* Return the next field, which ends at the first unquoted character from `ends`. Advance *rest past
 * the separators. */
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
    if (option_is(name, "restrict"))
        o->restricted = o->no_port_forwarding = o->no_pty = true;
    else if (option_is(name, "cert-authority"))
        o->cert_authority = true;
    else if (option_is(what, "port-forwarding"))
        o->no_port_forwarding = no;
    else if (option_is(what, "pty"))
        o->no_pty = no;
    else if (option_is(what, "touch-required"))
        o->no_touch_required = no;
    else if (option_is(what, "verify-required"))
        o->verify_required = !no;
    else /* accepted but ignored: the hub does not implement these features */
        return option_is(what, "agent-forwarding") || option_is(what, "X11-forwarding") ||
               option_is(what, "user-rc");
    return true;
}

static enum rc unquote(struct parser *p, const char *name, char *value)
{
    const char *from = value + 1;
    if (*value != '"')
        return err_set(&p->why, RC_INVALID,
                       "missing start quote: expected %.40s=\"...\", with straight quotes", name);
    for (; *from && *from != '"'; from++) {
        from += from[0] == '\\' && from[1] == '"';
        *value++ = *from;
    }
    if (!*from || from[1])
        return err_set(&p->why, RC_INVALID, "missing %s after the value of %.40s",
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

/* Truncate a list of principals at its first empty entry, as sshd does. */
static const char *up_to_empty_entry(struct parser *p, const char *list)
{
    const char *gap = *list == ',' ? list : strstr(list, ",,");
    return gap ? arena_string(p->arena, slice_of(list, (size_t)(gap - list))) : list;
}

static enum rc set_expiry(struct parser *p, const char *value)
{
    uint64_t expiry_s;
    /* moat rejects a date with spaces, but sshd's strptime allows spaces between the numbers. For
     * such a date, return RC_UNSUPPORTED, which means that sshd might accept the line. */
    if (!sshconf_date(value, &expiry_s))
        return err_set(&p->why, strchr(value, ' ') ? RC_UNSUPPORTED : RC_INVALID,
                       "invalid expires time \"%.40s\": expected YYYYMMDD[HHMM[SS]][Z]", value);
    if (p->options.expiry_s == 0 || expiry_s < p->options.expiry_s)
        p->options.expiry_s = expiry_s;
    return RC_OK;
}

/* For a permitopen or permitlisten value that moat rejects, return true if sshd certainly rejects
 * it too. sshd accepts any service name from /etc/services as the port, and does not validate the
 * host. */
static bool fails_in_sshd(enum sshconf_permit_use use, const char *value)
{
    struct slice host;
    const char *port = value;
    uint16_t number;
    if ((use == SSHCONF_TO_OPEN || strchr(value, ':')) &&
        (!sshconf_host_split(value, &host, &port) || !port))
        return true;
    bool may_be_service = strpbrk(port, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") &&
                          !strpbrk(port, ":/, ");
    return !may_be_service && strcmp(port, "*") != 0 && !sshconf_tcp_port(port, &number);
}

static enum rc set_variable(struct parser *p, const char *value)
{
    size_t n = 0;
    while (isalnum((unsigned char)value[n]) || value[n] == '_')
        n++;
    if (n == 0 || value[n] != '=')
        return err_set(&p->why, RC_INVALID,
                       "invalid environment string: expected NAME=VALUE, with only letters, digits "
                       "and _ in NAME");
    /* sshd has the same limit, but counts a repeated variable name only once. So return
     * RC_UNSUPPORTED, which means that sshd might accept the line. */
    if (++p->variables > ENVIRONMENT_MAX)
        return err_set(&p->why, RC_UNSUPPORTED, "too many environment strings: the limit is %u",
                       ENVIRONMENT_MAX);
    return RC_OK;
}

static enum rc add_permit(struct parser *p, enum sshconf_permit_use use, const char *value)
{
    struct sshconf_permits *list = use == SSHCONF_TO_OPEN ? &p->options.open : &p->options.listen;
    const char *name = use == SSHCONF_TO_OPEN ? "permitopen" : "permitlisten";
    uint16_t port;
    if (use == SSHCONF_TO_OPEN && sshconf_tcp_port(value, &port))
        return err_set(&p->why, RC_INVALID,
                       "invalid permission port: permitopen=\"%.20s\" has no host; use "
                       "permitopen=\"localhost:%u\"",
                       value, port);
    if (sshconf_permits_add(list, use, value, p->arena, &p->why) != RC_OK)
        return p->why.rc = fails_in_sshd(use, value) ? RC_INVALID : RC_UNSUPPORTED;
    if (p->strict && list->entries[list->n - 1].kind != SSHCONF_PERMIT_PORT)
        return err_set(&p->why, RC_INVALID,
                       "invalid permission port: OpenSSH does not support %s=\"%s\"; to permit "
                       "nothing, use %s=\"255.255.255.255:9\"",
                       name, value, name);
    return RC_OK;
}

static enum rc set_value(struct parser *p, const char *name, const char *value)
{
    uint32_t device;
    if (option_is(name, "permitopen"))
        return add_permit(p, SSHCONF_TO_OPEN, value);
    if (option_is(name, "permitlisten"))
        return add_permit(p, SSHCONF_TO_LISTEN, value);
    if (option_is(name, "command"))
        return set_once(p, name, value, &p->options.command);
    if (option_is(name, "from"))
        return set_once(p, name, value, &p->options.from);
    if (option_is(name, "principals"))
        return set_once(p, name, up_to_empty_entry(p, value), &p->options.principals);
    if (option_is(name, "expiry-time"))
        return set_expiry(p, value);
    if (option_is(name, "environment"))
        return set_variable(p, value);
    if (option_is(name, "tunnel"))
        return option_is(value, "any") || sshconf_count(value, TUNNEL_MAX, &device)
                   ? RC_OK
                   : err_set(&p->why, RC_INVALID, "invalid tun device");
    return err_set(&p->why, RC_INVALID, "unknown key option \"%.40s\"", name);
}

static enum rc parse_options(struct parser *p, char *text)
{
    enum rc rc = RC_OK;
    while (rc == RC_OK && *text) {
        char *value = take_field(&text, ",");
        const char *name = strsep(&value, "=");
        if (value)
            rc = unquote(p, name, value) == RC_OK ? set_value(p, name, value) : RC_INVALID;
        else if (*name && !set_flag(&p->options, name))
            rc = err_set(&p->why, RC_INVALID, "unknown key option \"%.40s\"", name);
    }
    return rc;
}

/* Run the checks that sshd performs only when it applies a line, not when it parses the line. */
static enum rc check_options(struct parser *p)
{
    const struct sshconf_key_options *o = &p->options;
    if (o->principals && !o->cert_authority)
        return err_set(&p->why, RC_INVALID, "principals on non-CA key: add cert-authority");
    if (o->from && ssh_patterns_have_bad_network(slice_str(o->from)))
        return err_set(&p->why,
                       ssh_patterns_fail_in_sshd(slice_str(o->from)) ? RC_INVALID : RC_UNSUPPORTED,
                       "invalid from criteria \"%.200s\": write networks in CIDR notation, such as "
                       "192.0.2.0/24",
                       o->from);
    return RC_OK;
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
        return err_set(err, RC_MALFORMED,
                       "the key is not in OpenSSH format; convert it with ssh-keygen -i");
    if (slice_has_prefix(line, SLICE_LIT("-----BEGIN")))
        return err_set(err, RC_MALFORMED,
                       "PEM keys are not accepted here; use the contents of the key's .pub file");
    if (hidden && !memchr(line.p, '\t', line.n))
        return err_set(err, RC_MALFORMED, "the line contains %s; retype the line", hidden);
    return err_set(err, RC_MALFORMED,
                   "no key found; expected OPTIONS TYPE BASE64 on one line, with all quotes closed "
                   "and no spaces between the options");
}

/* Decode base64 as strictly as OpenSSH: require the standard alphabet and padding, and require
 * unused bits to be zero. */
static bool decode_key(struct slice text, struct buf *blob)
{
    AUTO(buf_fini) struct buf again = {0};
    if (base64_decode(text, blob) != RC_OK)
        return false;
    base64_encode(buf_slice(blob), &again);
    return slice_eq(buf_slice(&again), text);
}

static enum rc take_key(char **rest, struct buf *blob, struct err *err)
{
    struct ssh_key key;
    const char *type = take_field(rest, BLANKS);
    if (!decode_key(slice_str(take_field(rest, BLANKS)), blob))
        return err_set(err, RC_MALFORMED,
                       "the key is malformed; make sure that the whole key is on one line");
    if (ssh_is_cert(buf_slice(blob)))
        return err_set(err, RC_INVALID,
                       "certificates are not accepted here; list the CA's public key with the "
                       "cert-authority option instead");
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
    char *rest = arena_string(arena, line);
    char *options = begins_with_type(rest) ? NULL : take_field(&rest, BLANKS);
    if (!begins_with_type(rest) || text_hidden(slice_of(rest, strcspn(rest, BLANKS))))
        return explain_no_key(line, err);
    enum rc rc = take_key(&rest, &blob, err);
    if (rc != RC_OK)
        return rc;
    *out = (struct sshconf_authorized){at, p.options, arena_copy(arena, buf_slice(&blob)), rest};
    if (options && (parse_options(&p, options) != RC_OK || check_options(&p) != RC_OK))
        return err_set(err, p.why.rc, "bad key options: %s", p.why.text);
    out->options = p.options;
    return RC_OK;
}

enum rc sshconf_authorized_principal(struct slice line, struct sshconf_at at, bool strict,
                                     struct arena *arena, struct sshconf_authorized *out,
                                     struct err *err)
{
    struct parser p = parser_of(at, strict, arena);
    char *rest = arena_string(arena, line);
    rest[strcspn(rest, "#")] = '\0';
    for (size_t n = strlen(rest); n > 0 && strchr(BLANKS, rest[n - 1]); n--)
        rest[n - 1] = '\0';
    /* As in sshd, the name follows the last space, or else the last tab. */
    const char *gap = strrchr(rest, strchr(rest, ' ') ? ' ' : '\t');
    const char *name = gap ? gap + strspn(gap, BLANKS) : rest;
    if (!*name)
        return err_set(err, RC_MALFORMED, "the line has no certificate principal name");
    *out = (struct sshconf_authorized){at, p.options, arena_copy(arena, slice_str(name)), ""};
    if (gap && parse_options(&p, take_field(&rest, BLANKS)) != RC_OK)
        return err_set(err, p.why.rc, "bad principals options: %s", p.why.text);
    if (p.options.cert_authority)
        return err_set(err, RC_UNSUPPORTED, "cert-authority flag invalid here");
    /* If these checks fail, sshd would still select this line and then refuse the certificate.
     * Return RC_UNSUPPORTED, so that the caller does not use a later line instead. */
    if (check_options(&p) != RC_OK)
        return err_set(err, RC_UNSUPPORTED, "bad principals options: %s", p.why.text);
    out->options = p.options;
    return RC_OK;
}

/* ---- Warnings about ineffective options ---- */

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
                         "\"%.*s\" in from= never matches, because client host names are not "
                         "looked up; list IP addresses, without spaces",
                         (int)one.n, (const char *)one.p);
    }
    if (!admits)
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "from= never matches, because it has only negated patterns; add a positive "
                     "pattern, such as *");
}

void sshconf_authorized_review(const struct sshconf_authorized *line, struct sshconf_notes *notes)
{
    const struct sshconf_key_options *o = &line->options;
    if (o->no_port_forwarding && (permits_something(&o->open) || permits_something(&o->listen)))
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "%s has no effect: forwarding is disabled for this key; %s",
                     permits_something(&o->open) ? "permitopen" : "permitlisten",
                     o->restricted ? "add port-forwarding after restrict"
                                   : "remove no-port-forwarding");
    sshconf_permits_review(&o->open, SSHCONF_TO_OPEN, notes);
    if (o->from)
        review_from(line, notes);
    if (strstr(line->comment, " AAAA"))
        sshconf_note(
            notes, SSHCONF_WARNING, line->at,
            "this key's comment contains a second key; move the second key to its own line");
    else if (strstr(line->comment, "=\""))
        sshconf_note(notes, SSHCONF_WARNING, line->at,
                     "options after the key are treated as a comment and restrict nothing; move "
                     "them before the key");
}

/* ---- Forced commands ---- */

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
    struct slice notice = slice_of(command + 1, strcspn(command + 1, "'"));
    command += 1 + notice.n;
    if (!skip(&command, "'") || (skip(&command, ";") && !skip(&command, "exit")) || *command)
        return false;
    *text = notice;
    return true;
}
