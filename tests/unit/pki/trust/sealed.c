/* SAMPLE has a member's stored copy, with one revocation, and the recovery key of that test CA. */
#include "pki/trust/sealed.h"

#include "../ca/lab.h"
#include "pki/ca/revoke.h"
#include "pki/ca/verify.h"
#include "wire/mailbox.h"

struct sample {
    struct arena arena;
    struct recovery_key key;
    struct sealed_copy copy;
    struct ca_dir ca;
    struct err err;
};

static void sample_init(struct sample *s)
{
    *s = (struct sample){0};
    lab_ok(recovery_key_read(SAMPLE "/recovery.key", &s->key, &s->err), &s->err);
    lab_ok(sealed_load(SAMPLE "/authority", &s->arena, &s->copy, &s->err), &s->err);
    lab_ok(sealed_unpack(&s->copy, &s->key, "ca", &s->err), &s->err);
    lab_ok(ca_open(&s->ca, "ca", CHAIN_LOG_WRITE, NOW, &s->err), &s->err);
    s->ca.now_s = s->ca.cas[0].added_s + DAY;
    lab_ok(ca_unlock(&s->ca, NULL, &s->err), &s->err);
}

static void sample_fini(struct sample *s)
{
    ca_close(&s->ca);
    arena_fini(&s->arena);
}

static struct slice value_of(const void *arg, const char *key)
{
    const struct sealed_copy *c = arg;
    if (strcmp(key, MAILBOX_TRUST) == 0)
        return slice_str(c->bundle.pem);
    return strcmp(key, MAILBOX_SEALED) == 0 ? c->sealed : c->record;
}

static void test_the_stored_sample_rebuilds_a_ca(void **state)
{
    (void)state;
    AUTO(sample_fini) struct sample s;
    AUTO(pki_list_fini) struct pki_list faults = {0};
    sample_init(&s);
    lab_ok(ca_finish(&s.ca, &s.err), &s.err);
    ca_verify(&s.ca, &faults);
    assert_string_equal(faults.n ? faults.v[0].text : "", "");
    assert_true(ca_find(&s.ca, "web")->revoked_s);
    assert_int_equal(lab_mode("ca/ca/ssh-user-1/key.pem"), 0600);
}

static void test_another_key_or_an_unexpected_name_writes_nothing(void **state)
{
    (void)state;
    static const char *const files[] = {"cluster QQ==\n../x QQ==\n", "ca/../key.pem QQ==\n",
                                        "ca/a/b/key.pem QQ==\n", "trust.pem QQ==\n", "record\n"};
    AUTO(sample_fini) struct sample s;
    struct recovery_key other;
    sample_init(&s);
    lab_ok(recovery_key_ensure("other.key", &other, &(bool){0}, &s.err), &s.err);
    assert_int_equal(sealed_unpack(&s.copy, &other, "new", NULL), RC_PERMISSION);
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        sealed_sign(&s.copy, slice_str(files[i]), s.ca.cas[0].key, &s.arena);
        assert_int_equal(sealed_unpack(&s.copy, &s.key, "new", NULL), RC_CORRUPT);
    }
    assert_int_equal(lab_mode("x") | lab_mode("new/key.pem"), 0);
}

static void test_only_the_ca_for_clients_signs(void **state)
{
    (void)state;
    AUTO(sample_fini) struct sample s;
    sample_init(&s);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT; r++) {
        sealed_sign(&s.copy, SLICE_LIT("cluster\n"), ca_signer(&s.ca, r)->key, &s.arena);
        assert_int_equal(sealed_read_head(&s.copy, &s.arena), r == CA_ROLE_TLS);
    }
}

static void test_a_newer_copy_has_a_higher_sequence_and_all_revocations(void **state)
{
    (void)state;
    AUTO(sample_fini) struct sample s;
    sample_init(&s);
    struct sealed_copy next = s.copy;
    assert_false(sealed_is_newer(&next, &s.copy));
    next.head.sequence++;
    assert_true(sealed_is_newer(&next, &s.copy));
    assert_false(sealed_is_newer(&s.copy, &next));
    struct slice first_line = slice_take_until(&next.record, '\n');
    assert_true(sealed_is_newer(&next, &s.copy));
    next.record = first_line;
    assert_false(sealed_is_newer(&next, &s.copy));
    next.bundle.generation++;
    assert_true(sealed_is_newer(&next, &s.copy));
    s.copy.bundle.number++;
    assert_false(sealed_is_newer(&next, &s.copy));
}

static void test_no_mutation_changes_a_verified_copy(void **state)
{
    (void)state;
    AUTO(sample_fini) struct sample s;
    unsigned seed = 1;
    sample_init(&s);
    for (int round = 0; round < 300; round++) {
        AUTO(arena_fini) struct arena arena = {0};
        struct sealed_copy c = s.copy;
        struct sealed_copy out;
        struct slice *part = round % 3 ? &c.sealed : &c.record;
        uint8_t *bytes = memcpy(arena_alloc(&arena, part->n), part->p, part->n);
        size_t at = (size_t)rand_r(&seed) % (round % 5 ? part->n : 400);
        bytes[at] ^= (uint8_t)(1U << rand_r(&seed) % 8);
        *part = slice_of(bytes, round % 4 ? part->n : at);
        /* The signature's base64 has unused bits. */
        if (sealed_fetch((struct sealed_source){value_of, &c}, &arena, &out, NULL) == RC_OK)
            assert_true(part == &c.sealed && at < slice_before(s.copy.sealed, ' ').n);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_the_stored_sample_rebuilds_a_ca),
        LAB_TEST(test_another_key_or_an_unexpected_name_writes_nothing),
        LAB_TEST(test_only_the_ca_for_clients_signs),
        LAB_TEST(test_a_newer_copy_has_a_higher_sequence_and_all_revocations),
        LAB_TEST(test_no_mutation_changes_a_verified_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
