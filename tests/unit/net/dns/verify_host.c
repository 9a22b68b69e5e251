/* An address is a certificate's by its own name, exact or below a wildcard, or by those of the
 * certificate: as etcd decides. */
#include "net/dns/verify_host.h"

#include <stdio.h>

#include "../io/rig.h"

struct verdict {
    bool come;
    bool named;
    char why[256];
};

static int names_of(const char *address, struct buf *out)
{
    static const char names[] = "m1\0m1.example.org.";
    if (strcmp(address, "10.0.0.1") != 0)
        return EAI_NONAME;
    buf_append(out, names, sizeof(names));
    return 0;
}

/* "here" is 10.0.0.2, "there" 10.0.0.3. */
static int resolve(const char *host, const char *port, const struct addrinfo *hints,
                   struct addrinfo **out)
{
    const char *address = strcmp(host, "here") == 0    ? "10.0.0.2"
                          : strcmp(host, "there") == 0 ? "10.0.0.3"
                                                       : NULL;
    return address ? getaddrinfo(address, port, hints, out) : EAI_NONAME;
}

static void on_found(void *arg, bool named, const char *why)
{
    struct verdict *v = arg;
    v->come = true;
    v->named = named;
    snprintf(v->why, sizeof(v->why), "%s", why);
}

static bool has_come(void *arg)
{
    return ((const struct verdict *)arg)->come;
}

static struct verdict judge(struct rig *r, const char *address, const char *const *names)
{
    struct verdict v = {0};
    verify_host_start(r->loop, &(struct verify_host_options){.address = address,
                                                             .names = names,
                                                             .name_count = names[1] ? 2 : 1,
                                                             .resolve = resolve,
                                                             .names_of = names_of,
                                                             .found = on_found,
                                                             .arg = &v});
    rig_until(r, has_come, &v);
    return v;
}

static void names_lead_to_the_address(void **state)
{
    struct rig *r = *state;
    static const struct {
        const char *address;
        const char *names[2];
        bool named;
    } cases[] = {
        {"10.0.0.1", {"m1.example.org"}, true},
        {"10.0.0.1", {"b", "*.org"}, true}, /* at any depth */
        {"10.0.0.1", {"example.org"}, false},
        {"10.0.0.1", {"*.m1.example.org"}, false},
        {"10.0.0.1", {""}, false}, /* a certificate may contain an empty DNS name */
        {"10.0.0.2", {"there", "here"}, true},
        {"10.0.0.2", {"there"}, false},
        {"10.0.0.2", {"*.here"}, false}, /* a wildcard has no address */
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(judge(r, cases[i].address, cases[i].names).named, cases[i].named);
}

static void what_failed_is_told(void **state)
{
    static const char *const names[2] = {"nowhere"};
    struct verdict v = judge(*state, "10.0.0.9", names);
    assert_false(v.named);
    assert_string_equal(v.why, "lookup nowhere: Name or service not known");
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {T(names_lead_to_the_address), T(what_failed_is_told)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
