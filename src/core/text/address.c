#include "core/text/address.h"

#include "core/base/ip.h"
#include "core/base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

bool address_set(struct slice name, uint32_t port, bool is_path, struct address *out)
{
    struct address addr = {.port = (uint16_t)port, .is_path = is_path};
    if (name.n >= ADDRESS_NAME_MAX || port > UINT16_MAX || text_hidden(name))
        return false;
    if (name.n > 0)
        memcpy(addr.name, name.p, name.n);
    if (strlen(addr.name) != name.n)
        return false;
    *out = addr;
    return true;
}

static bool parse_host(const char *text, struct address *out)
{
    const char *colon = strrchr(text, ':');
    size_t digits = colon ? strspn(colon + 1, "0123456789") : 0;
    if (digits == 0 || digits > 5 || colon[1 + digits])
        return false;
    struct slice host = slice_of(text, (size_t)(colon - text));
    if (text[0] == '[' && colon[-1] == ']')
        host = slice_of(text + 1, host.n - 2);
    else if (text + strcspn(text, ":[] ") != colon)
        return false;
    return host.n > 0 && address_set(host, (uint32_t)strtoul(colon + 1, NULL, 10), false, out);
}

enum rc address_parse(const char *text, struct address *out, struct err *err)
{
    const char *path = strncmp(text, "unix:", 5) == 0 ? text + 5 : strchr(text, '/') ? text : NULL;
    char quoted[TEXT_QUOTED_MAX];
    if (path ? *path && address_set(slice_str(path), 0, true, out) : parse_host(text, out))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s is not a valid address; expected HOST:PORT, [ADDRESS]:PORT or unix:PATH",
                   text_quote(slice_str(text), quoted));
}

const char *address_format(const struct address *p, char out[ADDRESS_TEXT_MAX])
{
    if (p->is_path)
        snprintf(out, ADDRESS_TEXT_MAX, "unix:%s", p->name);
    else
        snprintf(out, ADDRESS_TEXT_MAX, strchr(p->name, ':') ? "[%s]:%u" : "%s:%u", p->name,
                 p->port);
    return out;
}

bool address_eq(const struct address *a, const struct address *b)
{
    return a->is_path == b->is_path && a->port == b->port && strcmp(a->name, b->name) == 0;
}

bool address_host_is_localhost(const char *host)
{
    static const char *const names[] = {"localhost", "localhost.", "127.0.0.1", "::1"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcasecmp(host, names[i]) == 0)
            return true;
    return false;
}

bool address_needs_lookup(const struct address *addr)
{
    return !addr->is_path && !ip_is_address(addr->name) && !address_host_is_localhost(addr->name);
}

static bool ends_in_dot(const char *name)
{
    size_t n = strlen(name);
    return n > 1 && name[n - 1] == '.';
}

void address_tidy(struct address *p)
{
    uint8_t bytes[16];
    if (p->is_path)
        return;
    bool rooted = ends_in_dot(p->name);
    size_t end = strlen(p->name) - rooted;
    p->name[end] = '\0';
    /* Stop at '%': the IPv6 zone after it is an interface name, which is case-sensitive. */
    for (char *c = p->name; *c && *c != '%'; c++)
        *c = (char)tolower((unsigned char)*c);
    size_t n = ip_parse(p->name, bytes);
    if (n > 0)
        (void)ip_write(slice_of(bytes, n), p->name);
    else if (address_host_is_localhost(p->name))
        snprintf(p->name, sizeof(p->name), "localhost");
    else if (rooted)
        p->name[end] = '.';
}

void address_normalize(struct address *p)
{
    if (p->is_path)
        return;
    address_tidy(p);
    if (address_host_is_localhost(p->name))
        snprintf(p->name, sizeof(p->name), "localhost");
    else if (ends_in_dot(p->name))
        p->name[strlen(p->name) - 1] = '\0';
}

void address_narrow(struct address *p, const char *permitted_host)
{
    struct address rule;
    address_tidy(p);
    if (p->is_path || !address_set(slice_str(permitted_host), p->port, false, &rule))
        return;
    address_tidy(&rule);
    size_t n = strlen(p->name);
    if (strcmp(p->name, "localhost") == 0) {
        if (address_host_is_localhost(rule.name))
            *p = rule;
    } else if (ends_in_dot(rule.name) && !ends_in_dot(p->name) && !ip_is_address(p->name) &&
               n + 1 < sizeof(p->name)) {
        memcpy(p->name + n, ".", sizeof("."));
    }
}
