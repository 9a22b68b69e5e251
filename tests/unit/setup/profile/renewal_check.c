/* A published certificate replaces a client's own only if it is a genuine renewal. */
#include "core/x509/cert.h"
#include "setup/profile/inner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NOW 1766448000
#define DAY 86400

struct holder {
    struct pki_key *key;
    struct pki_cert *cert;
    struct buf pem;
};

static struct holder ca, member, stranger, own;

static void holder_fini(struct holder *h)
{
    pki_key_free(h->key);
    pki_cert_free(h->cert);
    buf_fini(&h->pem);
}

/* The holder gets a new key unless one is given. */
static struct holder issue(const char *name, const struct holder *by, const struct pki_key *key,
                           struct pki_template t)
{
    struct holder h = {0};
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
    if (!key)
        assert_int_equal(pki_key_new(PKI_ECDSA, 256, &h.key, NULL), RC_OK);
    const struct pki_issuer issuer = {by ? by->cert : NULL, by ? by->key : h.key};
    assert_int_equal(pki_cert_issue(&t, key ? key : h.key, &issuer, &h.cert, NULL), RC_OK);
    pki_cert_write(h.cert, &h.pem);
    pki_template_fini(&t);
    return h;
}

static struct pki_template for_days(int from, int to, enum pki_usage usage)
{
    return (struct pki_template){.life = {NOW + (int64_t)from * DAY, NOW + (int64_t)to * DAY},
                                 .ca = usage == PKI_CERT_SIGN,
                                 .usages = TO(PKI_DIGITAL_SIGNATURE) | TO(usage)};
}

static int set_up(void **state)
{
    (void)state;
    ca = issue("ca", NULL, NULL, for_days(-1, 100, PKI_CERT_SIGN));
    stranger = issue("ca", NULL, NULL, for_days(-1, 100, PKI_CERT_SIGN));
    member = issue("member", &ca, NULL, for_days(-1, 100, PKI_CERT_SIGN));
    own = issue("ann", &ca, NULL, for_days(-1, 10, PKI_CLIENT_AUTH));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    holder_fini(&ca);
    holder_fini(&stranger);
    holder_fini(&member);
    holder_fini(&own);
    return 0;
}

/* The offer is followed by its issuer. */
static enum rc offer(const char *name, const struct holder *by, const struct pki_key *key,
                     struct pki_template t)
{
    AUTO(holder_fini) struct holder h = issue(name, by, key, t);
    AUTO(buf_fini) struct buf out = {0};
    size_t n = h.pem.n;
    buf_append_slice(&h.pem, buf_slice(&by->pem));
    const struct renewal_input in = {buf_slice(&own.pem), buf_slice(&ca.pem), buf_slice(&h.pem),
                                     NOW};
    enum rc rc = renewal_choose(&in, &out, NULL);
    assert_true(slice_eq(buf_slice(&out), slice_of(h.pem.p, rc == RC_OK ? n : 0)));
    return rc;
}

static void test_a_later_certificate_of_the_same_key_is_accepted(void **state)
{
    (void)state;
    assert_int_equal(offer("ann", &ca, own.key, for_days(-1, 11, PKI_CLIENT_AUTH)), RC_OK);
    assert_int_equal(offer("ann", &ca, own.key, for_days(-1, 10, PKI_CLIENT_AUTH)), RC_NOT_FOUND);
    assert_int_equal(offer("ann", &ca, NULL, for_days(-1, 11, PKI_CLIENT_AUTH)), RC_NOT_FOUND);
}

static void test_a_certificate_that_would_lock_the_user_out_is_rejected(void **state)
{
    const struct pki_template later = for_days(-1, 11, PKI_CLIENT_AUTH);
    (void)state;
    assert_int_equal(offer("bob", &ca, own.key, later), RC_INVALID);
    assert_int_equal(offer("ann", &stranger, own.key, later), RC_INVALID);
    assert_int_equal(offer("ann", &member, own.key, later), RC_INVALID);
    assert_int_equal(offer("ann", &ca, own.key, for_days(1, 11, PKI_CLIENT_AUTH)), RC_INVALID);
    assert_int_equal(offer("ann", &ca, own.key, for_days(-1, 11, PKI_SERVER_AUTH)), RC_INVALID);
}

static void test_the_new_ca_of_a_rotation_wins_whatever_the_expiry(void **state)
{
    AUTO(holder_fini)
    struct holder next = issue("ca 2", NULL, NULL, for_days(-1, 100, PKI_CERT_SIGN));
    AUTO(holder_fini)
    struct holder brief = issue("ann", &next, own.key, for_days(-1, 5, PKI_CLIENT_AUTH));
    AUTO(buf_fini) struct buf out = {0};
    (void)state;
    buf_append_slice(&next.pem, buf_slice(&ca.pem));
    const struct renewal_input forward = {buf_slice(&own.pem), buf_slice(&next.pem),
                                          buf_slice(&brief.pem), NOW, next.cert};
    const struct renewal_input back = {forward.offered, forward.servers, forward.cert, NOW,
                                       next.cert};
    assert_int_equal(renewal_choose(&forward, &out, NULL), RC_OK);
    assert_int_equal(renewal_choose(&back, &out, NULL), RC_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_later_certificate_of_the_same_key_is_accepted),
        cmocka_unit_test(test_a_certificate_that_would_lock_the_user_out_is_rejected),
        cmocka_unit_test(test_the_new_ca_of_a_rotation_wins_whatever_the_expiry),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
