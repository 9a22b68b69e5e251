#include "ssh/config/forward.h"

#include "core/base/buf.h"
#include "ssh/proto/pattern.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define PARTS_MAX 4
#define TEXT_MAX  ((size_t)PARTS_MAX * ADDRESS_TEXT_MAX)

struct parts {
    struct slice at[PARTS_MAX];
    size_t n;
    char text[TEXT_MAX]; /* storage for the slices in `at` */
};

static bool split(const char *text, struct parts *out)
{
    char *to = out->text;
    if (strlen(text) >= sizeof(out->text))
        return false;
    for (out->n = 0; out->n < PARTS_MAX; text++) {
        const char *begin = to;
        bool bracket = *text == '[';
        for (text += bracket; *text && *text != (bracket ? ']' : ':'); text++) {
            text += !bracket && *text == '\\' && text[1];
            *to++ = *text;
        }
        out->at[out->n++] = slice_of(begin, (size_t)(to - begin));
        if (bracket && *text++ != ']')
            return false;
        if (*text != ':' || !text[1]) /* ssh ignores a colon at the end */
            return *text == '\0' || *text == ':';
    }
    return false;
}

/* Append the text with each ${NAME} expanded, followed by a NUL byte. */
static enum rc expand_variables(const char *text, struct buf *out, struct err *err)
{
    for (const char *c = text + strspn(text, " \t"); *c && out->n < TEXT_MAX; c++) {
        if (c[0] != '$' || c[1] != '{' || !strchr(c, '}')) {
            buf_append_u8(out, (uint8_t)*c);
            continue;
        }
        char name[ADDRESS_NAME_MAX];
        snprintf(name, sizeof(name), "%.*s", (int)strcspn(c + 2, "}"), c + 2);
        const char *value = getenv(name); /* NOLINT(concurrency-mt-unsafe): no setenv calls */
        if (!value)
            return err_set(err, RC_INVALID, "the environment variable %s is not set", name);
        buf_append_str(out, value);
        c = strchr(c, '}');
    }
    buf_append_u8(out, 0);
    return RC_OK;
}

/* Remove the last address from the parts and parse it. An address is a socket path or
 * [HOST:]PORT. */
static bool take_address(struct parts *p, struct address *out)
{
    struct slice host = SLICE_LIT("");
    uint16_t port;
    if (p->n == 0)
        return false;
    struct slice last = p->at[--p->n];
    if (memchr(last.p, '/', last.n))
        return address_set(last, 0, true, out);
    if (p->n > 0) {
        host = p->at[--p->n];
        host = host.n > 0 ? host : SLICE_LIT("*");
    }
    return sshconf_forward_port(last, &port) && !memchr(host.p, '/', host.n) &&
           address_set(host, port, false, out);
}

static bool parse(char letter, const char *text, struct sshconf_forward *f)
{
    struct parts parts;
    if (!split(text, &parts) || !take_address(&parts, &f->listen))
        return false;
    f->empty_address = parts.at[0].n == 0;
    f->socks = parts.n == 0;
    if (f->socks)
        return letter != 'L';
    f->target = f->listen;
    return letter != 'D' && take_address(&parts, &f->listen) && parts.n == 0 &&
           (f->target.is_path || (f->target.port > 0 && strcmp(f->target.name, "*") != 0));
}

enum rc sshconf_forward_parse(char letter, const char *text, struct sshconf_forward *out,
                              struct err *err)
{
    struct sshconf_forward f = {.remote = letter == 'R'};
    const char *kind = f.remote ? "remote" : letter == 'L' ? "local" : "dynamic";
    const char *advice = NULL;
    AUTO(buf_fini) struct buf expanded = {0};
    struct err why = {0};
    if (expand_variables(text, &expanded, &why) != RC_OK)
        advice = why.text;
    else if (!parse(letter, (const char *)expanded.p, &f))
        advice = letter == 'D' ? "expected [ADDRESS:]PORT"
                               : "expected [ADDRESS:]PORT:HOST:PORT; either side may instead be a "
                                 "socket path that contains a slash";
    else if (!f.remote && !f.listen.is_path && f.listen.port == 0)
        advice = "port 0 (automatic allocation) is allowed only for remote forwards";
    else if ((f.remote ? f.listen.name : f.target.name)[0] == '~')
        advice = "the server does not expand ~; use an absolute path";
    if (advice)
        return err_set(err, RC_INVALID, "Bad %s forwarding specification '%s': %s", kind, text,
                       advice);
    *out = f;
    return RC_OK;
}

bool sshconf_forward_eq(const struct sshconf_forward *a, const struct sshconf_forward *b)
{
    return a->remote == b->remote && a->socks == b->socks && a->empty_address == b->empty_address &&
           address_eq(&a->listen, &b->listen) && address_eq(&a->target, &b->target);
}

/* Parse a PermitRemoteOpen entry. The wildcard port "*" is returned as port 0. */
static bool parse_permission(const char *text, struct address *out)
{
    struct parts p;
    uint16_t port = 0;
    if (strncmp(text, "unix:/", 6) == 0 || text[0] == '/')
        return address_parse(text, out, NULL) == RC_OK;
    return split(text, &p) && p.n == 2 && p.at[0].n > 0 && !memchr(p.at[0].p, '/', p.at[0].n) &&
           (slice_eq(p.at[1], SLICE_LIT("*")) || (sshconf_forward_port(p.at[1], &port) && port)) &&
           address_set(p.at[0], port, false, out);
}

bool sshconf_forward_permits(const char *permission, const struct address *addr)
{
    struct address permitted;
    struct address asked = *addr;
    if (!parse_permission(permission, &permitted))
        return strcasecmp(permission, "any") == 0;
    address_normalize(&permitted);
    address_normalize(&asked);
    if (permitted.is_path || asked.is_path)
        return permitted.is_path == asked.is_path &&
               ssh_pattern_matches(slice_str(permitted.name), slice_str(asked.name), false);
    /* Host names are not matched as patterns: 10.0.0.* would match 10.0.0.example.com, which can
     * resolve to any address. */
    return (permitted.port == 0 || permitted.port == asked.port) &&
           (strcmp(permitted.name, "*") == 0 || strcmp(permitted.name, asked.name) == 0);
}

void sshconf_forward_narrow(const char *permission, struct address *addr)
{
    struct address permitted;
    address_narrow(addr, parse_permission(permission, &permitted) ? permitted.name : "*");
}

enum rc sshconf_forward_check_permission(const char *permission, struct err *err)
{
    struct address addr;
    if (strcasecmp(permission, "any") == 0 || strcasecmp(permission, "none") == 0 ||
        parse_permission(permission, &addr))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "\"%s\" is not a valid permission; expected HOST:PORT (either may be *), "
                   "unix:/PATH, any or none",
                   permission);
}

static bool service_port(struct slice text, uint16_t *out)
{
    char name[64];
    char scratch[1024];
    struct servent entry;
    struct servent *found = NULL;
    snprintf(name, sizeof(name), "%.*s", (int)text.n, (const char *)text.p);
    if (getservbyname_r(name, "tcp", &entry, scratch, sizeof(scratch), &found) != 0 || !found)
        return false;
    *out = ntohs((uint16_t)found->s_port);
    return true;
}

bool sshconf_forward_port(struct slice text, uint16_t *out)
{
    struct slice digits = slice_skip(text, slice_has_prefix(text, SLICE_LIT("+")));
    uint32_t port = 0;
    for (size_t i = 0; i < digits.n && port <= UINT16_MAX; i++) {
        if (digits.p[i] < '0' || digits.p[i] > '9')
            return service_port(text, out);
        port = port * 10 + (uint32_t)(digits.p[i] - '0');
    }
    if (digits.n == 0 || port > UINT16_MAX)
        return false;
    *out = (uint16_t)port;
    return true;
}
