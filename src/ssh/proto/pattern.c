#include "ssh/proto/pattern.h"

#include "core/base/ip.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>

bool ssh_names_next(struct slice *list, struct slice *name)
{
    if (list->n == 0)
        return false;
    *name = slice_take_until(list, ',');
    return true;
}

static bool fits(uint8_t wanted, uint8_t letter, bool fold_case)
{
    return wanted == '?' || wanted == letter ||
           (fold_case && slice_eq_fold(slice_of(&wanted, 1), slice_of(&letter, 1)));
}

bool ssh_pattern_matches(struct slice pattern, struct slice name, bool fold_case)
{
    size_t p = 0;
    size_t n = 0;
    size_t star = SIZE_MAX; /* position of the last '*', for backtracking */
    size_t from = 0;
    while (n < name.n) {
        if (p < pattern.n && pattern.p[p] == '*') {
            star = p++;
            from = n;
        } else if (p < pattern.n && fits(pattern.p[p], name.p[n], fold_case)) {
            p++;
            n++;
        } else if (star != SIZE_MAX) {
            p = star + 1;
            n = ++from;
        } else {
            return false;
        }
    }
    while (p < pattern.n && pattern.p[p] == '*')
        p++;
    return p == pattern.n;
}

static bool take_negation(struct slice *pattern)
{
    bool negated = slice_has_prefix(*pattern, SLICE_LIT("!"));
    *pattern = slice_skip(*pattern, negated);
    return negated;
}

enum ssh_match ssh_patterns_match(struct slice list, struct slice name, bool fold_case)
{
    enum ssh_match found = SSH_MATCH_NO;
    for (struct slice one; found != SSH_MATCH_EXCLUDED && ssh_names_next(&list, &one);) {
        bool negated = take_negation(&one);
        if (ssh_pattern_matches(one, name, fold_case))
            found = negated ? SSH_MATCH_EXCLUDED : SSH_MATCH_YES;
    }
    return found;
}

/* ---- Networks ---- */

struct network {
    uint8_t bytes[16];
    size_t n;
    size_t bits;
    char zone[IF_NAMESIZE]; /* IPv6 zone: an interface name or index, or "" */
};

static bool contains(const struct network *net, const uint8_t *bytes)
{
    for (size_t i = 0; i < net->n; i++) {
        size_t bits = net->bits > 8 * i ? net->bits - 8 * i : 0;
        if ((bits >= 8 ? bytes[i] : bytes[i] & 0xff00 >> bits) != net->bytes[i])
            return false;
    }
    return true;
}

static bool is_number(const char *text)
{
    return *text && !text[strspn(text, "0123456789")];
}

static unsigned long zone_index(const char *zone)
{
    return is_number(zone) ? strtoul(zone, NULL, 10) : if_nametoindex(zone);
}

static bool is_same_zone(const char *a, const char *b)
{
    if (is_number(a) == is_number(b))
        return is_number(a) ? zone_index(a) == zone_index(b) : strcmp(a, b) == 0;
    return (*a ? zone_index(a) : 0) == (*b ? zone_index(b) : 0);
}

/* Parse ADDRESS[%ZONE][/BITS], without checking that BITS is in range. */
static bool parse_address(struct slice pattern, struct network *out)
{
    char text[IP_TEXT_MAX + IF_NAMESIZE + 4];
    *out = (struct network){0};
    if (pattern.n == 0 || pattern.n >= sizeof(text))
        return false;
    snprintf(text, sizeof(text), "%.*s", (int)pattern.n, (const char *)pattern.p);
    char *bits = text;
    char *zone = strsep(&bits, "/");
    size_t n = ip_parse(strsep(&zone, "%"), out->bytes);
    if (n == 0 || (bits && !is_number(bits)) ||
        (zone && (n == 4 || !*zone || strlen(zone) >= IF_NAMESIZE || strpbrk(zone, "*?"))))
        return false;
    snprintf(out->zone, sizeof(out->zone), "%s", zone ? zone : "");
    out->n = n;
    out->bits = bits ? strtoul(bits, NULL, 10) : 8 * n;
    return true;
}

/* Parse a network in CIDR notation, or a single address. Fail if any host bits are set. */
static bool parse_network(struct slice pattern, struct network *out)
{
    return parse_address(pattern, out) && out->bits <= 8 * out->n && contains(out, out->bytes);
}

static bool has_host(const struct network *net, const struct network *host)
{
    return net->n == host->n && contains(net, host->bytes) && is_same_zone(net->zone, host->zone);
}

static enum ssh_match match_address(struct slice list, const char *address, bool fold_case)
{
    enum ssh_match found = ssh_patterns_have_bad_network(list) ? SSH_MATCH_EXCLUDED : SSH_MATCH_NO;
    struct network host;
    (void)parse_address(slice_str(address), &host);
    for (struct slice one; found != SSH_MATCH_EXCLUDED && ssh_names_next(&list, &one);) {
        struct network net;
        bool negated = take_negation(&one);
        if ((parse_network(one, &net) && has_host(&net, &host)) ||
            ssh_pattern_matches(one, slice_str(address), fold_case))
            found = negated ? SSH_MATCH_EXCLUDED : SSH_MATCH_YES;
    }
    return found;
}

enum ssh_match ssh_patterns_match_address(struct slice list, const char *address)
{
    return match_address(list, address, false);
}

enum ssh_match ssh_patterns_match_client(struct slice list, const char *address)
{
    return match_address(list, address, true);
}

static bool ends_with_empty_entry(struct slice list)
{
    return list.n == 0 || list.p[list.n - 1] == ',';
}

bool ssh_networks_contain(struct slice list, const char *address)
{
    bool found = !address;
    struct network host;
    (void)parse_address(slice_str(address ? address : ""), &host);
    if (ends_with_empty_entry(list))
        return false;
    for (struct slice one; ssh_names_next(&list, &one);) {
        struct network net;
        if (!parse_network(one, &net) || *net.zone)
            return false;
        found = found || has_host(&net, &host);
    }
    return found;
}

/* Return true if the pattern is apparently meant as an address or network, so that an unusual
 * spelling can be rejected. OpenSSH accepts 127.1, 127.000.000.001 and 0x7f.0.0.1 as addresses. If
 * moat treated them as text patterns, they would never match, so a deny rule would have no
 * effect. */
static bool looks_like_network(struct slice pattern)
{
    char text[64]; /* OpenSSH's limit for an address */
    size_t n = 0;
    while (n < pattern.n && strchr("0123456789.", pattern.p[n]))
        n++;
    if (n == pattern.n || memchr(pattern.p, '/', pattern.n))
        return true;
    snprintf(text, sizeof(text), "%.*s", (int)pattern.n, (const char *)pattern.p);
    return inet_aton(text, &(struct in_addr){0}) || (strchr(text, '%') && !strpbrk(text, "*?"));
}

bool ssh_patterns_have_bad_network(struct slice list)
{
    if (ends_with_empty_entry(list))
        return true;
    for (struct slice one; ssh_names_next(&list, &one);) {
        struct network net;
        (void)take_negation(&one);
        if (looks_like_network(one) && !parse_network(one, &net))
            return true;
    }
    return false;
}

bool ssh_patterns_fail_in_sshd(struct slice list)
{
    if (ends_with_empty_entry(list))
        return true;
    for (struct slice one; ssh_names_next(&list, &one);) {
        struct network net;
        (void)take_negation(&one);
        /* sshd treats a network with a prefix length above 128 as a text pattern, not as an
         * error. */
        if (one.n == 0 || (parse_address(one, &net) && net.bits <= 128 && !*net.zone &&
                           !parse_network(one, &net)))
            return true;
    }
    return false;
}
