#include "core/text/address.h"

#include "core/base/ip.h"
#include "core/base/text.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

bool ssh_place_set(struct slice name, uint32_t port, bool is_path, struct ssh_place *out)
{
    struct ssh_place place = {.port = (uint16_t)port, .is_path = is_path};
    if (name.n >= SSH_PLACE_NAME_MAX || port > UINT16_MAX || text_hidden(name))
        return false;
    if (name.n > 0)
        memcpy(place.name, name.p, name.n);
    if (strlen(place.name) != name.n)
        return false;
    *out = place;
    return true;
}

static bool parse_host(const char *text, struct ssh_place *out)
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
    return host.n > 0 && ssh_place_set(host, (uint32_t)strtoul(colon + 1, NULL, 10), false, out);
}

enum rc ssh_place_parse(const char *text, struct ssh_place *out, struct err *err)
{
    const char *path = strncmp(text, "unix:", 5) == 0 ? text + 5 : strchr(text, '/') ? text : NULL;
    char quoted[TEXT_QUOTED_MAX];
    if (path ? *path && ssh_place_set(slice_str(path), 0, true, out) : parse_host(text, out))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s is not a valid address; expected HOST:PORT, [ADDRESS]:PORT or unix:PATH",
                   text_quote(slice_str(text), quoted));
}

const char *ssh_place_text(const struct ssh_place *p, char out[SSH_PLACE_TEXT_MAX])
{
    if (p->is_path)
        snprintf(out, SSH_PLACE_TEXT_MAX, "unix:%s", p->name);
    else
        snprintf(out, SSH_PLACE_TEXT_MAX, strchr(p->name, ':') ? "[%s]:%u" : "%s:%u", p->name,
                 p->port);
    return out;
}

bool ssh_place_eq(const struct ssh_place *a, const struct ssh_place *b)
{
    return a->is_path == b->is_path && a->port == b->port && strcmp(a->name, b->name) == 0;
}

bool ssh_host_is_localhost(const char *host)
{
    static const char *const names[] = {"localhost", "localhost.", "127.0.0.1", "::1"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcasecmp(host, names[i]) == 0)
            return true;
    return false;
}

bool ssh_place_needs_lookup(const struct ssh_place *place)
{
    return !place->is_path && !ip_is_address(place->name) && !ssh_host_is_localhost(place->name);
}

static bool ends_in_dot(const char *name)
{
    size_t n = strlen(name);
    return n > 1 && name[n - 1] == '.';
}

void ssh_place_tidy(struct ssh_place *p)
{
    uint8_t bytes[16];
    if (p->is_path)
        return;
    bool rooted = ends_in_dot(p->name);
    size_t end = strlen(p->name) - rooted;
    p->name[end] = '\0';
    for (char *c = p->name; *c && *c != '%'; c++) /* an interface's name is case-sensitive */
        *c = (char)tolower((unsigned char)*c);
    size_t n = ip_parse(p->name, bytes);
    if (n > 0)
        (void)ip_write(slice_of(bytes, n), p->name);
    else if (ssh_host_is_localhost(p->name))
        snprintf(p->name, sizeof(p->name), "localhost");
    else if (rooted)
        p->name[end] = '.';
}

void ssh_place_normalize(struct ssh_place *p)
{
    if (p->is_path)
        return;
    ssh_place_tidy(p);
    if (ssh_host_is_localhost(p->name))
        snprintf(p->name, sizeof(p->name), "localhost");
    else if (ends_in_dot(p->name))
        p->name[strlen(p->name) - 1] = '\0';
}

void ssh_place_narrow(struct ssh_place *p, const char *permitted_host)
{
    struct ssh_place rule;
    ssh_place_tidy(p);
    if (p->is_path || !ssh_place_set(slice_str(permitted_host), p->port, false, &rule))
        return;
    ssh_place_tidy(&rule);
    size_t n = strlen(p->name);
    if (strcmp(p->name, "localhost") == 0) {
        if (ssh_host_is_localhost(rule.name))
            *p = rule;
    } else if (ends_in_dot(rule.name) && !ends_in_dot(p->name) && !ip_is_address(p->name) &&
               n + 1 < sizeof(p->name)) {
        memcpy(p->name + n, ".", sizeof("."));
    }
}
