/* The stored sample of an SSH route, and which routes and certificates a directory accepts. The
 * sample's keys protect nothing. */
#include "setup/authority/forwarding.h"

#include "../../pki/ca/lab.h"
#include "core/x509/der.h"
#include "pki/trust/route_files.h"
#include "setup/mailbox/token.h"

static const char *text_of(const char *path, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = lab_file(path);
    return arena_string(arena, buf_slice(&text));
}

static enum rc follow(const char *offer)
{
    return route_files_follow(".", slice_str(offer), &(struct err){0});
}

/* Make the working directory the sample's client directory, and return the route. */
static struct route enrol(struct arena *arena)
{
    static const char *const names[] = {"cert.pem", "servers.pem", "trust.pem"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(symlink(arena_printf(arena, SAMPLE "/%s", names[i]), names[i]), 0);
    assert_int_equal(follow(text_of(SAMPLE "/offer.pem", arena)), RC_OK);
    return route_read(".", arena);
}

static void assert_as_in_sample(const char *name, struct arena *arena)
{
    assert_string_equal(text_of(name, arena),
                        text_of(arena_printf(arena, SAMPLE "/%s", name), arena));
}

static struct pki_key *ca_key(struct arena *arena)
{
    struct pki_key *key = NULL;
    assert_int_equal(
        pki_key_read(slice_str(text_of(SAMPLE "/ca-key.pem", arena)), NULL, &key, NULL), RC_OK);
    return key;
}

static struct pki_key *other_key(void)
{
    struct pki_key *key = NULL;
    assert_int_equal(pki_key_new(PKI_ECDSA, 256, &key, NULL), RC_OK);
    return key;
}

/* The next two functions free the key. */
static const char *sign(struct route r, struct pki_key *key, struct arena *arena)
{
    route_sign(&r, key, arena);
    pki_key_free(key);
    return r.pem;
}

static const char *certify(struct pki_key *key, int64_t later_s, struct arena *arena)
{
    AUTO(buf_fini) struct buf pem = {0};
    struct ca by = {.id = "tls-1", .key = key};
    struct issued i = {.name = "root", .ca = by.id, .cert = text_of(SAMPLE "/cert.pem", arena)};
    struct pki_cert *cert = NULL;
    assert_int_equal(pki_cert_read(slice_str(i.cert), &cert, NULL), RC_OK);
    i.until_s = pki_cert_not_after_s(cert) + later_s;
    forwarding_certify_pem(&(struct ca_dir){.cas = &by, .cas_n = 1}, &i, &pem);
    assert_true(pem.n > 0);
    pki_cert_free(cert);
    pki_key_free(key);
    return arena_string(arena, buf_slice(&pem));
}

static void test_the_sample_gives_the_same_files_and_certificate(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(token_fini) struct token t = {0};
    (void)enrol(&arena);
    assert_as_in_sample(ROUTE_FILE, &arena);
    assert_as_in_sample(ROUTE_HOSTS_FILE, &arena);
    assert_as_in_sample(ROUTE_CERT_FILE, &arena);
    assert_as_in_sample(ROUTE_CA_FILE, &arena);
    assert_non_null(
        strstr(text_of(SAMPLE "/offer.pem", &arena), certify(ca_key(&arena), 0, &arena)));
    assert_int_equal(token_parse(slice_str(text_of(SAMPLE "/token", &arena)), &t, NULL), RC_OK);
    assert_true(slice_is(t.ssh_hosts, text_of(ROUTE_HOSTS_FILE, &arena)));
    assert_true(slice_is(t.ssh_authorities, text_of(ROUTE_CA_FILE, &arena)));
    struct ssh_cert cert;
    assert_int_equal(ssh_cert_read(t.ssh_cert, &cert, NULL), RC_OK);
    assert_int_equal(cert.until_s, t.expires_s + 1);
}

static void test_a_forged_or_replayed_route_changes_nothing(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    const struct route first = enrol(&arena);
    struct route next = first;
    next.number++;
    next.active = false;
    assert_int_equal(follow(sign(next, other_key(), &arena)), RC_PERMISSION);
    assert_as_in_sample(ROUTE_HOSTS_FILE, &arena);
    assert_int_equal(follow(sign(next, ca_key(&arena), &arena)), RC_OK);
    assert_int_equal(follow(first.pem), RC_OK);
    assert_int_equal(route_read(".", &arena).number, next.number);
    assert_int_equal(lab_mode(ROUTE_HOSTS_FILE), 0);
}

static void test_a_route_from_a_future_epoch_does_not_block_others(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    const struct route first = enrol(&arena);
    struct route stolen = first;
    stolen.epoch += 1000;
    assert_int_equal(follow(sign(stolen, ca_key(&arena), &arena)), RC_OK);
    assert_int_equal(route_read(".", &arena).epoch, stolen.epoch);
    assert_int_equal(follow(first.pem), RC_OK);
    assert_as_in_sample(ROUTE_FILE, &arena);
}

static void test_only_a_later_certificate_of_a_listed_ca_is_stored(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    const char *route = enrol(&arena).pem;
    assert_int_equal(follow(arena_printf(&arena, "%s%s%s", route, certify(other_key(), DAY, &arena),
                                         certify(ca_key(&arena), -DAY, &arena))),
                     RC_OK);
    assert_as_in_sample(ROUTE_CERT_FILE, &arena);
    const char *later = arena_printf(&arena, "%s%s", route, certify(ca_key(&arena), DAY, &arena));
    assert_int_equal(follow(later), RC_OK);
    AUTO(buf_fini) struct buf stored = {0};
    route_files_export(".", &stored);
    assert_true(slice_is(buf_slice(&stored), later));
}

static void test_an_entry_cannot_add_lines_or_patterns(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    static const char *const bad[][2] = {
        {"o * 22", ""},      {"o a,b 22", ""},       {"o h 0", ""},          {"o h 65536", ""},
        {"o h 22", "\n* x"}, {"o h 22", " comment"}, {"o h 22 restrict", ""}};
    const char *key = enrol(&arena).authorities.v[0];
    const char *good = arena_printf(&arena, "o fd00::1 2222 %s", key);
    assert_string_equal(route_hosts_text(&(struct route){.hosts = {&good, 1}}, &arena),
                        arena_printf(&arena, "[fd00::1]:2222 %s\n", key));
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_false(route_host_parse(arena_printf(&arena, "%s %s%s", bad[i][0], key, bad[i][1]),
                                      &arena, &(struct route_host){0}));
}

static void test_a_wrapped_word_is_read_and_a_truncated_one_is_refused(void **state)
{
    (void)state;
    AUTO(arena_fini) struct arena arena = {0};
    const struct route whole = enrol(&arena);
    const char *word = route_word(&whole, &arena);
    struct route r;
    assert_int_equal(
        route_parse_word(arena_printf(&arena, "%.60s\r\n> %s", word, word + 60), &arena, &r, NULL),
        RC_OK);
    assert_string_equal(r.pem, whole.pem);
    for (int n = 0; word[n] != '=' && strcmp(word + n, ".end") != 0; n++)
        assert_int_not_equal(
            route_parse_word(arena_printf(&arena, "%.*s", n, word), &arena, &r, NULL), RC_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        LAB_TEST(test_the_sample_gives_the_same_files_and_certificate),
        LAB_TEST(test_a_forged_or_replayed_route_changes_nothing),
        LAB_TEST(test_a_route_from_a_future_epoch_does_not_block_others),
        LAB_TEST(test_only_a_later_certificate_of_a_listed_ca_is_stored),
        LAB_TEST(test_an_entry_cannot_add_lines_or_patterns),
        LAB_TEST(test_a_wrapped_word_is_read_and_a_truncated_one_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
