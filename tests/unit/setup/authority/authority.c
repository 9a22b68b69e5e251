/* A cluster's CA certifies keys that it never sees, for exactly the hosts that a member uses. */
#include "setup/authority/authority.h"

#include "../../pki/ca/lab.h"
#include "pki/ca/issue.h"
#include "pki/ca/verify.h"
#include "setup/attendant/inner.h"

struct first {
    struct pki_key *issuer_key;
    struct pki_key *client_key;
    struct authority_options opt;
    struct authority_first made;
};

static void create(struct first *f)
{
    struct err err = {0};
    *f = (struct first){0};
    lab_ok(pki_key_new(PKI_ECDSA, 256, &f->issuer_key, &err), &err);
    lab_ok(pki_key_new(PKI_ECDSA, 256, &f->client_key, &err), &err);
    f->opt = (struct authority_options){.dir = "pki",
                                        .name = "a",
                                        .peer_url = "https://example.org:2380",
                                        .client_url = "https://example.org:2379",
                                        .issuer_key = f->issuer_key,
                                        .client_key = f->client_key};
    lab_ok(authority_create(&f->opt, &f->made, &err), &err);
}

static void first_fini(struct first *f)
{
    pki_key_free(f->issuer_key);
    pki_key_free(f->client_key);
    authority_first_fini(&f->made);
}

static void test_only_the_same_keys_get_the_same_cluster(void **state)
{
    (void)state;
    AUTO(first_fini) struct first f;
    struct authority_first again;
    struct pki_list faults = {0};
    struct ca_dir ca;
    struct err err = {0};
    create(&f);
    lab_ok(authority_create(&f.opt, &again, &err), &err);
    assert_string_equal(again.cluster, f.made.cluster);
    assert_string_equal(again.answer.issuer_cert, f.made.answer.issuer_cert);
    assert_string_equal(again.answer.client_cert, f.made.answer.client_cert);
    authority_first_fini(&again);
    assert_int_not_equal(access("pki/issued/a/key.pem", F_OK), 0);
    assert_int_not_equal(access("pki/issued/root/key.pem", F_OK), 0);
    lab_ok(ca_open(&ca, "pki", CHAIN_LOG_READ, calls_now_s(), &err), &err);
    ca_verify(&ca, &faults);
    assert_int_equal(faults.n, 0);
    ca_close(&ca);

    f.opt.issuer_key = f.client_key;
    assert_int_equal(authority_create(&f.opt, &again, &err), RC_EXISTS);
    lab_has(&err, "moat invite --member --ca-dir pki");
    authority_first_fini(&again);
}

/* Would OpenSSL accept a server certificate for this host from the member's current issuer? */
static bool covers(const struct first *f, const char *host)
{
    AUTO(buf_fini) struct buf pem = lab_file("pki/issued/a/cert.pem");
    struct pki_template t = {.usages = TO(PKI_SERVER_AUTH), .life = {0, calls_now_s() + DAY}};
    struct pki_chain chain = {0};
    struct pki_cert *cert = NULL;
    buf_append_str(&pem, f->made.answer.members);
    pki_list_add_host(&t.names, slice_str(host));
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("a"));
    assert_int_equal(pki_chain_read(buf_slice(&pem), &chain, NULL), RC_OK);
    const struct pki_issuer by = {chain.v[0], f->issuer_key};
    assert_int_equal(pki_cert_issue(&t, f->client_key, &by, &cert, NULL), RC_OK);
    enum rc rc = pki_chain_verify(&chain, cert, TO(PKI_SERVER_AUTH), calls_now_s(), NULL);
    pki_cert_free(cert);
    pki_chain_fini(&chain);
    pki_template_fini(&t);
    return rc == RC_OK;
}

static void test_an_issuer_covers_no_other_host_even_after_a_renewal(void **state)
{
    (void)state;
    AUTO(first_fini) struct first f;
    struct ca_dir ca;
    struct err err = {0};
    create(&f);
    for (int round = 0; round < 2; round++) {
        assert_true(covers(&f, "example.org"));
        assert_true(covers(&f, "127.0.0.1"));
        assert_false(covers(&f, "b.example.org"));
        assert_false(covers(&f, "example.com"));
        assert_false(covers(&f, "10.0.0.1"));
        lab_ok(ca_open(&ca, "pki", CHAIN_LOG_WRITE, calls_now_s(), &err), &err);
        lab_ok(ca_unlock(&ca, NULL, &err), &err);
        lab_ok(ca_renew(&ca, "a", false, &err), &err);
        lab_ok(ca_update_files(&ca, &err), &err);
        ca_close(&ca);
    }
}

static void test_urls_must_name_one_host_that_the_invitation_allows(void **state)
{
    (void)state;
    static const struct {
        const char *peer;
        const char *client;
        const char *bound;
        enum rc rc;
    } cases[] = {
        {"https://b:1", "https://b:2", "B", RC_OK},
        {"https://[fd00::2]:1", "https://127.0.0.1:2", "fd00:0::2", RC_OK},
        {"https://b:1", "https://b:2", "c", RC_INVALID},
        {"https://b.moat.invalid:1", "https://10.0.0.2:2", "", RC_OK},
        {"https://c.moat.invalid:1", "https://10.0.0.2:2", "", RC_INVALID},
        {"https://b:1", "https://c:2", "", RC_INVALID},
        {"http://b:1", "https://b:2", "", RC_INVALID},
        {"https://b", "https://b:2", "", RC_INVALID},
        {"https://b:1/", "https://b:2", "", RC_INVALID},
        {"https://u@b:1", "https://b:2", "", RC_INVALID},
        {"https://*.b:1", "https://*.b:2", "", RC_INVALID},
        {"https://0.0.0.0:1", "https://0.0.0.0:2", "", RC_INVALID},
        {"https://b,c=d:1", "https://b,c=d:2", "", RC_INVALID},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        if (grant_check_urls("b", cases[i].peer, cases[i].client, cases[i].bound, NULL) !=
            cases[i].rc)
            fail_msg("%s %s", cases[i].peer, cases[i].client);
}

static void test_reserved_names_are_refused(void **state)
{
    (void)state;
    assert_int_equal(authority_check_name(TOKEN_USER, "root", NULL), RC_OK);
    assert_int_equal(authority_check_name(TOKEN_USER, "ann@example.org", NULL), RC_OK);
    assert_int_equal(authority_check_name(TOKEN_MEMBER, "root", NULL), RC_INVALID);
    assert_int_equal(authority_check_name(TOKEN_USER, AUTHORITY_USER, NULL), RC_INVALID);
    assert_int_equal(authority_check_name(TOKEN_USER, "invite-0", NULL), RC_INVALID);
    assert_int_equal(authority_check_name(TOKEN_USER, "../x", NULL), RC_INVALID);
}

static void test_a_ca_without_the_cluster_file_is_not_found(void **state)
{
    (void)state;
    AUTO(first_fini) struct first f;
    create(&f);
    FILE *settings = fopen("client.yaml", "w");
    assert_non_null(settings);
    fprintf(settings,
            "cluster: 0123456789abcdef\nuser: root\nca-dir: %s/pki\n"
            "endpoints: [https://example.org:2379]\n",
            lab_dir);
    assert_int_equal(fclose(settings), 0);
    assert_int_equal(setenv("MOAT_CLIENT_DIR", lab_dir, 1), 0);
    AUTO(mem_free_at) char *found = authority_find();
    assert_non_null(found);
    assert_non_null(strstr(found, lab_dir));
    assert_int_equal(unlink("pki/" CA_CLUSTER_FILE), 0);
    assert_null(authority_find());
    assert_int_equal(unsetenv("MOAT_CLIENT_DIR"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_only_the_same_keys_get_the_same_cluster),
        LAB_TEST(test_an_issuer_covers_no_other_host_even_after_a_renewal),
        LAB_TEST(test_urls_must_name_one_host_that_the_invitation_allows),
        LAB_TEST(test_reserved_names_are_refused),
        LAB_TEST(test_a_ca_without_the_cluster_file_is_not_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
