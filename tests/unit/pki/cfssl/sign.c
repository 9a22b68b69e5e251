/* A certificate has the life, usages and names that its profile gives it, and no CA comes out where
 * the profile or the CA above has none. */
#include "pki/cfssl/sign.h"

#include "core/os/atomic_file.h"
#include "lab.h"

#define CONFIG                                                                                     \
    "{\"signing\":{\"default\":{\"expiry\":\"1h\",\"crl_url\":\"http://d\"},\"profiles\":{"        \
    "\"leaf\":{\"usages\":[\"server auth\"],\"ocsp_url\":\"http://o\","                            \
    "\"name_whitelist\":\"\\\\.example$\"},"                                                       \
    "\"ca\":{\"usages\":[\"cert sign\"],\"expiry\":\"2h\",\"backdate\":\"1m\","                    \
    "\"ca_constraint\":{\"is_ca\":true,\"max_path_len_zero\":true}},"                              \
    "\"long\":{\"usages\":[\"cert sign\"],\"ca_constraint\":{\"is_ca\":true}}}}}"

static char dir[] = "/tmp/moat-cfssl-XXXXXX";

static void write_file(const char *name, struct buf *text, enum atomic_file_kind kind)
{
    assert_int_equal(atomic_file_write(name, buf_slice(text), kind, NULL), RC_OK);
    buf_fini(text);
}

/* A CA in files: ca.pem with ca-key.pem, and a configuration. */
static int set_up(void **state)
{
    struct lab lab;
    struct request r = {.t.ca = true, .t.path_limited = true, .t.path_len = 1};
    struct pki_key *key = NULL;
    struct buf text = {0};
    (void)state;
    if (!mkdtemp(dir) || chdir(dir) != 0)
        return -1;
    LAB_OPEN(&lab, "gencert");
    pki_list_add(&r.t.subject, PKI_COMMON_NAME, SLICE_LIT("Root"));
    pki_list_add_host(&r.t.names, SLICE_LIT("a.example"));
    pki_list_add_host(&r.t.names, SLICE_LIT("1.2.3.4"));
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(sign_root(&lab.c, &r, key, &text), RC_OK);
    write_file("ca.pem", &text, ATOMIC_FILE_PUBLIC);
    pki_key_write(key, &text);
    write_file("ca-key.pem", &text, ATOMIC_FILE_SECRET);
    buf_append_str(&text, CONFIG);
    write_file("config.json", &text, ATOMIC_FILE_PUBLIC);
    pki_template_fini(&r.t);
    pki_key_free(key);
    lab_close(&lab);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    unlink("ca.pem");
    unlink("ca-key.pem");
    unlink("config.json");
    return chdir("/") == 0 ? rmdir(dir) : -1;
}

static struct pki_template read_back(struct buf *pem)
{
    struct pki_cert *cert = NULL;
    struct pki_template t = {0};
    assert_int_equal(pki_cert_read(buf_slice(pem), &cert, NULL), RC_OK);
    assert_int_equal(pki_cert_template(cert, &t, NULL), RC_OK);
    pki_cert_free(cert);
    buf_fini(pem);
    return t;
}

static enum rc sign(struct lab *lab, const struct pki_template *asked, struct buf *out)
{
    struct signer s;
    enum rc rc = cfssl_signer_open(&lab->c, &s);
    if (rc == RC_OK)
        rc =
            cfssl_signer_sign(&lab->c, &s, flag_string(lab->c.flags, "profile"), asked, s.key, out);
    cfssl_signer_close(&s);
    return rc;
}

static void a_root_lives_five_years_and_names_addresses_alone(void **state)
{
    struct buf pem = {0};
    (void)state;
    assert_int_equal(atomic_file_read("ca.pem", &pem, NULL), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_int_equal(t.life.from_s, LAB_NOW + 29 - 300); /* the next minute is nearer */
    assert_int_equal(t.life.to_s - t.life.from_s, 43800 * 3600);
    assert_int_equal(t.usages, TO(PKI_CERT_SIGN) | TO(PKI_CRL_SIGN));
    assert_true(t.ca && t.path_limited && t.path_len == 1);
    assert_int_equal(t.names.n, 1);
    assert_string_equal(t.names.v[0].text, "1.2.3.4");
    pki_template_fini(&t);
}

static void a_leaf_is_as_its_profile_says(void **state)
{
    struct lab lab;
    struct pki_template asked = {0};
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "sign", "-ca=ca.pem", "-ca-key=ca-key.pem", "-config=config.json",
             "-profile=leaf");
    pki_list_add_host(&asked.names, SLICE_LIT("a.example"));
    assert_int_equal(sign(&lab, &asked, &pem), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_int_equal(t.usages, TO(PKI_SERVER_AUTH));
    assert_int_equal(t.life.to_s - t.life.from_s, 3600); /* the default profile's */
    assert_string_equal(pki_list_find(&t.urls, PKI_URL_CRL), "http://d");
    assert_string_equal(pki_list_find(&t.urls, PKI_URL_OCSP), "http://o");
    assert_false(t.ca);
    assert_int_equal(t.names.n, 1);
    pki_list_add_host(&asked.names, SLICE_LIT("1.2.3.4"));
    pki_list_add_host(&asked.names, SLICE_LIT("a.example.com"));
    assert_int_equal(sign(&lab, &asked, &pem), RC_INVALID);
    lab_says(&lab, CFSSL_NOT_LISTED, "does not match policy whitelist", "\"a.example.com\"");
    pki_list_add(&asked.subject, PKI_COMMON_NAME, SLICE_LIT("a.example"));
    pki_list_add(&asked.subject, PKI_COMMON_NAME, SLICE_LIT("root"));
    assert_int_equal(sign(&lab, &asked, &pem), RC_INVALID);
    lab_says(&lab, CFSSL_NOT_LISTED, "does not match policy whitelist", "\"root\"");
    asked.ca = true;
    assert_int_equal(sign(&lab, &asked, &pem), RC_INVALID);
    lab_says(&lab, CFSSL_REQUEST, "Policy violation request", "\"is_ca\"");
    pki_template_fini(&asked);
    pki_template_fini(&t);
    lab_close(&lab);
}

static void a_ca_has_no_longer_path_than_the_one_above(void **state)
{
    struct lab lab;
    struct pki_template asked = {.ca = true};
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "sign", "-ca=ca.pem", "-ca-key=ca-key.pem", "-config=config.json", "-profile=ca",
             "-crl=http://e");
    assert_int_equal(sign(&lab, &asked, &pem), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_true(t.ca && t.path_limited && t.path_len == 0);
    assert_int_equal(t.life.from_s, LAB_NOW + 29 - 60);
    assert_string_equal(pki_list_find(&t.urls, PKI_URL_CRL), "http://e");
    asked.path_limited = true;
    asked.path_len = 1;
    assert_int_equal(sign(&lab, &asked, &pem), RC_INVALID);
    lab_says(&lab, CFSSL_REQUEST, "Policy violation request", "pathlen");
    pki_template_fini(&t);
    lab_close(&lab);
}

static void a_ca_has_no_longer_path_than_it_has_asked_for(void **state)
{
    struct lab lab;
    struct pki_template asked = {.ca = true, .path_limited = true};
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "sign", "-ca=ca.pem", "-ca-key=ca-key.pem", "-config=config.json",
             "-profile=long");
    assert_int_equal(sign(&lab, &asked, &pem), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_true(t.ca && t.path_limited && t.path_len == 0);
    pki_template_fini(&t);
    asked.path_limited = false;
    assert_int_equal(sign(&lab, &asked, &pem), RC_OK);
    t = read_back(&pem);
    assert_true(t.ca && !t.path_limited);
    pki_template_fini(&t);
    lab_close(&lab);
}

static void who_signs_himself_keeps_to_his_profile(void **state)
{
    struct lab lab;
    struct request r = {0};
    struct pki_key *key = NULL;
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "selfsign", "-config=config.json", "-profile=ca");
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(sign_self(&lab.c, &r, key, &pem), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_int_equal(t.usages, TO(PKI_CERT_SIGN));
    assert_true(t.ca && t.path_limited && t.path_len == 0);
    pki_template_fini(&t);
    pki_key_free(key);
    lab_close(&lab);
}

static void without_usages_nothing_is_signed(void **state)
{
    struct lab lab;
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "sign", "-ca=ca.pem", "-ca-key=ca-key.pem", "-config=config.json");
    assert_int_equal(sign(&lab, &(struct pki_template){0}, &pem), RC_INVALID);
    lab_says(&lab, CFSSL_NO_USAGE, "Invalid policy: no key usage available", "-profile");
    lab_close(&lab);
}

static void a_ca_signed_again_lives_as_long_again(void **state)
{
    struct lab lab;
    struct buf pem = {0};
    (void)state;
    LAB_OPEN(&lab, "gencert", "-renewca", "-ca=ca.pem", "-ca-key=ca-key.pem");
    lab.c.now_s += 3600;
    assert_int_equal(sign_again(&lab.c, &pem), RC_OK);
    struct pki_template t = read_back(&pem);
    assert_int_equal(t.life.from_s, LAB_NOW + 29 + 3600 - 300);
    assert_int_equal(t.life.to_s - t.life.from_s, 43800 * 3600);
    pki_template_fini(&t);
    lab_close(&lab);
}

static void files_that_are_mixed_up_are_named(void **state)
{
    static const struct {
        const char *ca;
        const char *key;
        enum cfssl_code code;
        const char *help;
    } files[] = {
        {"-ca=ca-key.pem", "-ca-key=ca.pem", CFSSL_CERT_PARSE, "ca-key.pem: no CERTIFICATE found"},
        {"-ca=config.json", "-ca-key=ca.pem", CFSSL_CERT_DECODE, "config.json"},
        {"-ca=ca.pem", "-ca-key=ca.pem", CFSSL_KEY_DECODE, "ca.pem: no PRIVATE KEY found"},
        {"-ca=ca.pem", "-ca-key=none", CFSSL_CERT_READ, ""},
        {"-ca=ca.pem", "-ca-key=env:MOAT_NONE", CFSSL_CERT_READ, ""},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        struct lab lab;
        struct signer s;
        LAB_OPEN(&lab, "sign", files[i].ca, files[i].key);
        assert_int_equal(cfssl_signer_open(&lab.c, &s), RC_INVALID);
        lab_says(&lab, files[i].code, "", files[i].help);
        cfssl_signer_close(&s);
        lab_close(&lab);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_root_lives_five_years_and_names_addresses_alone),
        cmocka_unit_test(a_leaf_is_as_its_profile_says),
        cmocka_unit_test(a_ca_has_no_longer_path_than_the_one_above),
        cmocka_unit_test(a_ca_has_no_longer_path_than_it_has_asked_for),
        cmocka_unit_test(who_signs_himself_keeps_to_his_profile),
        cmocka_unit_test(without_usages_nothing_is_signed),
        cmocka_unit_test(a_ca_signed_again_lives_as_long_again),
        cmocka_unit_test(files_that_are_mixed_up_are_named),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
