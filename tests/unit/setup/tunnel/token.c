/* Anybody can compute a token's checksum, so the parser must check every name and address. */
#include "setup/tunnel/token.h"

#include "setup/mailbox/token.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY  "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINdamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea"
#define SEED "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60" /* RFC 8032 7.1 */

static const struct tunnel_token guest = {
    .seed = SEED,
    .name = "laptop",
    .hub = {"[2001:db8::1]:2200", "first.last", KEY},
    .reach = {(const char *const[]){"localhost:22", "db.example:5900", "localhost:5900"}, 3},
    .inviter = "desk",
    .inner = {"localhost:12000", "moat-tunnel", KEY},
};

static bool parses(struct slice text)
{
    AUTO(arena_fini) struct arena arena = {0};
    return tunnel_token_parse(text, &arena, &(struct tunnel_token){0}, NULL) == RC_OK;
}

static bool is_accepted(const struct tunnel_token *t)
{
    AUTO(arena_fini) struct arena arena = {0};
    return parses(slice_str(tunnel_token_text(t, &arena)));
}

static void assert_refused_with(struct tunnel_token *t, const char **field, const char *value)
{
    const char *good = *field;
    assert_true(is_accepted(t));
    *field = value;
    if (is_accepted(t))
        fail_msg("accepted \"%s\" instead of \"%s\"", value, good);
    *field = good;
}

static void test_a_token_yields_its_key_hosts_and_ports(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct tunnel_token t;
    assert_int_equal(
        tunnel_token_parse(slice_str(tunnel_token_text(&guest, &arena)), &arena, &t, NULL), RC_OK);
    assert_string_equal(tunnel_token_public_key(&t, &arena), KEY);
    assert_string_equal(tunnel_token_known_hosts(&t, &arena),
                        "[2001:db8::1]:2200 " KEY "\ndesk.share " KEY "\n");
    assert_int_equal(tunnel_token_local_port(&t, 0), 10022);
    assert_int_equal(tunnel_token_local_port(&t, 1), 5900);
    assert_int_equal(tunnel_token_local_port(&t, 2), 5901);
}

static void test_a_truncated_or_altered_token_is_refused(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(token_fini) struct token cluster = {0};
    const char *text = tunnel_token_text(&guest, &arena);
    for (size_t i = 0; text[i]; i++) {
        assert_false(parses(slice_of(text, i)));
        assert_false(parses(slice_str(arena_printf(&arena, "%.*s%c%s", (int)i, text,
                                                   text[i] == 'x' ? 'y' : 'x', text + i + 1))));
    }
    assert_int_equal(token_parse(slice_str(text), &cluster, NULL), RC_VERSION);
}

static void test_no_field_accepts_the_syntax_of_paths_units_or_ssh_config(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct tunnel_token t = guest;
    const char *target = "localhost:80";
    const char **fields[] = {&t.name,        &t.inviter,       &t.hub.account, &t.inner.account,
                             &t.hub.address, &t.inner.address, &target,        &t.hub.key,
                             &t.inner.key,   &t.seed};
    t.reach = (struct texts){&target, 1};
    for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
        const char *good = *fields[i];
        assert_refused_with(&t, fields[i], arena_printf(&arena, "-%s", good));
        assert_refused_with(&t, fields[i], arena_printf(&arena, "%s\n%s", good, good));
        for (const char *c = "\n\r\t\033 !\"#$%&'()*,/;<=>?@[\\]`{|}~"; *c; c++) {
            assert_refused_with(&t, fields[i], arena_printf(&arena, "%c%s", *c, good));
            assert_refused_with(&t, fields[i], arena_printf(&arena, "%s%c", good, *c));
            assert_refused_with(&t, fields[i],
                                arena_printf(&arena, "%.2s%c%s", good, *c, good + 2));
        }
    }
}

static void test_names_and_addresses_must_have_their_plain_form(void **state)
{
    (void)state;
    static const char *const names[] = {
        "",     "..",          "hub.jump",
        "8001", "b\303\274ro", "a234567890123456789012345678901234567890123456789"};
    static const char *const addresses[] = {
        "",        "hub",         ":22",    "hub:0",         "hub:65536",
        "hub:ssh", "/run/a.sock", "::1:22", "[fe80::1%d]:22"};
    struct tunnel_token t = guest;
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_refused_with(&t, &t.name, names[i]);
    for (size_t i = 0; i < ARRAY_LEN(addresses); i++)
        assert_refused_with(&t, &t.hub.address, addresses[i]);
    assert_refused_with(&t, &t.seed, "");
    assert_refused_with(&t, &t.hub.key, "");
}

static void test_a_token_cannot_choose_a_local_port_to_expose(void **state)
{
    (void)state;
    struct tunnel_token t = {SEED, .name = "desk", .hub = guest.hub, .listen = 1, .shares = true};
    assert_true(is_accepted(&t));
    t.inner_port = 22;
    assert_false(is_accepted(&t));
    t = guest;
    t.listen = 22;
    assert_false(is_accepted(&t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_token_yields_its_key_hosts_and_ports),
        cmocka_unit_test(test_a_truncated_or_altered_token_is_refused),
        cmocka_unit_test(test_no_field_accepts_the_syntax_of_paths_units_or_ssh_config),
        cmocka_unit_test(test_names_and_addresses_must_have_their_plain_form),
        cmocka_unit_test(test_a_token_cannot_choose_a_local_port_to_expose),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
