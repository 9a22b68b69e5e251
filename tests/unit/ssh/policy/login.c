/* What a stock client cannot show of a login: tokens, the very second of an expiry, replayed files,
 * files cut at each byte, and thousands of keys. */
#include "ssh/policy/login.h"

#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define JUNE_22_S 1592784000u /* of 2020 */
#define ON_TOKEN  0           /* the number of the key that is */

struct home {
    char path[32];
    struct permit_account account;
    struct buf lines;
    struct permit_keys *keys;
    struct permit_attempt attempt;
    struct permit_login login;
    struct permit_refusal refusal;
};

static int enter(void **state)
{
    static const char *const groups[] = {"staff"};
    static const gid_t gids[] = {50};
    struct home *h = *state = test_calloc(1, sizeof(*h));
    *h = (struct home){"/tmp/moat-login-XXXXXX", {"ann", h->path, "", 1000, 50, gids, groups, 1}};
    return !mkdtemp(h->path) || chdir(h->path) != 0;
}

static int leave(void **state)
{
    struct home *h = *state;
    int failed = rmdir(h->path);
    permit_keys_free(h->keys);
    permit_login_fini(&h->login);
    buf_fini(&h->lines);
    test_free(h);
    return failed;
}

static struct buf key_of(unsigned number)
{
    unsigned point[8] = {number};
    struct buf blob = {0};
    ssh_wr_string(&blob,
                  slice_str(number == ON_TOKEN ? "sk-ssh-ed25519@openssh.com" : "ssh-ed25519"));
    ssh_wr_string(&blob, slice_of(point, sizeof(point)));
    if (number == ON_TOKEN)
        ssh_wr_string(&blob, SLICE_LIT("ssh:"));
    return blob;
}

static void authorize(struct home *h, const char *options, unsigned number)
{
    AUTO(buf_fini) struct buf blob = key_of(number);
    buf_printf(&h->lines, "%s ", options);
    ssh_line_write(buf_slice(&blob), "", &h->lines);
    buf_append_str(&h->lines, "\r\n");
}

static void put(const char *name, struct slice text)
{
    FILE *f = fopen(name, "we");
    assert_true(f && (text.n == 0 || fwrite(text.p, text.n, 1, f) == 1) && fclose(f) == 0);
}

static struct sshconf_server *configure(struct slice text)
{
    static const char *const options[] = {"StrictModes no", "AuthorizedKeysFile keys"};
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct sshconf_server *server = NULL;
    struct err err = {0};
    put("config", text);
    if (sshconf_server_read(&(struct sshconf_server_args){"config", options, 2}, &files, &server,
                            &err))
        assert_memory_equal(err.text, "config:", 7);
    unlink("config");
    return server;
}

/* As in a hub: the keys are made of a record, when the files are out of reach. */
static void load(struct home *h, const char *config)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    struct sshconf_server *server = configure(slice_str(config));
    put("keys", buf_slice(&h->lines));
    permit_account_read(&h->account, server, PERMIT_FILES_OWN, &files);
    permit_account_read(&h->account, server, PERMIT_FILES_ROOT, &files);
    unlink("keys");
    files.replays = true;
    permit_keys_free(h->keys);
    h->keys = permit_keys_new(server, &h->account, &files);
    sshconf_server_free(server);
    buf_clear(&h->lines);
}

static enum rc judge(struct home *h, unsigned number)
{
    AUTO(buf_fini) struct buf blob = key_of(number);
    permit_login_fini(&h->login);
    h->attempt.key.blob = buf_slice(&blob);
    return permit_login_authorize(h->keys, &h->attempt, &h->login, &h->refusal);
}

static void test_a_token_is_touched_and_verified_as_line_and_settings_say(void **state)
{
    static const struct {
        const char *options;
        const char *config;
        unsigned needed;
    } rows[] = {
        {"", "", SSH_TOKEN_TOUCHED},
        {"no-touch-required", "", 0},
        {"verify-required", "", SSH_TOKEN_TOUCHED | SSH_TOKEN_VERIFIED},
        {"no-touch-required", "PubkeyAuthOptions touch-required", SSH_TOKEN_TOUCHED},
        {"no-touch-required", "PubkeyAuthOptions verify-required", SSH_TOKEN_VERIFIED},
    };
    struct home *h = *state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        authorize(h, rows[i].options, ON_TOKEN);
        load(h, rows[i].config);
        h->attempt.key = (struct ssh_login){0};
        assert_int_equal(judge(h, ON_TOKEN), RC_OK);
        for (uint8_t flags = 0; flags < 8; flags++) {
            h->attempt.key = (struct ssh_login){.proved = true, .token_flags = flags};
            assert_int_equal(judge(h, ON_TOKEN) == RC_OK,
                             (flags & rows[i].needed) == rows[i].needed);
        }
    }
}

static void test_a_login_knows_its_last_second_and_outlives_its_files(void **state)
{
    struct home *h = *state;
    h->account.expiry_s = JUNE_22_S + 9;
    authorize(h,
              "\xef\xbb\xbf"
              "expiry-time=\"20200622Z\",permitopen=\"[::1]:*\"",
              1);
    authorize(h, "", 2);
    load(h, "Match Group staff\nForceCommand true");
    h->attempt.now_s = JUNE_22_S + 1;
    assert_int_equal(judge(h, 1), RC_PERMISSION);
    assert_int_equal(judge(h, 2), RC_OK);
    h->attempt.now_s = h->login.until_s;
    assert_int_equal(judge(h, 2), RC_PERMISSION);
    assert_string_equal(h->refusal.why.text, "Account ann has expired");
    h->attempt.now_s = JUNE_22_S;
    assert_int_equal(judge(h, 1), RC_OK);
    assert_true(permit_keys_have(h->keys, h->login.fingerprint));
    load(h, "");
    assert_false(permit_keys_have(h->keys, h->login.fingerprint));
    assert_int_equal(h->login.until_s, JUNE_22_S + 1);
    assert_string_equal(h->login.command, "true");
    assert_string_equal(h->login.options.open.entries[0].name, "::1");
}

/* AddressSanitizer fails this test if the file name belongs to the released login. */
static void test_a_refusal_after_a_matching_line_names_that_line(void **state)
{
    struct home *h = *state;
    AUTO(buf_fini) struct buf options = {0};
    for (unsigned bytes = 0; bytes <= PERMIT_PATTERN_BYTES_MAX; bytes += 50)
        buf_printf(&options, "permitopen=\"unix:/*%050u\",", bytes);
    buf_printf(&options, "no-pty%c", 0);
    authorize(h, "", 2);
    authorize(h, (const char *)options.p, 1);
    load(h, "");
    assert_int_equal(judge(h, 1), RC_PERMISSION);
    assert_non_null(strstr(h->refusal.why.text, "are too long"));
    assert_string_equal(strrchr(h->refusal.at.file, '/'), "/keys");
    assert_int_equal(h->refusal.at.line, 2);
}

static void test_each_of_thousands_of_keys_finds_its_line(void **state)
{
    struct home *h = *state;
    for (unsigned i = 3001; i <= 4000; i++)
        authorize(h, "", i);
    put("revoked", buf_slice(&h->lines));
    buf_clear(&h->lines);
    for (unsigned i = 1; i <= 4000; i++)
        authorize(h, "restrict,port-forwarding,permitlisten=\"8001\"", i);
    load(h, "RevokedKeys revoked");
    unlink("revoked");
    for (unsigned i = 1; i <= 3000; i++) {
        assert_int_equal(judge(h, i), RC_OK);
        assert_int_equal(h->login.at.line, i);
    }
    assert_int_equal(judge(h, 3500), RC_PERMISSION);
    assert_int_equal(judge(h, 4001), RC_NOT_FOUND);
}

static void mark(void *arg, struct permit_login *login, const struct permit_refusal *refusal)
{
    buf_printf(arg, "%u%s ", login->at.line, refusal ? "-" : *login->ca_fingerprint ? "ca" : "+");
}

static void test_a_walk_tells_which_lines_count(void **state)
{
    struct home *h = *state;
    authorize(h, "from=\"::1\"", 1);
    authorize(h, "", 1);
    authorize(h, "", 2);
    authorize(h, "restrict", 2);
    authorize(h, "permitopen=\"5900\"", 3);
    authorize(h, "cert-authority", 4);
    load(h, "Match Group staff\nAuthorizedKeysFile %h/k*");
    permit_keys_walk(h->keys, &h->attempt, mark, &h->lines);
    buf_append_u8(&h->lines, '\0');
    assert_string_equal((const char *)h->lines.p, "1+ 2+ 3+ 4- 5- 6ca ");
    assert_int_equal(permit_keys_notes(h->keys)->n[SSHCONF_DEAD], 1);
    assert_int_equal(permit_keys_notes(h->keys)->n[SSHCONF_WARNING], 1);
}

static bool forwards(const struct permit_login *login)
{
    return !login->options.no_port_forwarding;
}

static bool has_no_lines_left(void *lines)
{
    return --*(unsigned *)lines == 0;
}

static void test_a_search_skips_shadowed_lines_and_can_be_canceled(void **state)
{
    struct home *h = *state;
    authorize(h, "restrict", 1);
    authorize(h, "", 1);
    authorize(h, "", 2);
    load(h, "");
    for (unsigned allowed = 1; allowed <= 3; allowed++) {
        struct permit_search search = {forwards, has_no_lines_left, &(unsigned){allowed}};
        assert_int_equal(permit_keys_any(h->keys, &h->attempt, &search), allowed == 3);
    }
}

static void test_a_line_or_an_account_that_is_cut_is_none(void **state)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct home *h = *state;
    struct sshconf_authorized line;
    struct permit_account account;
    authorize(h, "command=\"a\\\"b\",permitopen=\"unix:/a/*\",from=\"::1\"", 1);
    for (size_t n = 0, whole = h->lines.n - 2; n <= whole; n++)
        assert_int_equal(sshconf_authorized_key(slice_of(h->lines.p, n), (struct sshconf_at){0},
                                                false, &arena, &line, NULL) == RC_OK,
                         n == whole);
    buf_clear(&h->lines);
    permit_account_encode(&h->account, &h->lines);
    for (size_t n = 0; n < h->lines.n; n++)
        assert_int_equal(permit_account_decode(slice_of(h->lines.p, n), &account), RC_MALFORMED);
}

static void test_timeouts_and_penalties_are_read_wherever_the_file_is_cut(void **state)
{
    struct slice text = SLICE_LIT("PerSourcePenalties authfail:1m overflow:deny-all\n"
                                  "PerSourcePenalties authfail:2 max:1h\nListenAddress [::1]:22\n"
                                  "ChannelTimeout \"direct-*=5m\" *=1\nMaxStartups 1:2:3\n"
                                  "Match User=a LocalPort 22\nAuthorizedKeysFile %u\n");
    (void)state;
    for (size_t n = 0; n < text.n; n++)
        sshconf_server_free(configure(slice_of(text.p, n)));
    struct sshconf_server *s = configure(text);
    assert_int_equal(sshconf_channel_timeout_s(&s->rules, "direct-tcpip"), 300);
    assert_int_equal(sshconf_channel_timeout_s(&s->rules, "session"), 1);
    assert_int_equal(sshconf_channel_timeout_s(&s->rules, "global"), 0);
    assert_int_equal(s->per_source_penalties.authfail_s, 60);
    assert_int_equal(s->per_source_penalties.max_s, 3600);
    assert_true(s->per_source_penalties.overflow6_denies);
    sshconf_server_free(s);
}

static void test_only_a_plain_echo_is_one(void **state)
{
    static const char *const others[] = {NULL,
                                         "echo a",
                                         "echo 'a",
                                         "echo 'a' b",
                                         "echo 'a'; id",
                                         "echo 'a'; exit; id",
                                         "echo 'a'$(id)'b'"};
    struct slice text;
    (void)state;
    assert_true(sshconf_command_echoes("echo '$a; b'; exit", &text));
    assert_true(slice_eq(text, SLICE_LIT("$a; b")));
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        assert_false(sshconf_command_echoes(others[i], &text));
}

#define AT_HOME(test) cmocka_unit_test_setup_teardown(test, enter, leave)

int main(void)
{
    const struct CMUnitTest tests[] = {
        AT_HOME(test_a_token_is_touched_and_verified_as_line_and_settings_say),
        AT_HOME(test_a_login_knows_its_last_second_and_outlives_its_files),
        AT_HOME(test_a_refusal_after_a_matching_line_names_that_line),
        AT_HOME(test_each_of_thousands_of_keys_finds_its_line),
        AT_HOME(test_a_walk_tells_which_lines_count),
        AT_HOME(test_a_search_skips_shadowed_lines_and_can_be_canceled),
        AT_HOME(test_a_line_or_an_account_that_is_cut_is_none),
        AT_HOME(test_timeouts_and_penalties_are_read_wherever_the_file_is_cut),
        cmocka_unit_test(test_only_a_plain_echo_is_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
