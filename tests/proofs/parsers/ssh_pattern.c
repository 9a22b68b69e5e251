/* OpenSSH's patterns, and the networks in a certificate's source-address option, for all inputs.
 * The peer may supply the pattern, the name, or both. */
#include "lib/ssh_wire.h"

STUBS(slice_skip, overwrite, ssh_names_next);

#define LOOP_ssh_pattern_matches_1 INDUCTION(true, HAVOC(p), HAVOC(n), HAVOC(star), HAVOC(from))
#define LOOP_ssh_pattern_matches_2 INDUCTION(true, HAVOC(p))
#define LOOP_ssh_patterns_match_1  INDUCTION(true, havoc_slice(&list), HAVOC(one), HAVOC(found))
#define LOOP_contains_1            INDUCTION(true, HAVOC(i))
#define LOOP_ssh_networks_contain_1                                                                \
    INDUCTION(is_network(&host), havoc_slice(&list), HAVOC(one), HAVOC(found), HAVOC(host))

struct network;
static bool is_network(const struct network *net);

#include "ssh/proto/pattern.c"

/* ---- The C library ---- */

size_t strspn(const char *s, const char *accepted)
{
    CHECK(is_string(s) && is_string(accepted));
    return any_up_to(room_at(s) - 1);
}

char *strpbrk(const char *s, const char *wanted)
{
    return any_bool() ? (char *)s + strspn(s, wanted) : NULL;
}

char *strsep(char **rest, const char *separators)
{
    char *token = *rest;
    if (!token)
        return NULL;
    size_t n = strspn(token, separators);
    *rest = token[n] ? token + n + 1 : NULL;
    token[n] = '\0';
    return token;
}

unsigned long strtoul(const char *s, char **end, int base)
{
    CHECK(is_string(s) && !end);
    return ANY(unsigned long);
}

unsigned if_nametoindex(const char *name)
{
    CHECK(is_string(name));
    return ANY(unsigned);
}

/* The real function only calls inet_pton. */
size_t ip_parse(const char *text, uint8_t out[16])
{
    CHECK(is_string(text) && can_write(out, 16));
    __CPROVER_havoc_slice(out, 16);
    return any_bool() ? 0 : any_bool() ? 4 : 16;
}

/* ---- Proofs ---- */

static bool is_network(const struct network *net)
{
    return net->n <= sizeof(net->bytes) && net->zone[sizeof(net->zone) - 1] == '\0';
}

bool stub_parse_address(struct slice pattern, struct network *out)
{
    CHECK(is_slice(pattern));
    HAVOC(*out);
    ASSUME(is_network(out));
    return any_bool();
}

void prove_patterns(void)
{
    PLANTED("ssh/proto/pattern.c", "p < pattern.n && fits", "p <= pattern.n && fits");
    bool no_match = ssh_patterns_match(any_slice(), any_slice(), any_bool()) == SSH_MATCH_NO;
    REACH(no_match);
}

void prove_address(void)
{
    PLANTED("ssh/proto/pattern.c", "(bits && !is_number(bits))", "!is_number(bits)");
    struct network net;
    bool ok = parse_address(any_slice(), &net);
    CHECK(is_network(&net));
    REACH(ok && net.n == 16);
}

void prove_networks(void)
{
    STUBS(parse_address);
    PLANTED("ssh/proto/pattern.c", "return list.n == 0 || list.p[", "return list.p[");
    bool found = ssh_networks_contain(any_slice(), any_bool() ? any_string(OBJECT_MAX) : NULL);
    REACH(found);
}
