/* Profiles say how a CA signs. What they ask for and moat does not do is refused, not forgotten. */
#include "pki/cfssl/policy.h"

#include "lab.h"

static enum rc read_text(struct lab *lab, const char *text, struct policy *p)
{
    enum rc rc = policy_read(&lab->c, lab_file(lab, text), p);
    unlink(lab->path);
    return rc;
}

static void profiles_are_found_by_name(void **state)
{
    struct lab lab;
    struct policy p;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(
        read_text(&lab,
                  "{\"signing\":{\"default\":{\"expiry\":\"1h\"},\"profiles\":{\"a\":{\"usages\":["
                  "\"signing\",\"no such\",\"server auth\"],\"expiry\":\"2h\",\"backdate\":\"1m\","
                  "\"ocsp_url\":\"o\",\"crl_url\":\"c\",\"issuer_urls\":[\"i\",\"j\"],"
                  "\"not_before\":\"2026-01-01T02:00:00.5+02:00\","
                  "\"not_after\":\"2026-01-02T00:00:00Z\",\"auth_key\":\"k\",\"remote\":\"\"}}},"
                  "\"auth_keys\":{}}",
                  &p),
        RC_OK);
    assert_int_equal(p.n, 2);
    const struct profile *a = policy_profile(&lab.c, &p, "a");
    assert_int_equal(a->usages, TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_SERVER_AUTH));
    assert_int_equal(a->life_s, 7200);
    assert_int_equal(a->backdate_s, 60);
    assert_int_equal(a->fixed.from_s, 1767225600);
    assert_int_equal(a->fixed.to_s, 1767225600 + 86400);
    assert_int_equal(a->urls.n, 4);
    assert_ptr_equal(policy_profile(&lab.c, &p, "b"), &p.v[0]);
    assert_ptr_equal(policy_profile(&lab.c, &p, ""), &p.v[0]);
    assert_int_equal(p.v[0].life_s, 3600);
    policy_fini(&p);
    lab_close(&lab);
}

static void without_a_file_there_is_cfssl_s_own(void **state)
{
    struct lab lab;
    struct policy p;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(policy_read(&lab.c, NULL, &p), RC_OK);
    assert_int_equal(policy_profile(&lab.c, &p, "")->life_s, 8760 * 3600);
    assert_int_equal(policy_profile(&lab.c, &p, "")->usages,
                     TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_KEY_ENCIPHERMENT) | TO(PKI_SERVER_AUTH) |
                         TO(PKI_CLIENT_AUTH));
    policy_fini(&p);
    lab_close(&lab);
}

static void a_profile_can_be_another_server_s(void **state)
{
    struct lab lab;
    struct policy p;
    struct remote r = {0};
    (void)state;
    LAB_OPEN(&lab, "sign", "-profile=a");
    assert_int_equal(
        read_text(
            &lab,
            "{\"signing\":{\"default\":{\"remote\":\"r\"},\"profiles\":{\"a\":{\"auth_remote\":"
            "{\"remote\":\"r\",\"auth_key\":\"k\"}}}},\"remotes\":{\"r\":\"host:1\"},"
            "\"auth_keys\":{\"k\":{\"type\":\"standard\",\"key\":\"4142\"}}}",
            &p),
        RC_OK);
    assert_int_equal(policy_remote(&lab.c, &p, &r), RC_OK);
    assert_string_equal(r.url, "host:1");
    assert_true(slice_eq(secret_slice(&r.key), SLICE_LIT("AB")));
    secret_fini(&r.key);
    policy_fini(&p);
    lab_close(&lab);
}

#define PROFILE(text) "{\"signing\":{\"profiles\":{\"a\":{\"usages\":[\"any\"]," text "}}}}"

static void wrong_files_are_refused(void **state)
{
    static const struct {
        const char *text;
        enum cfssl_code code;
        const char *why;
        const char *help;
    } texts[] = {
        {"{}", CFSSL_PLAIN, "No \"signing\" field present", "print-defaults"},
        {"{", CFSSL_POLICY, "failed to unmarshal configuration: unexpected end", ":1:2: "},
        {"{\"signing\":{\"default\":{}}}", CFSSL_POLICY, "empty expiry string", ":1:23: "},
        {"{\"signing\":{\"profiles\":{\"a\":{}}}}", CFSSL_POLICY, "invalid configuration",
         "needs \"usages\""},
        {PROFILE("\"expiry\":\"8760\""), CFSSL_POLICY, "time: missing unit", "8760h"},
        {PROFILE("\"not_after\":\"tomorrow\""), CFSSL_POLICY, "is not a valid time", "2026-01-02"},
        {PROFILE("\"name_whitelist\":\"(?s)a\""), CFSSL_POLICY, "failed to compile", "(?s)a"},
        {PROFILE("\"lint_error_level\":1"), CFSSL_POLICY, "invalid configuration",
         "\"lint_error_level\""},
        {PROFILE("\"policies\":[{\"id\":\"x\"}]"), CFSSL_POLICY, "Invalid OID", "\"id\""},
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct policy p;
        assert_int_equal(read_text(&lab, texts[i].text, &p), RC_INVALID);
        lab_says(&lab, texts[i].code, texts[i].why, texts[i].help);
        policy_fini(&p);
    }
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(profiles_are_found_by_name),
        cmocka_unit_test(without_a_file_there_is_cfssl_s_own),
        cmocka_unit_test(a_profile_can_be_another_server_s),
        cmocka_unit_test(wrong_files_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
