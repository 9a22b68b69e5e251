#include "ssh/config/permits.h"

#include "core/base/text.h"
#include "core/text/address.h"
#include "ssh/config/words.h"

#define UNIX "unix:"

static bool climbs(const char *path)
{
    for (const char *at = path; (at = strstr(at, "/..")); at++)
        if (at[3] == '/' || at[3] == '\0')
            return true;
    return false;
}

static enum rc parse_path(const char *path, struct sshconf_permit *p, struct err *err)
{
    if (*path != '/' || climbs(path))
        return err_set(err, RC_INVALID,
                       "invalid permission path \"%s\": expected an absolute path without ~ or ..",
                       path);
    p->kind = SSHCONF_PERMIT_PATH;
    p->name = path;
    p->literal = !strpbrk(path, "*?");
    return RC_OK;
}

static enum rc bad_port(const char *text, struct err *err)
{
    uint16_t port;
    bool alone = sshconf_tcp_port(text, &port);
    if (alone || *text == '/')
        return err_set(err, RC_INVALID, "invalid permission port in \"%s\": use \"%s%s\"", text,
                       alone ? "localhost:" : UNIX, text);
    return err_set(err, RC_INVALID,
                   "invalid permission port in \"%s\": expected one HOST:PORT or [IPv6]:PORT, with "
                   "a port from 1 to 65535 or *",
                   text);
}

/* Normalize a host here, once, because each forwarded connection searches the whole list. */
static const char *normalized(const char *host, struct arena *arena)
{
    struct address addr;
    if (!address_set(slice_str(host), 0, false, &addr))
        return host;
    address_normalize(&addr);
    return strcmp(addr.name, host) == 0 ? host : arena_string(arena, slice_str(addr.name));
}

static enum rc parse_port(enum sshconf_permit_use use, struct arena *arena,
                          struct sshconf_permit *p, struct err *err)
{
    struct slice host = SLICE_LIT("*");
    const char *port = p->text;
    bool alone = use == SSHCONF_TO_LISTEN && !strchr(p->text, ':');
    if (!alone && !sshconf_host_split(p->text, &host, &port))
        return err_set(err, RC_INVALID, "invalid permission hostname in \"%s\"", p->text);
    if (!port || (strcmp(port, "*") != 0 && !sshconf_tcp_port(port, &p->port)))
        return bad_port(p->text, err);
    p->kind = SSHCONF_PERMIT_PORT;
    p->name = arena_string(arena, host);
    p->normal = normalized(p->name, arena);
    p->literal = p->port != SSHCONF_PORT_ANY;
    return RC_OK;
}

enum rc sshconf_permits_add(struct sshconf_permits *list, enum sshconf_permit_use use,
                            const char *text, struct arena *arena, struct err *err)
{
    const char *hidden = text_hidden(slice_str(text));
    if (list->n == SSHCONF_PERMITS_MAX)
        return err_set(err, RC_LIMIT, "too many permission directives: the limit is %u",
                       SSHCONF_PERMITS_MAX);
    if (hidden || strlen(text) >= ADDRESS_NAME_MAX)
        return err_set(err, RC_INVALID, "invalid permission hostname: \"%.60s\" contains %s", text,
                       hidden ? hidden : "too many characters");
    struct sshconf_permit p = {.text = arena_string(arena, slice_str(text)), .name = ""};
    bool marked = slice_has_prefix(slice_str(text), SLICE_LIT(UNIX));
    bool is_path = marked || use == SSHCONF_FOR_PATHS;
    const char *rest = p.text + (marked ? strlen(UNIX) : 0);
    enum rc rc = RC_OK;
    if (strcmp(rest, "any") == 0)
        p.kind = is_path ? SSHCONF_PERMIT_ANY_PATH : SSHCONF_PERMIT_ANY;
    else if (strcmp(rest, "none") != 0)
        rc = is_path ? parse_path(rest, &p, err) : parse_port(use, arena, &p, err);
    if (rc != RC_OK)
        return rc;
    list->entries = sshconf_grow(arena, list->entries, list->n, sizeof(p));
    list->entries[list->n++] = p;
    return RC_OK;
}

void sshconf_permits_review(const struct sshconf_permits *list, enum sshconf_permit_use use,
                            struct sshconf_notes *notes)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct sshconf_permit *p = &list->entries[i];
        if (use == SSHCONF_TO_OPEN && p->kind == SSHCONF_PERMIT_PORT && strcmp(p->name, "*") != 0 &&
            strpbrk(p->name, "*?, "))
            sshconf_note(notes, SSHCONF_WARNING, list->at,
                         "\"%s\" never matches: the host cannot be a pattern or a list; add a "
                         "separate entry for each host",
                         p->text);
    }
}
