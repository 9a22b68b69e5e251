#include "ssh/pattern.h"

#include "base/ip.h"

#include <stdio.h>
#include <stdlib.h>

bool ssh_names_next(struct slice *list, struct slice *name)
{
    if (list->n == 0)
        return false;
    const uint8_t *comma = memchr(list->p, ',', list->n);
    *name = slice_of(list->p, comma ? (size_t)(comma - list->p) : list->n);
    *list = slice_skip(*list, name->n + (comma != NULL));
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
    size_t star = SIZE_MAX; /* the last one, which takes more letters if the rest does not fit */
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

/* An address alone is a network, too; one with bits of a host in it is none. */
static bool parse_network(struct slice pattern, struct network *out)
{
    char text[IP_TEXT_MAX + 4];
    if (pattern.n == 0 || pattern.n >= sizeof(text))
        return false;
    snprintf(text, sizeof(text), "%.*s", (int)pattern.n, (const char *)pattern.p);
    char *bits = text;
    out->n = ip_parse(strsep(&bits, "/"), out->bytes);
    if (bits && (!*bits || bits[strspn(bits, "0123456789")]))
        return false;
    out->bits = bits ? strtoul(bits, NULL, 10) : 8 * out->n;
    return out->n > 0 && out->bits <= 8 * out->n && contains(out, out->bytes);
}

enum ssh_match ssh_patterns_match_address(struct slice list, const char *address)
{
    enum ssh_match found = ssh_patterns_have_bad_network(list) ? SSH_MATCH_EXCLUDED : SSH_MATCH_NO;
    uint8_t bytes[16];
    size_t n = ip_parse(address, bytes);
    for (struct slice one; found != SSH_MATCH_EXCLUDED && ssh_names_next(&list, &one);) {
        struct network net;
        bool negated = take_negation(&one);
        if (parse_network(one, &net) ? net.n == n && contains(&net, bytes)
                                     : ssh_pattern_matches(one, slice_str(address), true))
            found = negated ? SSH_MATCH_EXCLUDED : SSH_MATCH_YES;
    }
    return found;
}

/* OpenSSH takes 127.1 and 127.000.000.001 for addresses. As patterns they would exclude nobody. */
static bool looks_like_network(struct slice pattern)
{
    size_t n = 0;
    while (n < pattern.n && strchr("0123456789.", pattern.p[n]))
        n++;
    return n == pattern.n || memchr(pattern.p, '/', pattern.n);
}

bool ssh_patterns_have_bad_network(struct slice list)
{
    for (struct slice one; ssh_names_next(&list, &one);) {
        struct network net;
        (void)take_negation(&one);
        if (looks_like_network(one) && !parse_network(one, &net))
            return true;
    }
    return false;
}
