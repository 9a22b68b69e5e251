/* The server signs for who proves to have the profile's key, and the same request gets the same
 * certificate until it is time for another. */
#include "pki/cfssl/handlers.h"

#include "core/base/base64.h"
#include "core/crypto/digest.h"
#include "core/os/atomic_file.h"
#include "lab.h"

#define KEY "0123456789abcdef"
#define CONFIG                                                                                     \
    "{\"signing\":{\"default\":{\"expiry\":\"3h\",\"usages\":[\"any\"]},\"profiles\":{\"a\":{"     \
    "\"expiry\":\"3h\",\"usages\":[\"server auth\",\"client "                                      \
    "auth\"],\"auth_key\":\"k\",\"prev_auth_key\":\"old\"}}},"                                     \
    "\"auth_keys\":{\"k\":{\"type\":\"standard\",\"key\":\"%s\"},"                                 \
    "\"old\":{\"type\":\"standard\",\"key\":\"4142\"}}}"

struct office {
    struct lab lab;
    struct signer signer;
    struct handlers *handlers;
    struct buf csr;
};

static enum rc open_office(struct office *o, const char *key)
{
    struct pki_template t = {.ca = true, .usages = TO(PKI_CERT_SIGN), .life = {0, LAB_NOW * 2LL}};
    AUTO(mem_free_at) char *config = mem_printf(CONFIG, key);
    *o = (struct office){0};
    LAB_OPEN(&o->lab, "serve");
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("Root"));
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &o->signer.key, NULL), RC_OK);
    assert_int_equal(pki_cert_issue(&t, o->signer.key, &(struct pki_issuer){.key = o->signer.key},
                                    &o->signer.cert, NULL),
                     RC_OK);
    t.ca = false;
    assert_int_equal(pki_request_write(&t, o->signer.key, &o->csr, NULL), RC_OK);
    pki_template_fini(&t);
    assert_int_equal(policy_read(&o->lab.c, lab_file(&o->lab, config), &o->signer.policy), RC_OK);
    unlink(o->lab.path);
    return handlers_new(&o->lab.c, &o->signer, &o->handlers);
}

static void close_office(struct office *o)
{
    handlers_free(o->handlers);
    cfssl_signer_close(&o->signer);
    buf_fini(&o->csr);
    lab_close(&o->lab);
}

/* The answer, with a zero behind it. */
static struct buf ask(struct office *o, const char *path, struct slice body, int64_t now_s,
                      unsigned status)
{
    struct buf out = {0};
    unsigned found =
        handlers_respond(o->handlers, SLICE_LIT("POST"), slice_str(path), body, now_s, &out);
    buf_append_u8(&out, 0);
    if (found != status)
        fail_msg("%u: %s", found, (const char *)out.p);
    return out;
}

static struct buf ask_proved(struct office *o, const char *profile, const char *key, int64_t now_s,
                             unsigned status)
{
    uint8_t token[DIGEST_SHA256_LEN];
    struct buf request = {0};
    struct buf body = {0};
    buf_printf(&request, "{\"profile\":\"%s\",\"hosts\":[\"a.example\"],\"certificate_request\":\"",
               profile);
    for (size_t i = 0; i < o->csr.n; i++)
        buf_append_str(&request, o->csr.p[i] == '\n' ? "\\n" : (char[]){(char)o->csr.p[i], 0});
    buf_append_str(&request, "\"}");
    digest_hmac(slice_str(key), buf_slice(&request), token);
    buf_append_str(&body, "{\"token\":\"");
    base64_encode(slice_of(token, sizeof(token)), &body);
    buf_append_str(&body, "\",\"request\":\"");
    base64_encode(buf_slice(&request), &body);
    buf_append_str(&body, "\"}");
    struct buf out = ask(o, "/api/v1/cfssl/authsign", buf_slice(&body), now_s, status);
    buf_fini(&request);
    buf_fini(&body);
    return out;
}

#define RAW_KEY "\x01\x23\x45\x67\x89\xab\xcd\xef"

static void who_has_the_key_gets_one_certificate_until_it_is_due(void **state)
{
    static const int64_t later_s[] = {0, 3600, 3 * 3600};
    struct office o;
    struct buf answers[3];
    (void)state;
    assert_int_equal(open_office(&o, KEY), RC_OK);
    for (size_t i = 0; i < 3; i++)
        answers[i] = ask_proved(&o, "a", RAW_KEY, LAB_NOW + later_s[i], 200);
    assert_string_equal((char *)answers[0].p, (char *)answers[1].p);
    assert_string_not_equal((char *)answers[0].p, (char *)answers[2].p);
    assert_non_null(
        strstr((char *)answers[0].p, "{\"success\":true,\"result\":{\"certificate\":\""));
    for (size_t i = 0; i < 3; i++)
        buf_fini(&answers[i]);
    close_office(&o);
}

static void a_key_counts_until_the_next_but_one(void **state)
{
    struct office o;
    (void)state;
    assert_int_equal(open_office(&o, KEY), RC_OK);
    struct buf out = ask_proved(&o, "a", "AB", LAB_NOW, 200);
    buf_fini(&out);
    close_office(&o);
}

static void refused(struct office *o, const char *profile, const char *key, const char *why)
{
    struct buf out = ask_proved(o, profile, key, LAB_NOW, 400);
    assert_non_null(strstr((char *)out.p, why));
    assert_null(strstr((char *)out.p, "BEGIN CERTIFICATE"));
    buf_fini(&out);
}

static void nobody_else_gets_any(void **state)
{
    struct office o;
    (void)state;
    assert_int_equal(open_office(&o, KEY), RC_OK);
    refused(&o, "a", "another", "invalid token");
    refused(&o, "", RAW_KEY, "no authentication provider"); /* the default profile has no key */
    refused(&o, "", "", "no authentication provider");
    close_office(&o);
}

static void info_says_whom_to_trust(void **state)
{
    struct office o;
    (void)state;
    assert_int_equal(open_office(&o, KEY), RC_OK);
    struct buf out = ask(&o, "/api/v1/cfssl/info", SLICE_LIT("{\"profile\":\"a\"}"), LAB_NOW, 200);
    assert_non_null(strstr((char *)out.p, "-----END CERTIFICATE-----\",\"usages\":[\"server auth\","
                                          "\"client auth\"],\"expiry\":\"3h\"},\"errors\":[]"));
    buf_fini(&out);
    static const struct {
        const char *path;
        const char *body;
        unsigned status;
    } wrong[] = {{"/api/v1/cfssl/info", "[]", 400},
                 {"/api/v1/cfssl/info", "{", 400},
                 {"/api/v1/cfssl/authsign", "{\"token\":\"!\"}", 400},
                 {"/api/v1/cfssl/authsign", "{\"token\":\"\",\"request\":\"\"}", 400},
                 {"/api/v1/cfssl/sign", "{}", 404}};
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        out = ask(&o, wrong[i].path, slice_str(wrong[i].body), LAB_NOW, wrong[i].status);
        assert_non_null(strstr((char *)out.p, "{\"success\":false,\"result\":null,\"errors\":[{"));
        buf_fini(&out);
    }
    close_office(&o);
}

static void a_key_that_is_none_stops_the_start(void **state)
{
    static const char *const keys[] = {"", "abc", "xyz0", "file:/none", "env:MOAT_NONE"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        struct office o;
        assert_int_equal(open_office(&o, keys[i]), RC_INVALID);
        assert_int_equal(o.lab.c.code, CFSSL_POLICY);
        close_office(&o);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_has_the_key_gets_one_certificate_until_it_is_due),
        cmocka_unit_test(a_key_counts_until_the_next_but_one),
        cmocka_unit_test(nobody_else_gets_any),
        cmocka_unit_test(info_says_whom_to_trust),
        cmocka_unit_test(a_key_that_is_none_stops_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
