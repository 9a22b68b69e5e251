/* Only the recovery key moves a pin, and only forwards. */
#include "pki/trust/bundle.h"

#include "../ca/lab.h"

struct signer {
    struct arena arena;
    struct recovery_key recovery;
    struct pki_key *ca_key;
    const char *ca;
};

static void signer_init(struct signer *s, const char *path, enum pki_key_type type)
{
    AUTO(pki_template_fini) struct pki_template t = {.ca = true, .life = {0, DAY}};
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_serial serial;
    struct err err = {0};
    bool created = false;
    *s = (struct signer){0};
    lab_ok(recovery_key_ensure(path, &s->recovery, &created, &err), &err);
    lab_ok(pki_key_new(type, type == PKI_RSA ? 2048 : 256, &s->ca_key, &err), &err);
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("CA"));
    lab_ok(pki_cert_issue_pem(&t, s->ca_key, &(struct pki_issuer){NULL, s->ca_key}, &serial, &pem,
                              &err),
           &err);
    s->ca = arena_string(&s->arena, buf_slice(&pem));
}

static void signer_fini(struct signer *s)
{
    pki_key_free(s->ca_key);
    arena_fini(&s->arena);
}

static struct trust_bundle *make(struct signer *s, int64_t number, int64_t generation,
                                 const char *holder)
{
    struct trust_bundle b = {.cluster = "c",
                             .number = number,
                             .generation = generation,
                             .holder = holder,
                             .ca = s->ca,
                             .members = s->ca,
                             .servers = s->ca};
    struct trust_bundle *parsed = arena_alloc(&s->arena, sizeof(*parsed));
    trust_sign(&b, &s->recovery, s->ca_key, &s->arena);
    assert_int_equal(trust_parse(slice_str(b.pem), &s->arena, parsed, NULL), RC_OK);
    assert_string_equal(parsed->pem, b.pem);
    return parsed;
}

static void test_neither_counter_goes_down(void **state)
{
    (void)state;
    AUTO(signer_fini) struct signer s;
    signer_init(&s, "recovery.key", PKI_ECDSA);
    const struct trust_bundle *pin = make(&s, 2, 2, "a");
    const struct slice ca = slice_str(s.ca);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 3, 2, "a"), NULL), RC_OK);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 2, 3, "b"), NULL), RC_OK);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 2, 2, "a"), NULL), RC_END);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 2, 2, "b"), NULL), RC_EXISTS);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 1, 9, "b"), NULL), RC_EXISTS);
    assert_int_equal(trust_check_next(pin, ca, make(&s, 9, 1, "b"), NULL), RC_EXISTS);
    struct trust_bundle *other = make(&s, 3, 2, "a");
    other->cluster = "d";
    assert_int_equal(trust_check_next(pin, ca, other, NULL), RC_PERMISSION);
}

static void test_a_ca_signature_counts_only_without_a_pin(void **state)
{
    (void)state;
    for (enum pki_key_type type = PKI_RSA; type <= PKI_ED25519; type++) {
        AUTO(signer_fini) struct signer s;
        AUTO(signer_fini) struct signer stranger;
        const struct trust_bundle none = {0};
        signer_init(&s, "recovery.key", type);
        signer_init(&stranger, "other.key", PKI_ECDSA);
        const struct slice ca = slice_str(s.ca);
        const struct trust_bundle *pin = make(&s, 1, 1, "a");
        assert_int_equal(trust_check_next(&none, ca, pin, NULL), RC_OK);
        assert_int_equal(trust_check_next(&none, ca, make(&stranger, 1, 1, "a"), NULL),
                         RC_PERMISSION);
        assert_int_equal(trust_check_key(pin, &s.recovery, NULL), RC_OK);
        assert_int_equal(trust_check_key(pin, &stranger.recovery, NULL), RC_PERMISSION);
        s.recovery = stranger.recovery; /* the CA's key with another recovery key */
        assert_int_equal(trust_check_next(pin, ca, make(&s, 2, 2, "a"), NULL), RC_PERMISSION);
    }
}

static void test_no_change_of_the_text_changes_the_bundle(void **state)
{
    (void)state;
    AUTO(signer_fini) struct signer s;
    signer_init(&s, "recovery.key", PKI_ED25519);
    const char *pem = make(&s, 1, 1, "a")->pem;
    size_t rejected = 0;
    for (size_t at = 0; pem[at]; at++) {
        AUTO(arena_fini) struct arena arena = {0};
        AUTO(buf_fini) struct buf text = {0};
        struct trust_bundle b;
        buf_append_str(&text, pem);
        text.p[at] ^= (uint8_t)(1U << at % 8);
        if (trust_parse(buf_slice(&text), &arena, &b, NULL) == RC_OK)
            assert_string_equal(b.pem, pem);
        else
            rejected++;
        if (trust_parse(slice_of(pem, at), &arena, &b, NULL) == RC_OK)
            assert_string_equal(b.pem, pem);
    }
    assert_true(rejected > strlen(pem) * 9 / 10);
}

static void test_a_damaged_pin_is_not_a_missing_pin(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct trust_bundle pin;
    assert_int_equal(trust_read(".", &arena, &pin, NULL), RC_OK);
    assert_null(pin.pem);
    assert_int_equal(atomic_file_write(TRUST_FILE, SLICE_LIT(""), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
    assert_int_equal(trust_read(".", &arena, &pin, NULL), RC_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_neither_counter_goes_down),
        LAB_TEST(test_a_ca_signature_counts_only_without_a_pin),
        LAB_TEST(test_no_change_of_the_text_changes_the_bundle),
        LAB_TEST(test_a_damaged_pin_is_not_a_missing_pin),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
