/* A request's file says what the certificate is to say; what is missing has a meaning. */
#include "pki/cfssl/request.h"

#include "lab.h"

static enum rc read_text(struct lab *lab, const char *text, struct request *r)
{
    enum rc rc = request_read(&lab->c, lab_file(lab, text), r);
    unlink(lab->path);
    return rc;
}

static void a_full_request_is_read(void **state)
{
    struct lab lab;
    struct request r;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(
        read_text(
            &lab,
            "{\"CN\":\"a\",\"hosts\":[\"b\",\"\",\"1.2.3.4\",\"c@d.e\"],\"serialnumber\":\"7\","
            "\"key\":{\"algo\":\"rsa\",\"size\":3072},"
            "\"names\":[{\"C\":\"DE\",\"L\":\"\"},{\"O\":\"f\",\"OU\":\"g\",\"ST\":\"h\"}],"
            "\"ca\":{\"expiry\":\"2h\",\"backdate\":\"60s\",\"pathlen\":2}}",
            &r),
        RC_OK);
    assert_string_equal(pki_list_find(&r.t.subject, PKI_COMMON_NAME), "a");
    assert_string_equal(pki_list_find(&r.t.subject, PKI_SERIAL_NUMBER), "7");
    assert_string_equal(pki_list_find(&r.t.subject, PKI_PROVINCE), "h");
    assert_null(pki_list_find(&r.t.subject, PKI_LOCALITY));
    assert_int_equal(r.t.names.n, 3);
    assert_string_equal(pki_list_find(&r.t.names, PKI_EMAIL), "c@d.e");
    assert_string_equal(r.algo, "rsa");
    assert_int_equal(r.size, 3072);
    assert_true(r.t.ca && r.t.path_limited);
    assert_int_equal(r.t.path_len, 2);
    assert_int_equal(r.ca_life_s, 7200);
    assert_int_equal(r.ca_backdate_s, 60);
    request_set_name(&r, "z");
    request_set_hosts(&lab.c, &r.t.names, "x,, 1.1.1.1 ");
    assert_string_equal(pki_list_find(&r.t.subject, PKI_COMMON_NAME), "z");
    assert_string_equal(pki_list_find(&r.t.subject, PKI_UNIT), "g");
    assert_int_equal(r.t.names.n, 2);
    assert_string_equal(pki_list_find(&r.t.names, PKI_IP), "1.1.1.1");
    request_fini(&r);
    lab_close(&lab);
}

/* The last common name of several is what etcd and moat take for a client's user. */
static void a_subject_has_one_common_name_and_keeps_its_address(void **state)
{
    struct pki_template t = {0};
    struct pki_key *key = NULL;
    struct pki_key *its = NULL;
    struct buf pem = {0};
    (void)state;
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("a"));
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("b"));
    pki_list_add(&t.subject, PKI_EMAIL_ADDRESS, SLICE_LIT("a@b.example"));
    pki_list_add(&t.subject, PKI_UNIT, SLICE_LIT("c"));
    pki_list_add(&t.subject, PKI_UNIT, SLICE_LIT("d"));
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    assert_int_equal(pki_request_write(&t, key, &pem, NULL), RC_OK);
    pki_template_fini(&t);
    assert_int_equal(request_parse(buf_slice(&pem), &t, &its, NULL), RC_OK);
    assert_string_equal(pki_list_find(&t.subject, PKI_COMMON_NAME), "b");
    assert_string_equal(pki_list_find(&t.subject, PKI_OTHER_ATTRIBUTE),
                        "1.2.840.113549.1.9.1=a@b.example");
    assert_int_equal(t.subject.n, 4);
    pki_template_fini(&t);
    pki_key_free(key);
    pki_key_free(its);
    buf_fini(&pem);
}

static void what_is_missing_of_a_key_has_a_meaning(void **state)
{
    static const struct {
        const char *text;
        enum pki_key_type type;
        unsigned bits;
    } keys[] = {
        {"{}", PKI_ECDSA, 256},
        {"{\"key\":null}", PKI_ECDSA, 256},
        {"{\"key\":{\"algo\":\"RSA\"}}", PKI_RSA, 2048},
        {"{\"key\":{\"size\":\"384\"}}", PKI_ECDSA, 384},
        {"{\"key\":{\"algo\":\"ed25519\"}}", PKI_ED25519, 256},
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        struct request r;
        struct pki_key *key = NULL;
        assert_int_equal(read_text(&lab, keys[i].text, &r), RC_OK);
        assert_int_equal(request_key(&lab.c, &r, &key), RC_OK);
        assert_int_equal(pki_key_type(key), keys[i].type);
        if (keys[i].type != PKI_ED25519)
            assert_int_equal(pki_key_bits(key), keys[i].bits);
        pki_key_free(key);
        request_fini(&r);
    }
    lab_close(&lab);
}

static void a_key_that_cannot_be_made_says_why_as_cfssl(void **state)
{
    static const char *const keys[][3] = {
        {"{\"key\":{\"algo\":\"rsa\",\"size\":1024}}", "RSA key is too weak", ":1:29: "},
        {"{\"key\":{\"algo\":\"rsa\",\"size\":9000}}", "RSA key size too large", "8192"},
        {"{\"key\":{\"size\":2048}}", "invalid curve", "384"},
        {"{\"key\":{\"algo\":\"dsa\"}}", "invalid algorithm", "\"ecdsa\""},
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
        struct request r;
        struct pki_key *key = NULL;
        assert_int_equal(read_text(&lab, keys[i][0], &r), RC_OK);
        assert_int_equal(request_key(&lab.c, &r, &key), RC_INVALID);
        assert_null(key);
        lab_says(&lab, CFSSL_KEY_GENERATION, keys[i][1], keys[i][2]);
        request_fini(&r);
    }
    lab_close(&lab);
}

static void wrong_values_are_named(void **state)
{
    static const char *const texts[][3] = {
        {"[]", "cannot unmarshal", "must be an object"},
        {"{\"hosts\":\"a\"}", "cannot unmarshal", "\"hosts\" must be a list"},
        {"{\"names\":[\"a\"]}", "cannot unmarshal", "\"names\" must be an object"},
        {"{\"ca\":{\"expiry\":\"1y\"}}", "unknown unit \"y\"", "8760h"},
        {"{\"ca\":{\"pathlen\":-2}}", "cannot unmarshal", "pathlen"},
    };
    struct lab lab;
    (void)state;
    LAB_OPEN(&lab, "version");
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct request r;
        assert_int_equal(read_text(&lab, texts[i][0], &r), RC_INVALID);
        lab_says(&lab, CFSSL_PLAIN, texts[i][1], texts[i][2]);
        request_fini(&r);
    }
    lab_close(&lab);
}

static void a_subject_that_is_no_object_is_refused(void **state)
{
    struct lab lab;
    struct request r;
    (void)state;
    LAB_OPEN(&lab, "version");
    assert_int_equal(read_text(&lab, "{\"CN\":\"a\"}", &r), RC_OK);
    assert_int_equal(request_override(&lab.c, &r.file, doc_member(r.file.root, "CN"), &r.t.subject),
                     RC_INVALID);
    lab_says(&lab, CFSSL_PLAIN, "cannot unmarshal a string into \"subject\"", "must be an object");
    request_fini(&r);
    lab_close(&lab);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_request_is_read),
        cmocka_unit_test(a_subject_has_one_common_name_and_keeps_its_address),
        cmocka_unit_test(what_is_missing_of_a_key_has_a_meaning),
        cmocka_unit_test(a_key_that_cannot_be_made_says_why_as_cfssl),
        cmocka_unit_test(wrong_values_are_named),
        cmocka_unit_test(a_subject_that_is_no_object_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
