/* The settings come from recorded.txt, which the script `record` has written from the `sshd -T` of
 * OpenSSH 9.2p1 (Debian 12). Each output is for a login of the account from ADDRESS, and is named
 * after the lines of sshd_config that precede the drop-in. A semicolon separates two lines. */
#include "setup/sshd/decide.h"

#include "core/os/atomic_file.h"
#include "setup/sshd/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ADDRESS          "192.0.2.1"
#define CERTIFICATES     "ecdsa-sha2-nistp256-cert-v01@openssh.com,ssh-ed25519-cert-v01@openssh.com"
#define THREE_POLICIES   "AllowUsers ann; DenyGroups moat*; DisableForwarding yes"
#define THREE_EXCEPTIONS "AllowUsers moat-forward; DenyGroups nobody; DisableForwarding no"

static struct arena arena;
static const char *recording; /* the text of recorded.txt */
static const char *drop_in;   /* the text that moat writes */

static int set_up(void **state)
{
    AUTO(buf_fini) struct buf text = {0};
    struct sshd_setup member = {.client_port = 2379, .peer_port = 2380};
    struct sshd_job job = {.opt = &member, .pki = "/var/lib/moat/pki"};
    (void)state;
    assert_int_equal(atomic_file_read(RECORDED, &text, NULL), RC_OK);
    recording = arena_string(&arena, buf_slice(&text));
    assert_int_equal(sshd_drop_in_make(&job), RC_OK);
    drop_in = arena_string(&arena, slice_str(job.drop_in));
    setup_free(&job.s);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_fini(&arena);
    return 0;
}

/* Return the lines that recorded.txt has for a configuration, each after a line break. */
static const char *section(const char *configuration)
{
    const char *heading = strstr(recording, arena_printf(&arena, "\n[%s]\n", configuration));
    assert_non_null(heading);
    const char *start = strchr(heading + 1, '\n');
    const char *next = strstr(start, "\n[");
    return arena_string(&arena,
                        next ? slice_of(start, (size_t)(next + 1 - start)) : slice_str(start));
}

/* Append the lines with a plus sign, except for those that `changes` has with a minus sign. */
static void append_lines(const char *lines, const char *changes, struct buf *out)
{
    for (struct slice rest = slice_str(lines); rest.n > 0;) {
        const char *line = arena_string(&arena, slice_take_until(&rest, '\n'));
        if (*line == '+' && !strstr(changes, arena_printf(&arena, "\n-%s\n", line + 1)))
            buf_printf(out, "%s\n", line + 1);
    }
}

/* Return sshd's output. The lines that differ from the default are moved to the end. */
static const char *recorded(const char *configuration)
{
    AUTO(buf_fini) struct buf out = {0};
    const char *changes = *configuration ? section(configuration) : "";
    append_lines(section(""), changes, &out);
    append_lines(changes, "", &out);
    return arena_string(&arena, buf_slice(&out));
}

static const char *text_of(struct sshd_lines lines)
{
    const char *text = "";
    for (size_t i = 0; i < lines.n; i++)
        text = arena_printf(&arena, "%s%s%s %s", text, i ? "; " : "", lines.v[i].keyword,
                            lines.v[i].value);
    return text;
}

static struct sshd_login login_with(const char *settings)
{
    return sshd_decide_login(settings, drop_in, ADDRESS, &arena);
}

static void assert_admits(const char *settings)
{
    const struct sshd_login login = login_with(settings);
    assert_string_equal(text_of(login.causes), "");
    assert_string_equal(text_of(login.exceptions), "");
    assert_int_equal(login.verdict, SSHD_ADMITS);
}

static void assert_keeps_out(const char *settings, const char *causes, const char *exceptions)
{
    const struct sshd_login login = login_with(settings);
    assert_string_equal(text_of(login.causes), causes);
    assert_string_equal(text_of(login.exceptions), exceptions);
    assert_int_equal(login.verdict, SSHD_KEEPS_OUT);
}

static void assert_ignores_drop_in(const char *settings, const char *cause)
{
    const struct sshd_login login = login_with(settings);
    assert_string_equal(text_of(login.causes), cause);
    assert_string_equal(text_of(login.exceptions), "");
    assert_int_equal(login.verdict, SSHD_IGNORES_DROP_IN);
}

static void test_settings_that_do_not_affect_the_account_admit_it(void **state)
{
    static const char *const configurations[] = {
        "",
        "AllowUsers ann moat-*",
        "AllowUsers ann; AllowUsers moat-forward@192.0.2.0/24",
        "AllowGroups admins moat-forward",
        "DenyUsers ann",
        "DenyUsers moat*@198.51.100.0/24",
        "Match User ann; PubkeyAuthentication no",
        "AuthenticationMethods publickey,publickey publickey",
        "AllowTcpForwarding no; PermitOpen none",
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(configurations); i++)
        assert_admits(recorded(configurations[i]));
}

static void test_each_policy_that_keeps_the_account_out_has_an_exception(void **state)
{
    static const char *const cases[][2] = {
        {"AllowUsers ann", "AllowUsers moat-forward"},
        {"AllowUsers ann moat-forward@198.51.100.0/24", "AllowUsers moat-forward"},
        {"AllowUsers moat-forward@*,!192.0.2.1", "AllowUsers moat-forward"},
        {"AllowGroups admins", "AllowGroups moat-forward"},
        {"DenyUsers moat*@192.0.2.0/24", "DenyUsers nobody"},
        {"DenyGroups moat*", "DenyGroups nobody"},
        {"DisableForwarding yes", "DisableForwarding no"},
        {"PubkeyAuthentication no", "PubkeyAuthentication yes"},
        {"AuthenticationMethods publickey,publickey", "AuthenticationMethods publickey"},
        {"ChrootDirectory %h", "ChrootDirectory none"},
        {"PubkeyAcceptedAlgorithms ssh-ed25519,ssh-ed25519-cert-v01@openssh.com",
         "PubkeyAcceptedAlgorithms " CERTIFICATES},
        {"PubkeyAcceptedAlgorithms ecdsa-sha2-nistp256-cert-v01@openssh.com",
         "PubkeyAcceptedAlgorithms " CERTIFICATES},
        {"CASignatureAlgorithms rsa-sha2-512", "CASignatureAlgorithms ssh-ed25519"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_keeps_out(recorded(cases[i][0]), cases[i][0], cases[i][1]);
    assert_keeps_out(recorded("Match User *,!ann; PubkeyAuthentication no"),
                     "PubkeyAuthentication no", "PubkeyAuthentication yes");
}

static void test_the_exceptions_admit_the_account(void **state)
{
    (void)state;
    assert_keeps_out(recorded(THREE_POLICIES), THREE_POLICIES, THREE_EXCEPTIONS);
    assert_admits(recorded(THREE_POLICIES "; Match User moat-forward; " THREE_EXCEPTIONS));
}

/* These lines are not recorded, because OpenSSH 9.2 has no RefuseConnection. */
static void test_all_policies_are_reported_at_once(void **state)
{
    const struct sshd_login login =
        login_with("allowusers ann\nallowgroups admins\ndenyusers *\ndenygroups *\n"
                   "disableforwarding yes\nrefuseconnection yes\npubkeyauthentication no\n"
                   "authenticationmethods password\nchrootdirectory %h\n"
                   "pubkeyacceptedalgorithms ssh-rsa\ncasignaturealgorithms ssh-rsa\n");
    (void)state;
    assert_int_equal(login.causes.n, SSHD_LINES_MAX);
    assert_int_equal(login.exceptions.n, SSHD_LINES_MAX);
    assert_keeps_out("refuseconnection yes\n", "RefuseConnection yes", "RefuseConnection no");
    assert_admits("refuseconnection no\n");
}

static void test_only_an_exception_from_allowed_addresses_lifts_a_limit(void **state)
{
    (void)state;
    assert_true(
        login_with(recorded("AllowUsers ann moat-forward@198.51.100.0/24")).lifts_address_limit);
    assert_false(login_with(recorded("AllowUsers ann")).lifts_address_limit);
    assert_false(login_with(recorded("DenyUsers moat*@192.0.2.0/24")).lifts_address_limit);
}

static void test_an_earlier_match_block_is_reported_before_any_policy(void **state)
{
    (void)state;
    assert_ignores_drop_in(recorded("Match Address 192.0.2.0/24; AllowTcpForwarding yes"),
                           "AllowTcpForwarding yes");
    assert_ignores_drop_in(recorded("AllowUsers ann; Match all; PermitOpen any; PermitTunnel yes"),
                           "PermitOpen any");
    assert_ignores_drop_in(recorded("(no drop-in)"), "AuthorizedKeysCommand none");
}

static bool conflicts(const char *text)
{
    struct sshconf_setting line;
    assert_int_equal(sshconf_setting_parse(slice_str(text), &arena, &line, NULL), RC_OK);
    return sshd_decide_conflict(drop_in, line.keyword, &line, &arena);
}

static void test_a_line_conflicts_only_if_it_changes_a_value_of_the_drop_in(void **state)
{
    (void)state;
    assert_true(conflicts("AllowTcpForwarding yes"));
    assert_true(conflicts("AllowTcpForwarding no"));
    assert_true(conflicts("PermitOpen 127.0.0.1:2379"));
    assert_true(conflicts("PermitOpen 127.0.0.1:2379 127.0.0.1:2380 db.example:5432"));
    assert_true(conflicts("AuthorizedKeysCommandUser ROOT"));
    assert_false(conflicts("PermitOpen 127.0.0.1:2379 127.0.0.1:2380"));
    assert_false(conflicts("passwordauthentication=No # policy"));
    assert_false(conflicts("PermitTTY yes"));
}

static const char *replaced_limits(const char *settings)
{
    return text_of(sshd_decide_replaced_limits(settings, drop_in, &arena));
}

static void test_limits_on_forwarding_are_reported_if_the_drop_in_changes_them(void **state)
{
    (void)state;
    assert_string_equal(replaced_limits(recorded("(no drop-in)")), "");
    assert_string_equal(replaced_limits(recorded("AllowTcpForwarding local (no drop-in)")), "");
    assert_string_equal(
        replaced_limits(recorded("AllowTcpForwarding no; PermitOpen db.example:5432 (no drop-in)")),
        "AllowTcpForwarding no; PermitOpen db.example:5432");
}

static const char *listen_line(const char *settings, const char *address, bool activated)
{
    const struct sshd_line line =
        sshd_decide_listen_line(settings, address, 2200, activated, &arena);
    return arena_printf(&arena, "%s %s", line.keyword, line.value);
}

static void test_the_line_for_a_new_address_depends_on_its_family(void **state)
{
    static const char *const cases[][3] = {
        {"ListenAddress 127.0.0.1", ADDRESS, "ListenAddress 192.0.2.1:2200"},
        {"ListenAddress 127.0.0.1", "2001:db8::1", "ListenAddress [2001:db8::1]:2200"},
        {"AddressFamily inet", ADDRESS, "ListenAddress 192.0.2.1:2200"},
        {"AddressFamily inet", "2001:db8::1", "AddressFamily any"},
        {"AddressFamily inet6", ADDRESS, "AddressFamily any"},
        {"AddressFamily inet6", "2001:db8::1", "ListenAddress [2001:db8::1]:2200"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(listen_line(recorded(cases[i][0]), cases[i][1], false), cases[i][2]);
    assert_string_equal(listen_line(recorded("AddressFamily inet6"), ADDRESS, true),
                        "ListenStream 192.0.2.1:2200");
}

static void test_the_line_for_a_mismatch_keeps_the_configured_algorithms(void **state)
{
    static const char settings[] = "kexalgorithms k\nhostkeyalgorithms h\nciphers c1,c2\nmacs m\n";
    static const char *const cases[][3] = {
        {"no matching key exchange method found", "KexAlgorithms", "k,curve25519-sha256"},
        {"no matching host key type found", "HostKeyAlgorithms", "h,ssh-ed25519"},
        {"no matching cipher found", "Ciphers", "c1,c2,aes256-gcm@openssh.com"},
        {"no matching MAC found", "MACs", "m,hmac-sha2-256-etm@openssh.com"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct sshd_line line = sshd_decide_algorithm_line(settings, cases[i][0], &arena);
        assert_string_equal(line.keyword, cases[i][1]);
        assert_string_equal(line.value, cases[i][2]);
    }
    assert_null(sshd_decide_algorithm_line(settings, "no matching compression", &arena).keyword);
}

static const char *closed_socket(const char *settings, const char *bound)
{
    const char *socket = sshd_decide_closed_socket(settings, slice_str(bound), &arena);
    return socket ? socket : "none";
}

static void test_a_reload_closes_the_sockets_that_are_no_longer_configured(void **state)
{
    static const char *const cases[][3] = {
        {"", "0.0.0.0:22 [::]:22 ", "none"},
        {"Port 22; Port 2200", "0.0.0.0:2200 ", "none"},
        {"", "0.0.0.0:22 0.0.0.0:2200 [::]:2200 ", "0.0.0.0:2200"},
        {"Port 22; Port 2200", "0.0.0.0:220 ", "0.0.0.0:220"},
        {"AddressFamily inet", "0.0.0.0:22 [::]:22 ", "[::]:22"},
        {"ListenAddress 127.0.0.1", "0.0.0.0:22 ", "0.0.0.0:22"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_string_equal(closed_socket(recorded(cases[i][0]), cases[i][1]), cases[i][2]);
}

static const char *host_key_files(const char *settings)
{
    const char *text = "";
    for (const char *const *path = sshd_decide_host_key_files(settings, &arena); *path; path++)
        text = arena_printf(&arena, "%s<%s>", text, *path);
    return text;
}

static void test_every_host_key_file_is_listed(void **state)
{
    (void)state;
    assert_string_equal(host_key_files(recorded("")), "</run/keys/ed25519>");
    assert_string_equal(host_key_files(recorded("HostKey /run/keys/ecdsa")),
                        "</run/keys/ed25519></run/keys/ecdsa>");
}

static void test_the_path_of_a_host_key_may_contain_a_space(void **state)
{
    (void)state;
    assert_string_equal(host_key_files(recorded("HostKey \"/run/keys/old key\"")),
                        "</run/keys/ed25519></run/keys/old key>");
}

static void test_missing_keywords_restrict_nothing_and_configure_nothing(void **state)
{
    static const char *const outputs[] = {"", "\n\n", "usepam no\n", "allowusers\nhostkey \n"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(outputs); i++) {
        assert_admits(outputs[i]);
        assert_string_equal(listen_line(outputs[i], ADDRESS, false),
                            "ListenAddress 192.0.2.1:2200");
        assert_string_equal(closed_socket(outputs[i], "0.0.0.0:22 "), "0.0.0.0:22");
        assert_string_equal(host_key_files(outputs[i]), "");
    }
}

static const char *with_crlf(const char *text)
{
    AUTO(buf_fini) struct buf out = {0};
    for (struct slice rest = slice_str(text); rest.n > 0;)
        buf_printf(&out, "%s\r\n", arena_string(&arena, slice_take_until(&rest, '\n')));
    return arena_string(&arena, buf_slice(&out));
}

static void test_carriage_returns_are_ignored(void **state)
{
    const char *settings = with_crlf(recorded(""));
    (void)state;
    assert_admits(settings);
    assert_string_equal(closed_socket(settings, "0.0.0.0:22 [::]:22 "), "none");
    assert_string_equal(host_key_files(settings), "</run/keys/ed25519>");
    assert_keeps_out(with_crlf(recorded(THREE_POLICIES)), THREE_POLICIES, THREE_EXCEPTIONS);
}

static void test_a_truncated_output_keeps_the_causes_in_its_complete_lines(void **state)
{
    const char *whole = arena_printf(&arena, "allowgroups admins\n%s", recorded(THREE_POLICIES));
    (void)state;
    for (size_t n = 0; n <= strlen(whole); n++) {
        AUTO(arena_fini) struct arena a = {0};
        const char *settings = arena_string(&a, slice_of(whole, n));
        const struct sshd_login login = sshd_decide_login(settings, drop_in, ADDRESS, &a);
        assert_true(login.verdict != SSHD_ADMITS || !strchr(settings, '\n'));
        assert_int_equal(login.causes.n == 0, login.verdict == SSHD_ADMITS);
        assert_in_range(sshd_decide_replaced_limits(settings, drop_in, &a).n, 0, 2);
        assert_non_null(sshd_decide_listen_line(settings, ADDRESS, 22, false, &a).value);
        assert_non_null(sshd_decide_closed_socket(settings, SLICE_LIT("[::]:2200 "), &a));
        assert_non_null(sshd_decide_host_key_files(settings, &a));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_settings_that_do_not_affect_the_account_admit_it),
        cmocka_unit_test(test_each_policy_that_keeps_the_account_out_has_an_exception),
        cmocka_unit_test(test_the_exceptions_admit_the_account),
        cmocka_unit_test(test_all_policies_are_reported_at_once),
        cmocka_unit_test(test_only_an_exception_from_allowed_addresses_lifts_a_limit),
        cmocka_unit_test(test_an_earlier_match_block_is_reported_before_any_policy),
        cmocka_unit_test(test_a_line_conflicts_only_if_it_changes_a_value_of_the_drop_in),
        cmocka_unit_test(test_limits_on_forwarding_are_reported_if_the_drop_in_changes_them),
        cmocka_unit_test(test_the_line_for_a_new_address_depends_on_its_family),
        cmocka_unit_test(test_the_line_for_a_mismatch_keeps_the_configured_algorithms),
        cmocka_unit_test(test_a_reload_closes_the_sockets_that_are_no_longer_configured),
        cmocka_unit_test(test_every_host_key_file_is_listed),
        cmocka_unit_test(test_the_path_of_a_host_key_may_contain_a_space),
        cmocka_unit_test(test_missing_keywords_restrict_nothing_and_configure_nothing),
        cmocka_unit_test(test_carriage_returns_are_ignored),
        cmocka_unit_test(test_a_truncated_output_keeps_the_causes_in_its_complete_lines),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
