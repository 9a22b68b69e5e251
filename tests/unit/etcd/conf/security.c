/* TLS flags that do not go together are refused in etcd's words. */
#include "etcd/conf/security.h"

#include "check.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CLIENT "--listen-client-urls https://127.0.0.1:1 --advertise-client-urls https://a:1 "
#define PAIR   "--cert-file c --key-file k "

static void a_pair_is_two_files(void **state)
{
    (void)state;
    check_refused(CLIENT, RC_INVALID,
                  "TLS key/cert (--cert-file, --key-file) must be provided for client url "
                  "https://127.0.0.1:1 with HTTPS scheme");
    check_refused(CLIENT "--cert-file c", RC_INVALID,
                  "KeyFile and CertFile must both be present[key: , cert: c]: set --cert-file and "
                  "the matching key file");
    check_refused(CLIENT "--key-file k", RC_INVALID,
                  "KeyFile and CertFile must both be present[key: k, cert: ]: set --cert-file and "
                  "the matching key file");
    check_refused("--listen-peer-urls https://127.0.0.1:1 " PAIR, RC_INVALID,
                  "cannot listen on TLS for https://127.0.0.1:1: KeyFile and CertFile are not "
                  "presented (--peer-cert-file)");
    check_refused("--listen-metrics-urls https://127.0.0.1:1", RC_INVALID,
                  "client TLS key/cert (--cert-file, --key-file) must be provided for metrics "
                  "secure url https://127.0.0.1:1");
}

static void what_others_are_shown_is_a_pair_too(void **state)
{
    (void)state;
    check_refused("--client-cert-file c", RC_INVALID,
                  "ClientKeyFile and ClientCertFile must both be present or both absent: key: , "
                  "cert: c] (--client-cert-file, --client-key-file)");
    check_refused("--peer-client-key-file k", RC_INVALID,
                  "ClientKeyFile and ClientCertFile must both be present or both absent: key: k, "
                  "cert: ] (--peer-client-cert-file, --peer-client-key-file)");
}

static void versions_and_ciphers_fit(void **state)
{
    (void)state;
    struct check check;
    check_refused("--tls-min-version TLS1.1", RC_INVALID,
                  "unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)");
    check_refused("--tls-max-version 1.3", RC_INVALID,
                  "unexpected TLS version \"1.3\" (must be one of: TLS1.2, TLS1.3)");
    check_refused("--tls-min-version TLS1.3 --tls-max-version TLS1.2", RC_INVALID,
                  "min version (TLS1.3) is greater than max version (TLS1.2)");
    check_refused("--tls-min-version TLS1.3 --cipher-suites X", RC_INVALID,
                  "cipher suites cannot be configured when only TLS1.3 is enabled");
    check_load(&check, CLIENT PAIR "--tls-max-version TLS1.3 --cipher-suites B,A", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.cipher_suites.v[0], "B"); /* they keep their order */
    check_fini(&check);
}

static void what_nobody_named_is_https_with_auto_tls(void **state)
{
    (void)state;
    struct check check;
    check_load(&check, "--auto-tls", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.listen_client_urls.v[0].text, "https://localhost:2379");
    assert_string_equal(check.conf.advertise_client_urls.v[0].text, "https://localhost:2379");
    check_fini(&check);
    check_load(&check, "--auto-tls " PAIR, NULL);
    check_ok(&check);
    assert_string_equal(check.conf.listen_client_urls.v[0].text, "http://localhost:2379");
    assert_true(check_noted(&check.conf, LOG_WARN, "ignoring client auto TLS since certs given"));
    check_fini(&check);
    check_refused("--auto-tls --self-signed-cert-validity 0", RC_INVALID,
                  "selfSignedCertValidity is invalid,it should be greater than 0 "
                  "(--self-signed-cert-validity, in years)");
}

static void a_peer_is_known_by_name_or_host(void **state)
{
    (void)state;
    check_refused("--listen-peer-urls https://127.0.0.1:1 --peer-cert-file c --peer-key-file k "
                  "--peer-cert-allowed-cn a --peer-cert-allowed-hostname b",
                  RC_INVALID,
                  "AllowedCN and AllowedHostname are mutually exclusive (cn=\"a\", "
                  "hostname=\"b\")");
}

#define PEER "--listen-peer-urls https://127.0.0.1:1 --peer-cert-file c --peer-key-file k "

static void a_member_is_bound_to_a_certificate_that_it_must_show(void **state)
{
    (void)state;
    struct check check;
    check_refused("--peer-identity tofu --listen-peer-urls http://127.0.0.1:1", RC_INVALID,
                  "--peer-identity needs peer certificates, but http://127.0.0.1:1 does not "
                  "require them: use an https URL");
    check_refused(PEER "--peer-identity san", RC_INVALID,
                  "--peer-identity needs peer certificates, but https://127.0.0.1:1 does not "
                  "require them: use --peer-trusted-ca-file");
    check_load(&check, PEER "--peer-identity san --peer-trusted-ca-file c", NULL);
    check_ok(&check);
    check_fini(&check);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pair_is_two_files),
        cmocka_unit_test(what_others_are_shown_is_a_pair_too),
        cmocka_unit_test(versions_and_ciphers_fit),
        cmocka_unit_test(what_nobody_named_is_https_with_auto_tls),
        cmocka_unit_test(a_peer_is_known_by_name_or_host),
        cmocka_unit_test(a_member_is_bound_to_a_certificate_that_it_must_show),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
