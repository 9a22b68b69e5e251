/* A token survives being pasted, and each kind of damage gets its own message. */
#include "setup/mailbox/token.h"

#include "core/base/secret.h"
#include "core/x509/chain.h"
#include "core/x509/der.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct token sample(void)
{
    struct token t = {.kind = TOKEN_USER,
                      .cluster = "00112233445566ff",
                      .created_s = 1766448000,
                      .expires_s = 1766451600,
                      .name = "app",
                      .host = "",
                      .endpoints = {"https://10.0.0.1:2379", "https://[fd00::2]:2379"},
                      .endpoints_n = 2,
                      .anchors = {{"moat members", SLICE_INIT("key")}},
                      .anchors_n = 1,
                      .cert = SLICE_INIT("certificate \xfb\xff\xfe"),
                      .seed = {1, 2, 3}};
    token_derive_id(&t);
    return t;
}

static struct buf sample_text(void)
{
    struct buf text = {0};
    struct token t = sample();
    token_write(&t, &text);
    return text;
}

static void assert_is_sample(struct slice text)
{
    AUTO(token_fini) struct token t = {0};
    AUTO(buf_fini) struct buf again = {0};
    AUTO(buf_fini) struct buf wanted = sample_text();
    struct err err = {0};
    if (token_parse(text, &t, &err) != RC_OK)
        fail_msg("%s", err.text);
    token_write(&t, &again);
    assert_true(slice_eq(buf_slice(&again), buf_slice(&wanted)));
    assert_string_equal(t.id, sample().id);
    assert_string_equal(t.endpoints[1], "https://[fd00::2]:2379");
    assert_int_equal(t.expires_s, 1766451600);
}

static void assert_refused(struct slice text, const char *cause)
{
    AUTO(token_fini) struct token t = {0};
    struct err err = {0};
    assert_int_not_equal(token_parse(text, &t, &err), RC_OK);
    if (!strstr(err.text, cause))
        fail_msg("\"%s\" is not in: %s", cause, err.text);
}

static void test_a_token_is_one_word_that_needs_no_quoting(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = sample_text();
    assert_is_sample(buf_slice(&text));
    buf_append_u8(&text, '\0');
    const char *rest = (const char *)text.p + strlen(TOKEN_PREFIX);
    assert_int_equal(
        strspn(rest, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"),
        strlen(rest));
}

static void test_wrapping_and_quoting_are_ignored(void **state)
{
    (void)state;
    static const char *const ways[][3] = {
        {"\xef\xbb\xbf", "\r\n", "\r\n"},
        {"> moat join ", "\n> ", "\n> Regards"},
        {"sudo moat join '", " \\\n  ", "' --name b"},
        {"\xe2\x80\x9c", "\xe2\x80\x8b", "\xe2\x80\x9d."},
        {"", "=\n", ""},
    };
    AUTO(buf_fini) struct buf text = sample_text();
    for (size_t w = 0; w < ARRAY_LEN(ways); w++) {
        for (size_t width = 3; width < 80; width += 19) {
            AUTO(buf_fini) struct buf pasted = {0};
            buf_append_str(&pasted, ways[w][0]);
            for (size_t i = 0; i < text.n; i++)
                buf_printf(&pasted, "%s%c", i && i % width == 0 ? ways[w][1] : "", text.p[i]);
            buf_append_str(&pasted, ways[w][2]);
            assert_is_sample(buf_slice(&pasted));
        }
    }
}

static void test_a_token_cut_at_any_character_is_truncated(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = sample_text();
    for (size_t n = 0; n < text.n; n++)
        assert_refused(slice_of(text.p, n), n < strlen(TOKEN_PREFIX) ? "not a token" : "truncated");
    assert_refused(slice_skip(buf_slice(&text), 1), "its beginning is missing");
}

static void test_any_changed_character_is_noticed(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = sample_text();
    for (size_t i = strlen(TOKEN_PREFIX); i < text.n; i++) {
        uint8_t was = text.p[i];
        text.p[i] = was == 'A' ? 'B' : 'A';
        assert_refused(buf_slice(&text), "damaged");
        text.p[i] = was;
    }
    buf_append_u8(&text, 'A');
    assert_refused(buf_slice(&text), "damaged");
}

static void test_other_texts_are_named(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf two = sample_text();
    struct token t = sample();
    buf_append_str(&two, "\nmoat join ");
    token_write(&t, &two);
    assert_refused(buf_slice(&two), "more than one token");
    assert_refused(SLICE_LIT("moat2.AAAA"), "cannot read a token that begins with \"moat2.\"");
    memset(buf_extend(&two, TOKEN_TEXT_MAX), ' ', TOKEN_TEXT_MAX);
    assert_refused(buf_slice(&two), "longer than");
}

static void test_control_characters_do_not_reach_the_terminal(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf text = {0};
    struct token t = sample();
    t.name = "\033[2J";
    token_write(&t, &text);
    assert_refused(buf_slice(&text), "not valid");
}

static void test_an_anchor_becomes_a_ca_certificate_with_its_key(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf der = {0};
    AUTO(secret_buf_fini) struct buf pem = {0};
    struct token t = sample();
    struct pki_key *key = NULL;
    struct pki_cert *cert = NULL;
    assert_int_equal(token_write_trusted(&t, &pem, NULL), RC_MALFORMED);
    token_write_key(&t, &pem);
    assert_int_equal(pki_key_read(buf_slice(&pem), NULL, &key, NULL), RC_OK);
    assert_int_equal(pki_key_type(key), PKI_ED25519);
    pki_der_write_public_key(key, &der);
    t.anchors[0].key = buf_slice(&der);
    assert_int_equal(token_write_trusted(&t, &pem, NULL), RC_OK);
    assert_int_equal(pki_cert_read(buf_slice(&pem), &cert, NULL), RC_OK);
    struct pki_key *certified = pki_cert_key(cert);
    assert_true(pki_key_same(certified, key));
    pki_key_free(certified);
    pki_key_free(key);
    pki_cert_free(cert);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_token_is_one_word_that_needs_no_quoting),
        cmocka_unit_test(test_wrapping_and_quoting_are_ignored),
        cmocka_unit_test(test_a_token_cut_at_any_character_is_truncated),
        cmocka_unit_test(test_any_changed_character_is_noticed),
        cmocka_unit_test(test_other_texts_are_named),
        cmocka_unit_test(test_control_characters_do_not_reach_the_terminal),
        cmocka_unit_test(test_an_anchor_becomes_a_ca_certificate_with_its_key),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
