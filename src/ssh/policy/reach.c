/* Endpoint names, and sshd's log messages for denied forwards. The access decisions are in listen.c
 * and open.c. */
#include "ssh/policy/reach.h"

#include "ssh/policy/match.h"

#include <stdio.h>

bool permit_name(const struct address *asked, struct address *out)
{
    if (!asked->is_path) {
        *out = (struct address){.name = "localhost", .port = asked->port};
        return true;
    }
    struct address clean = {.is_path = true};
    size_t n = 0;
    for (const char *slash = asked->name; *slash == '/';) {
        struct slice part = slice_of(slash, 1 + strcspn(slash + 1, "/"));
        if (slice_eq(part, SLICE_LIT("/..")))
            return false;
        if (part.n > 1 && !slice_eq(part, SLICE_LIT("/."))) {
            memcpy(clean.name + n, part.p, part.n);
            n += part.n;
        }
        slash += part.n;
    }
    if (n > 0)
        *out = clean;
    return n > 0;
}

bool permit_name_of(const struct sshconf_permit *p, struct address *out)
{
    struct address addr;
    return p->literal && permit_address_of(p, &addr) && permit_name(&addr, out);
}

static const char *denied(const char *wish, const char *quote, const struct address *asked,
                          const struct address *client, char out[PERMIT_TEXT_MAX])
{
    char addr[ADDRESS_NAME_MAX + sizeof("host  port 65535")];
    if (asked->is_path)
        snprintf(addr, sizeof(addr), "path %s%s%s", quote, asked->name, quote);
    else
        snprintf(addr, sizeof(addr), "host %s port %u", asked->name, asked->port);
    snprintf(out, PERMIT_TEXT_MAX,
             "Received request from %s port %u to %s to %s, but the request was denied.",
             client->name, client->port, wish, addr);
    return out;
}

const char *permit_open_log(const struct permit_verdict *v, const struct address *asked,
                            const struct address *client, const struct address *originator,
                            char out[PERMIT_TEXT_MAX])
{
    if (v->cause != PERMIT_SWITCHED_OFF)
        return denied("connect", "", asked, client, out);
    if (asked->is_path)
        snprintf(out, PERMIT_TEXT_MAX,
                 "refused streamlocal port forward: originator %s port %u, target %s",
                 originator->name, originator->port, asked->name);
    else
        snprintf(out, PERMIT_TEXT_MAX,
                 "refused local port forward: originator %s port %u, target %s port %u",
                 originator->name, originator->port, asked->name, asked->port);
    return out;
}

const char *permit_listen_log(const struct address *asked, const struct address *client,
                              char out[PERMIT_TEXT_MAX])
{
    return denied("remote forward", "\"", asked, client, out);
}
