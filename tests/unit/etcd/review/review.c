/* Settings that are accepted but unsafe are reported, and logged at the start. */
#include "etcd/review/review.h"

#include "../conf/check.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CLIENT "--listen-client-urls https://127.0.0.1:1 --advertise-client-urls https://a:1 "
#define PAIR   "--cert-file c --key-file k "
#define OPEN   "--listen-client-urls http://0.0.0.0:1 --advertise-client-urls http://a:1 "

struct outcome {
    struct log log;
    struct buf events; /* each ends with a newline */
    struct rule_report report;
};

static void outcome_fini(struct outcome *o)
{
    buf_fini(&o->events);
    rule_report_fini(&o->report);
}

static void note_event(struct log *log, enum log_level level, const char *event,
                       const struct log_pair *pairs)
{
    (void)pairs;
    assert_int_equal(level, LOG_WARN);
    buf_printf(&CONTAINER_OF(log, struct outcome, log)->events, "%s\n", event);
}

static void review_flags(const char *flags, struct outcome *out)
{
    AUTO(origin_fini) struct origin origin;
    struct check check;
    *out = (struct outcome){.log.write = note_event};
    origin_init(&origin);
    check_load(&check, flags, NULL);
    check_ok(&check);
    review_server(&(struct review){.conf = &check.conf, .origin = &origin, .log = &out->log},
                  &out->report);
    buf_append_u8(&out->events, '\0');
    check_fini(&check);
}

static bool logs(const char *flags, const char *event)
{
    AUTO(outcome_fini) struct outcome o;
    review_flags(flags, &o);
    return strstr((const char *)o.events.p, event);
}

static bool finds(const char *flags, const char *id)
{
    AUTO(outcome_fini) struct outcome o;
    review_flags(flags, &o);
    for (size_t i = 0; i < o.report.n; i++)
        if (strcmp(o.report.v[i].rule->id, id) == 0)
            return true;
    return false;
}

static void plaintext_beside_certificates_is_logged_in_etcds_words(void **state)
{
    (void)state;
    static const char flags[] = "--listen-client-urls http://127.0.0.1:1 --advertise-client-urls "
                                "http://a:1 " PAIR "--client-cert-auth";
    assert_true(logs(flags, "scheme is HTTP while key and cert files are present; ignoring key and "
                            "cert files for http://127.0.0.1:1 (--cert-file)\n"));
    assert_true(logs(flags, "scheme is HTTP while --client-cert-auth is enabled; ignoring client "
                            "cert auth for this URL: http://127.0.0.1:1\n"));
}

static void names_without_certificates_are_logged(void **state)
{
    (void)state;
    static const char text[] = "anyone can connect to https://127.0.0.1:1: allowed names and "
                               "revocation lists are checked only with --client-cert-auth\n";
    assert_false(logs(CLIENT PAIR, text));
    assert_true(logs(CLIENT PAIR "--client-crl-file r", text));
    assert_true(logs(CLIENT PAIR "--client-cert-allowed-hostname a", text));
    assert_false(logs(CLIENT PAIR "--client-cert-allowed-hostname a --client-cert-auth", text));
    assert_false(logs(CLIENT PAIR "--client-crl-file r --trusted-ca-file c", text));
}

static void the_default_settings_log_nothing(void **state)
{
    (void)state;
    assert_false(logs("", "\n"));
    assert_true(finds("", "compaction-off"));
    assert_false(finds("--auto-compaction-retention 1", "compaction-off"));
}

static void only_loopback_may_be_plaintext(void **state)
{
    (void)state;
    assert_false(finds("--listen-peer-urls http://127.0.0.9:1,http://[::1]:1,http://localhost:2",
                       "peers-plaintext"));
    assert_true(finds("--listen-peer-urls http://127.0.0.1:1,http://[::]:2", "peers-plaintext"));
    assert_true(finds(OPEN, "clients-plaintext"));
    assert_true(finds("--listen-client-http-urls http://10.0.0.1:1", "clients-plaintext"));
    assert_false(finds("--listen-metrics-urls http://0.0.0.0:1", "clients-plaintext"));
}

static void v2_is_open_only_if_it_was_enabled_for_the_network(void **state)
{
    (void)state;
    assert_false(finds(OPEN, "v2-open"));
    assert_false(finds("--enable-v2", "v2-open"));
    assert_true(finds(OPEN "--enable-v2", "v2-open"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plaintext_beside_certificates_is_logged_in_etcds_words),
        cmocka_unit_test(names_without_certificates_are_logged),
        cmocka_unit_test(the_default_settings_log_nothing),
        cmocka_unit_test(only_loopback_may_be_plaintext),
        cmocka_unit_test(v2_is_open_only_if_it_was_enabled_for_the_network),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
