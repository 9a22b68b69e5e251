/* The privileged helper changes the records only for a request that an entitled key has signed. */
#include "ssh/enrol/request.h"

#include "core/base/wr.h"
#include "core/os/atomic_file.h"
#include "ssh/enrol/store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <unistd.h>

#define HOST      "SHA256:hub"
#define EXPIRES_S 1000
#define UNTIL_S   5000

enum key { WEB_TOKEN, DESK_TOKEN, DESK, NEW, OTHER, KEYS = OTHER + ENROL_GUESTS_MAX };

/* web has an unused token, and desk is enrolled with --share. */
static struct lab {
    char dir[32];
    struct pki_key *keys[KEYS];
    struct enrol_records all; /* after the last request */
    struct arena arena;
    struct err err;
    int64_t now_s;
} lab;

static const char *text_of(enum key key)
{
    uint8_t blob[ENROL_KEY_LEN];
    enrol_request_put_key(lab.keys[key], blob);
    return enrol_key_text(slice_of(blob, sizeof(blob)), &lab.arena);
}

static const char *stored(void)
{
    AUTO(buf_fini) struct buf text = {0};
    assert_int_equal(atomic_file_read("tun", &text, NULL), RC_OK);
    return arena_string(&lab.arena, buf_slice(&text));
}

static void put(const char *path, const char *text)
{
    assert_int_equal(atomic_file_write(path, slice_str(text), ATOMIC_FILE_PUBLIC, NULL), RC_OK);
}

static int set_up(void **state)
{
    (void)state;
    AUTO(enrol_store_close) struct enrol_store store;
    lab = (struct lab){"/tmp/moat-enrol-XXXXXX", .now_s = EXPIRES_S};
    assert_true(mkdtemp(lab.dir) && chdir(lab.dir) == 0);
    for (size_t i = 0; i < KEYS; i++)
        assert_int_equal(pki_key_new(PKI_ED25519, 0, &lab.keys[i], NULL), RC_OK);
    assert_int_equal(enrol_store_open(&store, ".", NULL), RC_OK);
    store.account = "tun";
    enrol_put(&store.records, (struct enrol_record){"web", text_of(WEB_TOKEN), EXPIRES_S,
                                                    .host = HOST, .listen = 8001});
    enrol_put(&store.records, (struct enrol_record){"desk", text_of(DESK_TOKEN), EXPIRES_S,
                                                    text_of(DESK), .host = HOST, .until_s = UNTIL_S,
                                                    .listen = 12000, .shares = true});
    return enrol_store_save(&store, NULL) != RC_OK;
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < KEYS; i++)
        pki_key_free(lab.keys[i]);
    enrol_records_fini(&lab.all);
    arena_fini(&lab.arena);
    return unlink("tun") || chdir("/") || rmdir(lab.dir);
}

/* Also checks that only a successful request changes the file. */
static enum rc execute_bytes(struct slice body)
{
    const char *before = stored();
    lab.err = (struct err){0};
    enum rc rc = enrol_request_execute(body, ".", "192.0.2.7", lab.now_s, &lab.err);
    assert_int_equal(lab.err.rc, rc);
    assert_int_equal(strcmp(before, stored()) != 0, rc == RC_OK);
    enrol_records_fini(&lab.all);
    enrol_records_parse(slice_str(stored()), &lab.all);
    return rc;
}

static enum rc execute(struct enrol_request q)
{
    return execute_bytes(slice_of(&q, sizeof(q)));
}

static void assert_refused(struct enrol_request q, const char *reason)
{
    assert_int_equal(execute(q), RC_PERMISSION);
    if (!strstr(lab.err.text, reason))
        fail_msg("%s", lab.err.text);
}

static struct enrol_request join(enum key token, enum key key)
{
    struct enrol_request q = {ENROL_JOIN};
    enrol_request_sign(&q, HOST, lab.keys[token], lab.keys[key]);
    return q;
}

static struct enrol_request signed_by(enum key signer, struct enrol_request q)
{
    enrol_request_sign(&q, HOST, lab.keys[signer], NULL);
    return q;
}

static struct enrol_request guest(enum enrol_kind kind, const char *name, enum key key,
                                  uint32_t counter)
{
    struct enrol_request q = {(uint8_t)kind, .valid_s = {0, 0, 0, 60}};
    snprintf(q.name, sizeof(q.name), "%s", name);
    enrol_request_put_key(lab.keys[key], q.key);
    store_u32_big(q.counter, counter);
    return signed_by(DESK, q);
}

static void test_the_first_key_wins_and_may_repeat_after_the_expiry(void **state)
{
    (void)state;
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_OK);
    assert_string_equal(enrol_find(&lab.all, "web")->key, text_of(NEW));
    assert_refused(join(WEB_TOKEN, OTHER), "from 192.0.2.7");
    lab.now_s++;
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_END);
}

static void test_an_expired_token_or_inviter_is_refused(void **state)
{
    (void)state;
    lab.now_s++;
    assert_refused(join(WEB_TOKEN, NEW), "expired");
    lab.now_s = UNTIL_S + 1;
    assert_refused(guest(ENROL_ADD_GUEST, "bob", NEW, 0), "not signed");
}

static void test_a_key_cannot_have_two_names(void **state)
{
    (void)state;
    for (enum key key = WEB_TOKEN; key <= DESK; key++) {
        assert_refused(join(WEB_TOKEN, key), "another name");
        assert_refused(guest(ENROL_ADD_GUEST, "bob", key, 0), "another name");
    }
}

static void test_only_a_token_joins_and_only_a_sharing_key_invites(void **state)
{
    (void)state;
    assert_refused(join(OTHER, NEW), "not signed");
    assert_refused(join(DESK, NEW), "not signed");
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_OK);
    assert_int_equal(execute(guest(ENROL_ADD_GUEST, "bob", OTHER, 0)), RC_OK);
    static const enum key signers[] = {WEB_TOKEN, DESK_TOKEN, NEW, OTHER};
    for (size_t i = 0; i < ARRAY_LEN(signers); i++)
        for (enum enrol_kind kind = ENROL_INVITE_GUEST; kind <= ENROL_REVOKE_GUEST; kind++)
            assert_refused(signed_by(signers[i], guest(kind, "bob", OTHER + 1, 1)), "not signed");
}

static void test_a_join_needs_the_signatures_of_both_keys(void **state)
{
    (void)state;
    const struct enrol_request seen = join(WEB_TOKEN, NEW);
    struct enrol_request q = join(WEB_TOKEN, OTHER);
    memcpy(q.signature, seen.signature, sizeof(q.signature));
    assert_refused(q, "not signed");
    q = seen;
    enrol_request_put_key(lab.keys[OTHER], q.key);
    assert_refused(signed_by(WEB_TOKEN, q), "not signed");
}

static void test_a_request_for_another_hub_is_refused(void **state)
{
    (void)state;
    struct enrol_request q = {ENROL_JOIN};
    enrol_request_sign(&q, "SHA256:other", lab.keys[WEB_TOKEN], lab.keys[NEW]);
    assert_refused(q, "not signed");
    q = guest(ENROL_ADD_GUEST, "bob", NEW, 0);
    enrol_request_sign(&q, "SHA256:other", lab.keys[DESK], NULL);
    assert_refused(q, "not signed");
}

static void test_an_altered_truncated_or_extended_request_is_refused(void **state)
{
    (void)state;
    struct enrol_request q[] = {join(WEB_TOKEN, NEW), guest(ENROL_ADD_GUEST, "bob", OTHER, 0)};
    const size_t used[] = {sizeof(*q), offsetof(struct enrol_request, key_signature)};
    assert_int_equal(execute_bytes(slice_of(q, sizeof(*q) + 1)), RC_PERMISSION);
    for (size_t k = 0; k < ARRAY_LEN(q); k++) {
        for (size_t i = 0; i < used[k]; i++) {
            struct enrol_request altered = q[k];
            ((uint8_t *)&altered)[i] ^= 1;
            assert_int_equal(execute(altered), RC_PERMISSION);
            assert_int_equal(execute_bytes(slice_of(&q[k], i)), RC_PERMISSION);
        }
        assert_int_equal(execute(q[k]), RC_OK);
    }
}

static void test_a_replay_neither_restores_nor_revokes_a_guest(void **state)
{
    (void)state;
    const struct enrol_request add = guest(ENROL_ADD_GUEST, "bob", NEW, 0);
    const struct enrol_request revoke = guest(ENROL_REVOKE_GUEST, "bob", OTHER, 1);
    assert_int_equal(execute(add), RC_OK);
    assert_int_equal(execute(revoke), RC_OK);
    assert_string_equal(lab.err.text, enrol_fingerprint(text_of(NEW), &lab.arena));
    assert_null(enrol_find(&lab.all, "desk/bob"));
    assert_int_equal(execute(add), RC_VERSION);
    assert_string_equal(lab.err.text, "2");
    assert_int_equal(execute(guest(ENROL_ADD_GUEST, "bob", NEW, 2)), RC_OK);
    assert_int_equal(execute(revoke), RC_VERSION);
}

static void test_a_guest_gets_only_its_inviters_endpoint_and_time(void **state)
{
    (void)state;
    struct enrol_request q = guest(ENROL_INVITE_GUEST, "web", NEW, 0);
    store_u32_big(q.for_s, UINT32_MAX);
    assert_int_equal(execute(signed_by(DESK, q)), RC_OK);
    const struct enrol_record *r = enrol_find(&lab.all, "desk/web");
    assert_string_equal(enrol_describe(r, &lab.arena), "reach desk");
    assert_int_equal(r->until_s, UNTIL_S);
    assert_string_equal(enrol_find(&lab.all, "web")->token, text_of(WEB_TOKEN));
    store_u32_big(q.valid_s, ENROL_VALID_S_MAX + 1);
    assert_refused(signed_by(DESK, q), "malformed");
    assert_refused(guest(ENROL_ADD_GUEST, "../web", OTHER, 1), "malformed");
    assert_refused(guest(ENROL_ADD_GUEST, "a\nb", OTHER, 1), "malformed");
}

static void test_expired_tokens_do_not_count_as_guests(void **state)
{
    (void)state;
    for (unsigned i = 0; i < ENROL_GUESTS_MAX; i++)
        assert_int_equal(
            execute(guest(ENROL_INVITE_GUEST, arena_printf(&lab.arena, "g%u", i), OTHER + i, i)),
            RC_OK);
    const struct enrol_request q = guest(ENROL_ADD_GUEST, "bob", NEW, ENROL_GUESTS_MAX);
    assert_refused(q, "16 guests");
    lab.now_s += 61;
    assert_int_equal(execute(q), RC_OK);
    assert_int_equal(lab.all.n, 3);
}

static void test_a_damaged_line_is_not_overwritten(void **state)
{
    (void)state;
    put("tun", arena_printf(&lab.arena, "%s{\"name\n", stored()));
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_CORRUPT);
    assert_non_null(strstr(lab.err.text, "tun:4"));
}

static void test_a_copy_of_the_file_is_not_mistaken_for_it(void **state)
{
    (void)state;
    put("copy", stored());
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_CORRUPT);
    assert_int_equal(rename("copy", "tun~"), 0);
    assert_int_equal(execute(join(WEB_TOKEN, NEW)), RC_OK);
    assert_int_equal(unlink("tun~"), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_first_key_wins_and_may_repeat_after_the_expiry),
        TEST(test_an_expired_token_or_inviter_is_refused),
        TEST(test_a_key_cannot_have_two_names),
        TEST(test_only_a_token_joins_and_only_a_sharing_key_invites),
        TEST(test_a_join_needs_the_signatures_of_both_keys),
        TEST(test_a_request_for_another_hub_is_refused),
        TEST(test_an_altered_truncated_or_extended_request_is_refused),
        TEST(test_a_replay_neither_restores_nor_revokes_a_guest),
        TEST(test_a_guest_gets_only_its_inviters_endpoint_and_time),
        TEST(test_expired_tokens_do_not_count_as_guests),
        TEST(test_a_damaged_line_is_not_overwritten),
        TEST(test_a_copy_of_the_file_is_not_mistaken_for_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
