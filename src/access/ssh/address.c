#include "access/ssh/address.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "ssh/policy/match.h"
#include "ssh/policy/reach.h"

#include <arpa/inet.h>
#include <stdio.h>

#define DIGITS        "0123456789"
#define ALPHANUMERICS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" DIGITS

const char *access_forward_name(enum access_forward forward)
{
    return forward == ACCESS_REACH ? "reach" : "listen";
}

static bool consists_of(struct slice s, const char *characters)
{
    for (size_t i = 0; i < s.n; i++)
        if (!s.p[i] || !strchr(characters, s.p[i]))
            return false;
    return s.n > 0;
}

enum rc access_account_check(struct slice name, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    if (name.n <= ACCESS_ACCOUNT_MAX && consists_of(name, ALPHANUMERICS "_.@-") &&
        !strchr(".@-", name.p[0]))
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s is not an account name; expected at most %d letters, digits and the "
                   "characters _ . @ -, not starting with . @ or -",
                   text_quote(name, quoted), ACCESS_ACCOUNT_MAX);
}

/* The parse functions return the reason for a failure, or NULL. */
static const char *parse_path(const char *text, struct address *out)
{
    if (strpbrk(text, "\"'\\?, "))
        return "a socket path must not contain quotes, backslashes, commas, spaces or ?";
    if (address_parse(text, out, NULL) != RC_OK || !permit_name(out, out))
        return "a socket path must be absolute, and must not contain ..";
    return NULL;
}

static const char *parse_host(const char *text, struct address *out)
{
    const char *host = consists_of(slice_str(text), DIGITS) ? "localhost:"
                       : strcmp(text, "*") == 0             ? "*:"
                                                            : "";
    AUTO(mem_free_at) char *whole = mem_printf("%s%s", host, text);
    bool every_port = slice_has_suffix(slice_str(whole), SLICE_LIT(":*"));
    if (every_port)
        whole[strlen(whole) - 1] = '0';
    if (address_parse(whole, out, NULL) != RC_OK || out->is_path || (!every_port && !out->port))
        return "expected one HOST:PORT, [IPV6]:PORT or unix:/PATH, with a port from 1 to 65535 or "
               "*";
    if (!consists_of(slice_str(out->name), ALPHANUMERICS "_.:*-"))
        return "a host may contain only letters, digits and the characters . - _ *";
    if (strchr(out->name, ':') && !strchr(out->name, '*') && !ip_is_address(out->name))
        return "the text in brackets is not an IPv6 address";
    /* authorized_keys for sshd uses this address to permit nothing. */
    if (strcmp(out->name, "255.255.255.255") == 0)
        return "a forward cannot use the broadcast address";
    return NULL;
}

static const char *check_endpoint(const struct access_address *p, enum access_forward forward)
{
    if (p->account && forward == ACCESS_LISTEN)
        return "a key listens in its own account; remove the text up to the slash";
    if (p->addr.is_path || address_host_is_localhost(p->addr.name))
        return NULL;
    if (forward == ACCESS_LISTEN)
        return "a key can listen only on localhost; write localhost:PORT";
    return p->account ? "an account's tunnel endpoint is always on localhost" : NULL;
}

static const char *parse(struct arena *a, struct slice text, enum access_forward forward,
                         struct access_address *out)
{
    if (text.n > ACCESS_ADDRESS_MAX)
        return "it is too long";
    if (slice_has_byte(text, 0) || text_hidden(text))
        return "it contains a line break or another invisible character";
    const char *rest = arena_string(a, text);
    struct slice account = slice_of(rest, strcspn(rest, "/:"));
    if (rest[account.n] == '/' && access_account_check(account, NULL) == RC_OK &&
        !ip_is_address(arena_string(a, account))) {
        out->account = arena_string(a, account);
        rest += account.n + 1;
    }
    bool is_path = *rest == '/' || slice_has_prefix(slice_str(rest), SLICE_LIT("unix:"));
    const char *why = is_path ? parse_path(rest, &out->addr) : parse_host(rest, &out->addr);
    if (why)
        return why;
    if (forward == ACCESS_LISTEN && strcmp(out->addr.name, "*") == 0)
        snprintf(out->addr.name, sizeof(out->addr.name), "localhost");
    return check_endpoint(out, forward);
}

enum rc access_address_parse(struct arena *a, struct slice text, enum access_forward forward,
                             struct access_address *out, struct err *err)
{
    struct access_address p = {0};
    char shown[ADDRESS_TEXT_MAX];
    const char *why = parse(a, text_trim_blanks(text), forward, &p);
    if (why)
        return err_set(err, RC_INVALID, "invalid address %s: %s", text_quote(text, shown), why);
    p.host = arena_string(a, slice_str(p.addr.name));
    address_normalize(&p.addr);
    access_address_format(&p.addr, shown);
    const char *whole = p.account ? arena_printf(a, "%s/%s", p.account, shown) : shown;
    p.rule = arena_printf(a, "%s: %s", access_forward_name(forward), whole);
    p.text = strchr(p.rule, ' ') + 1;
    *out = p;
    return RC_OK;
}

const char *access_address_format(const struct address *p, char out[ADDRESS_TEXT_MAX])
{
    address_format(p, out);
    if (!p->is_path && p->port == 0)
        out[strlen(out) - 1] = '*';
    return out;
}

bool access_address_is_literal(const struct address *p)
{
    return !strpbrk(p->name, "*?") && (p->is_path || p->port > 0);
}

bool access_address_is_partial(const struct address *p)
{
    return strpbrk(p->name, "*?") && strcmp(p->name, "*") != 0;
}

bool access_address_covers(const struct address *pattern, const struct address *literal)
{
    return permit_match_rule(&(struct permit_rule){.addr = *pattern}, NULL, literal) !=
           PERMIT_MISSES;
}

/* The resolver accepts every form of inet_aton(3), such as 127.1 and 0x7f000001. */
static bool is_disguised_loopback(const char *host)
{
    struct in_addr v4;
    struct in6_addr v6;
    if (inet_pton(AF_INET6, host, &v6) == 1 && !IN6_IS_ADDR_V4MAPPED(&v6))
        return IN6_IS_ADDR_UNSPECIFIED(&v6);
    if (inet_pton(AF_INET6, host, &v6) == 1)
        memcpy(&v4, &v6.s6_addr[sizeof(v6) - sizeof(v4)], sizeof(v4));
    else if (!inet_aton(host, &v4))
        return false;
    return ntohl(v4.s_addr) == INADDR_ANY || ntohl(v4.s_addr) == INADDR_LOOPBACK;
}

enum rc access_address_check_reach(const struct address *p, struct err *err)
{
    static const struct address aliases[] = {{"0.0.0.0"}, {"::"}, {"::ffff:127.0.0.1"}};
    struct address pattern = *p;
    char text[ADDRESS_TEXT_MAX];
    pattern.port = 0;
    if (p->is_path || access_address_covers(&pattern, &(struct address){"localhost"}))
        return RC_OK;
    const char *alias = is_disguised_loopback(p->name) ? p->name : NULL;
    for (size_t i = 0; !alias && i < ARRAY_LEN(aliases); i++)
        alias = access_address_covers(&pattern, &aliases[i]) ? aliases[i].name : NULL;
    if (!alias)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "%s would reach localhost through the address %s, and tests about localhost "
                   "would miss that; write localhost:PORT, or *:PORT for every host",
                   access_address_format(p, text), alias);
}

/* Compare the characters before the first wildcard, and those after the last. */
static bool ends_agree(const char *x, const char *y)
{
    for (size_t i = 0; !strchr("*?", x[i]) && !strchr("*?", y[i]); i++)
        if (x[i] != y[i])
            return false;
    const char *p = x + strlen(x) - 1;
    const char *q = y + strlen(y) - 1;
    for (; !strchr("*?", *p) && !strchr("*?", *q); p--, q--)
        if (*p != *q)
            return false;
    return true;
}

bool access_address_may_overlap(const struct address *x, const struct address *y)
{
    if (x->is_path != y->is_path || (x->port && y->port && x->port != y->port))
        return false;
    if (strpbrk(x->name, "*?") && strpbrk(y->name, "*?"))
        return ends_agree(x->name, y->name);
    struct address pattern = strpbrk(x->name, "*?") ? *x : *y;
    pattern.port = 0;
    return access_address_covers(&pattern, strpbrk(x->name, "*?") ? y : x);
}
