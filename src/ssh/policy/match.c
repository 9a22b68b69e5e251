#include "ssh/policy/match.h"

#include "core/base/ip.h"
#include "ssh/proto/pattern.h"

static enum permit_fit fit_of(bool fits, bool literal)
{
    return !fits ? PERMIT_MISSES : literal ? PERMIT_NAMES : PERMIT_COVERS;
}

static bool is_literal(const char *pattern)
{
    return !strpbrk(pattern, "*?");
}

static bool name_fits(const char *pattern, const char *name)
{
    return ssh_pattern_matches(slice_str(pattern), slice_str(name), false);
}

/* Match a host pattern. A numeric pattern such as 10.0.0.* matches only IP addresses, because a
 * name such as 10.0.0.example.com can resolve to any address. */
static bool host_fits(const char *pattern, const char *host)
{
    bool numeric = strchr(pattern, ':') ||
                   (strpbrk(pattern, "0123456789") && !pattern[strspn(pattern, "0123456789.*?")]);
    return name_fits(pattern, host) && (!numeric || is_literal(pattern) || ip_is_address(host));
}

/* Match a path component by component, so that a wildcard never matches a slash. */
static bool path_fits(const char *pattern, const char *path)
{
    while (*pattern && *path) {
        pattern += strspn(pattern, "/");
        path += strspn(path, "/");
        struct slice wanted = slice_of(pattern, strcspn(pattern, "/"));
        struct slice part = slice_of(path, strcspn(path, "/"));
        if (!ssh_pattern_matches(wanted, part, false))
            return false;
        pattern += wanted.n;
        path += part.n;
    }
    return !*pattern && !*path;
}

/* Match a listen host as sshd does: it converts the requested host to lower case but not the
 * pattern, so a pattern with capitals never matches. */
static bool listen_host_fits(const char *pattern, const char *host)
{
    return !strpbrk(pattern, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") &&
           ssh_pattern_matches(slice_str(pattern), slice_str(host), true);
}

/* Match a HOST:PORT entry. As in sshd(8), the host is a pattern in permitlisten, but either "*" or
 * a literal name in permitopen. `normal` is the requested host after address_normalize. */
static enum permit_fit port_fit(const struct sshconf_permit *p, enum sshconf_permit_use use,
                                bool strict, const struct address *asked, const char *normal)
{
    if (asked->is_path || (p->port != SSHCONF_PORT_ANY && p->port != asked->port))
        return PERMIT_MISSES;
    bool same = strict ? strcmp(p->name, asked->name) == 0 : strcmp(p->normal, normal) == 0;
    if (use == SSHCONF_TO_LISTEN)
        return fit_of((same && !strict) || listen_host_fits(p->name, asked->name), p->literal);
    return strcmp(p->name, "*") == 0 ? PERMIT_COVERS : fit_of(same, p->literal);
}

static enum permit_fit entry_fit(const struct sshconf_permit *p, enum sshconf_permit_use use,
                                 bool strict, const struct address *asked, const char *normal)
{
    switch (p->kind) {
    case SSHCONF_PERMIT_ANY:
        return fit_of(!asked->is_path, false);
    case SSHCONF_PERMIT_PORT:
        return port_fit(p, use, strict, asked, normal);
    case SSHCONF_PERMIT_ANY_PATH:
        return fit_of(asked->is_path, false);
    case SSHCONF_PERMIT_PATH:
        return fit_of(asked->is_path && path_fits(p->name, asked->name), p->literal);
    case SSHCONF_PERMIT_NONE:
        break;
    }
    return PERMIT_MISSES;
}

struct permit_match permit_match_list(const struct sshconf_permits *list,
                                      enum sshconf_permit_use use, bool strict,
                                      const struct address *asked)
{
    struct permit_match best = {PERMIT_MISSES, ""};
    struct address normal = *asked;
    address_normalize(&normal);
    for (size_t i = 0; i < list->n && best.fit != PERMIT_NAMES; i++) {
        enum permit_fit fit = entry_fit(&list->entries[i], use, strict, asked, normal.name);
        if (fit > best.fit)
            best = (struct permit_match){fit, list->entries[i].text};
    }
    return best;
}

size_t permit_match_next(const struct sshconf_permits *list, size_t from,
                         const struct address *asked)
{
    struct address normal = *asked;
    address_normalize(&normal);
    while (from < list->n && entry_fit(&list->entries[from], SSHCONF_TO_OPEN, false, asked,
                                       normal.name) == PERMIT_MISSES)
        from++;
    return from;
}

bool permit_is_nowhere(const struct sshconf_permit *p)
{
    return p->kind == SSHCONF_PERMIT_NONE || strcmp(p->name, "255.255.255.255") == 0;
}

bool permit_address_of(const struct sshconf_permit *p, struct address *out)
{
    bool is_path = p->kind == SSHCONF_PERMIT_PATH || p->kind == SSHCONF_PERMIT_ANY_PATH;
    const char *any = is_path ? "any" : "*";
    return !permit_is_nowhere(p) &&
           address_set(slice_str(*p->name ? p->name : any), p->port, is_path, out);
}

enum permit_fit permit_match_rule(const struct permit_rule *r, const char *account,
                                  const struct address *addr)
{
    const struct address *p = &r->addr;
    if (p->is_path != addr->is_path || (p->port && p->port != addr->port) ||
        (account && r->account && !name_fits(r->account, account)))
        return PERMIT_MISSES;
    bool literal = is_literal(p->name) && (!r->account || is_literal(r->account));
    if (!p->is_path)
        return fit_of(host_fits(p->name, addr->name), literal && p->port);
    if (strcmp(p->name, "any") == 0)
        return PERMIT_COVERS;
    return fit_of(path_fits(p->name, addr->name), literal);
}

const struct permit_rule *permit_match_section(const struct permit_rule *first, const char *account,
                                               const struct address *addr)
{
    while (first && permit_match_rule(first, account, addr) == PERMIT_MISSES)
        first = first->next;
    return first;
}

bool permit_match_login(const struct permit_rule *r, const struct permit_login *login)
{
    /* A rule applies to an enrolled key only if its "to" field names a key. */
    if (login->is_enrolled && !r->to_key)
        return false;
    return permit_rule_is_for(r, login->account, login->fingerprint) ||
           permit_rule_is_for(r, login->account, login->ca_fingerprint);
}
