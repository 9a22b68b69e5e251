/* Only a holder of the token can write a message, and only a holder of a key can request it. */
#include "setup/mailbox/message.h"

#include "core/x509/request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct token token = {.seed = {1}};

static void test_an_answer_is_read_as_it_was_written(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct message_answer in = {
        .state = ANSWER_LEARNER, .note = "a \"b\"\n", .member_id = UINT64_MAX};
    struct message_answer out;
    texts_add(&in.endpoints, &arena, "https://a:1");
    texts_add(&in.endpoints, &arena, "https://b:1");
    message_write(&token, MESSAGE_ANSWER, &in, &text);
    assert_int_equal(message_read(&token, MESSAGE_ANSWER, buf_slice(&text), &arena, &out), RC_OK);
    assert_int_equal(out.state, ANSWER_LEARNER);
    assert_string_equal(out.note, in.note);
    assert_string_equal(out.user, "");
    assert_true(out.member_id == UINT64_MAX);
    assert_int_equal(out.endpoints.n, 2);
    assert_string_equal(out.endpoints.v[1], "https://b:1");
}

static void test_a_changed_or_misplaced_message_is_refused(void **state)
{
    (void)state;
    const struct token other = {.seed = {2}};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct message_answer out;
    struct message_receipt receipt;
    message_write(&token, MESSAGE_ANSWER, &(struct message_answer){.request = "1"}, &text);
    assert_int_equal(message_read(&other, MESSAGE_ANSWER, buf_slice(&text), &arena, &out),
                     RC_PERMISSION);
    assert_int_equal(message_read(&token, MESSAGE_RECEIPT, buf_slice(&text), &arena, &receipt),
                     RC_PERMISSION);
    for (size_t i = 0; i < text.n; i++) {
        assert_int_not_equal(
            message_read(&token, MESSAGE_ANSWER, slice_of(text.p, i), &arena, &out), RC_OK);
        text.p[i] ^= 1;
        assert_int_not_equal(message_read(&token, MESSAGE_ANSWER, buf_slice(&text), &arena, &out),
                             RC_OK);
        text.p[i] ^= 1;
    }
}

static char *csr_of(const struct pki_key *key, struct arena *arena)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct pki_template t = {0};
    pki_list_add(&t.subject, PKI_COMMON_NAME, SLICE_LIT("a"));
    assert_int_equal(pki_request_write(&t, key, &pem, NULL), RC_OK);
    pki_template_fini(&t);
    return arena_string(arena, buf_slice(&pem));
}

static void test_requests_are_compared_by_their_proven_keys(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    struct pki_key *keys[2] = {0};
    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        assert_int_equal(pki_key_new(PKI_ECDSA, 256, &keys[i], NULL), RC_OK);
    const struct message_request first = {.name = "b",
                                          .peer_url = "",
                                          .client_url = "",
                                          .issuer_csr = "",
                                          .ssh_host = "",
                                          .client_csr = csr_of(keys[0], &arena)};
    struct message_request second = first;
    char *again = csr_of(keys[0], &arena);
    second.client_csr = again;
    assert_true(message_same_request(&first, &second));
    second.name = "c";
    assert_true(message_same_key(&first, &second));
    assert_false(message_same_request(&first, &second));
    second.client_csr = csr_of(keys[1], &arena);
    assert_false(message_same_key(&first, &second));

    char *in_signature = strstr(again, "\n-----END") - 12;
    in_signature -= *in_signature == '\n';
    *in_signature = *in_signature == 'A' ? 'B' : 'A';
    assert_null(message_csr_key(again));
    pki_key_free(keys[0]);
    pki_key_free(keys[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_answer_is_read_as_it_was_written),
        cmocka_unit_test(test_a_changed_or_misplaced_message_is_refused),
        cmocka_unit_test(test_requests_are_compared_by_their_proven_keys),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
