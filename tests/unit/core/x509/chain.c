/* Several certificates are read from one text, and a certificate is judged by them as a peer would.
 */
#include "core/x509/chain.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define NOW 1766448000
#define DAY 86400

struct signer {
    struct pki_key *key;
    struct pki_cert *cert;
};

static struct signer sign(const char *name, const struct signer *by, struct pki_template t)
{
    struct signer s = {0};
    t.life = (struct pki_life){NOW, NOW + DAY};
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &s.key, NULL), RC_OK);
    const struct pki_issuer issuer = {by ? by->cert : NULL, by ? by->key : s.key};
    assert_int_equal(pki_cert_issue(&t, s.key, &issuer, &s.cert, NULL), RC_OK);
    pki_template_fini(&t);
    return s;
}

static void end(struct signer *s)
{
    pki_cert_free(s->cert);
    pki_key_free(s->key);
}

static struct pki_template of_ca(const char *permitted)
{
    struct pki_template t = {.ca = true, .usages = TO(PKI_CERT_SIGN)};
    if (permitted)
        pki_list_add(&t.permitted, PKI_DNS, slice_str(permitted));
    return t;
}

static struct pki_template of_leaf(const char *host, uint32_t usages)
{
    struct pki_template t = {.usages = usages};
    pki_list_add_host(&t.names, slice_str(host));
    return t;
}

static void each_certificate_is_read(void **state)
{
    struct signer root = sign("root", NULL, of_ca(NULL));
    struct signer middle = sign("middle", &root, of_ca(NULL));
    struct buf pem = {0};
    struct buf between = {0};
    struct buf alone = {0};
    struct pki_chain chain = {0};
    (void)state;
    pki_cert_write(middle.cert, &pem);
    pki_cert_write(middle.cert, &alone);
    buf_append_str(&pem, "a note\n");
    pki_cert_write(root.cert, &pem);
    assert_int_equal(pki_chain_read(buf_slice(&pem), &chain, NULL), RC_OK);
    assert_int_equal(chain.n, 2);
    assert_true(pki_cert_matches_key(chain.v[0], middle.key));
    assert_true(pki_cert_matches_key(chain.v[1], root.key));
    pki_chain_write_intermediates(&chain, &between);
    assert_true(slice_eq(buf_slice(&between), buf_slice(&alone)));
    pki_chain_fini(&chain);
    /* Half of the second one is no reason to take the first alone. */
    pem.n -= 60;
    assert_int_equal(pki_chain_read(buf_slice(&pem), &chain, NULL), RC_MALFORMED);
    assert_int_equal(pki_chain_read(SLICE_LIT("a note\n"), &chain, NULL), RC_NOT_FOUND);
    assert_int_equal(chain.n, 0);
    buf_fini(&pem);
    buf_fini(&between);
    buf_fini(&alone);
    end(&middle);
    end(&root);
}

static void a_certificate_is_judged_as_by_a_peer(void **state)
{
    struct signer root = sign("root", NULL, of_ca("one.example"));
    struct signer other = sign("other", NULL, of_ca(NULL));
    struct signer good = sign("good", &root, of_leaf("a.one.example", TO(PKI_SERVER_AUTH)));
    struct signer bad = sign("bad", &root, of_leaf("two.example", TO(PKI_SERVER_AUTH)));
    struct pki_chain chain = {.v = &root.cert, .n = 1};
    struct pki_chain foreign = {.v = &other.cert, .n = 1};
    struct err err = {0};
    (void)state;
    assert_int_equal(pki_chain_verify(&chain, good.cert, TO(PKI_SERVER_AUTH), NOW, NULL), RC_OK);
    assert_int_equal(pki_chain_verify(&chain, good.cert, TO(PKI_CLIENT_AUTH), NOW, NULL),
                     RC_INVALID);
    assert_int_equal(pki_chain_verify(&chain, good.cert, 0, NOW + 2 * DAY, &err), RC_INVALID);
    assert_non_null(strstr(err.text, "expired"));
    assert_int_equal(pki_chain_verify(&foreign, good.cert, 0, NOW, NULL), RC_INVALID);
    assert_int_equal(pki_chain_verify(&chain, bad.cert, 0, NOW, NULL), RC_PERMISSION);
    end(&good);
    end(&bad);
    end(&other);
    end(&root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_certificate_is_read),
        cmocka_unit_test(a_certificate_is_judged_as_by_a_peer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
