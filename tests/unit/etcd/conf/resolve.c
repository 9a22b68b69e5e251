/* What flags mean together: etcd's defaults, conflicts and sentences, and the refusal of whatever
 * this version cannot do. */
#include "etcd/conf/resolve.h"

#include "check.h"

#include "etcd/conf/value.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define LISTEN    "--listen-client-urls http://127.0.0.1:1 "
#define ADVERTISE "--advertise-client-urls http://127.0.0.1:1 "

static void test_defaults(void **state)
{
    struct check check;
    (void)state;
    check_load(&check, "", NULL);
    check_ok(&check);
    const struct conf *c = &check.conf;
    assert_string_equal(c->name, "default");
    assert_string_equal(c->data_dir, "default.etcd");
    assert_string_equal(c->wal_dir, "");
    assert_string_equal(c->config_file, "");
    assert_string_equal(c->listen_client_urls.v[0].text, "http://localhost:2379");
    assert_string_equal(c->listen_peer_urls.v[0].text, "http://localhost:2380");
    assert_string_equal(c->advertise_client_urls.v[0].text, "http://localhost:2379");
    assert_string_equal(c->initial_cluster, "default=http://localhost:2380");
    assert_string_equal(c->initial_cluster_token, "etcd-cluster");
    assert_int_equal(c->initial_cluster_state, CONF_CLUSTER_NEW);
    assert_int_equal(c->member_count, 1);
    assert_string_equal(c->members[0].name, "default");
    assert_string_equal(c->members[0].peer_urls.v[0].text, "http://localhost:2380");
    assert_int_equal(c->quota_backend_bytes, 2147483648);
    assert_int_equal(c->max_request_bytes, 1572864);
    assert_int_equal(c->max_txn_ops, 128);
    assert_int_equal(c->snapshot_count, 10000);
    assert_int_equal(c->max_concurrent_streams, UINT32_MAX);
    assert_int_equal(c->heartbeat_interval_ms, 100);
    assert_int_equal(c->election_timeout_ms, 1000);
    assert_int_equal(c->log_level, LOG_INFO);
    assert_int_equal(c->log_format, CONF_LOG_CONSOLE);
    assert_int_equal(c->log_outputs.n, 1);
    assert_string_equal(c->log_outputs.v[0], "stderr");
    assert_int_equal(c->notes.n, 0);
    check_fini(&check);
}

static void test_the_cluster_follows_name_and_peer_urls(void **state)
{
    struct check check;
    (void)state;
    check_load(&check, "--name m1 --initial-advertise-peer-urls http://h:2,http://h:1", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.data_dir, "m1.etcd");
    assert_string_equal(check.conf.initial_cluster, "m1=http://h:1,m1=http://h:2");
    assert_int_equal(check.conf.member_count, 1);
    assert_int_equal(check.conf.members[0].peer_urls.n, 2);
    assert_int_equal(conf_check_bootstrap(&check.conf, &check.err), RC_OK);
    check_fini(&check);
}

static void refused_bootstrap(const char *flags, const char *sentence)
{
    struct check check;
    check_load(&check, flags, NULL);
    check_ok(&check);
    assert_int_equal(conf_check_bootstrap(&check.conf, &check.err), RC_INVALID);
    assert_string_equal(check.err.text, sentence);
    check_fini(&check);
}

static void test_bootstrap_wants_the_own_urls(void **state)
{
    struct check check;
    (void)state;
    refused_bootstrap("--name a --initial-cluster b=http://localhost:2380",
                      "couldn't find local name \"a\" in the initial cluster configuration");
    refused_bootstrap("--name a --initial-cluster ,",
                      "couldn't find local name \"a\" in the initial cluster configuration");
    refused_bootstrap("--name a --initial-advertise-peer-urls http://127.0.0.1:2 "
                      "--initial-cluster a=http://127.0.0.1:3",
                      "--initial-cluster has a=http://127.0.0.1:3 but missing from "
                      "--initial-advertise-peer-urls=http://127.0.0.1:2");
    refused_bootstrap(
        "--name a --initial-advertise-peer-urls http://127.0.0.1:2,http://127.0.0.1:3 "
        "--initial-cluster a=http://127.0.0.1:2",
        "--initial-advertise-peer-urls has http://127.0.0.1:3 but missing from "
        "--initial-cluster=a=http://127.0.0.1:2,a=http://127.0.0.1:3");
    refused_bootstrap("--name a --initial-cluster a=http://localhost:2380,b=http://localhost:2380",
                      "initial cluster a=http://localhost:2380,b=http://localhost:2380 has "
                      "duplicate url");
    check_load(&check, "--name a --initial-cluster a=http://127.0.0.1:2380", NULL);
    check_ok(&check);
    assert_int_equal(conf_check_bootstrap(&check.conf, NULL), RC_OK); /* localhost is the same */
    check_fini(&check);
}

static void retention(const char *flags, int64_t wanted)
{
    struct check check;
    check_load(&check, flags, NULL);
    check_ok(&check);
    assert_int_equal(check.conf.auto_compaction, wanted);
    check_fini(&check);
}

static void test_retention_is_hours_a_duration_or_revisions(void **state)
{
    (void)state;
    const int64_t second = 1000000000;
    retention("", 0);
    retention("--auto-compaction-retention 0", 0);
    retention("--auto-compaction-retention 3", 3 * 3600 * second);
    retention("--auto-compaction-retention 1h30m", 5400 * second);
    retention("--auto-compaction-retention 10ms", second / 100);
    retention("--auto-compaction-mode revision --auto-compaction-retention 1000", 1000);
    retention("--auto-compaction-mode revision --auto-compaction-retention 1e+06", 1000000);
    retention("--auto-compaction-mode revision --auto-compaction-retention 0s", 0);
    retention("--auto-compaction-retention 010", 10 * 3600 * second);
    check_refused(
        "--auto-compaction-mode revision --auto-compaction-retention 1h", RC_INVALID,
        "--auto-compaction-retention=1h is a duration, but --auto-compaction-mode=revision needs a "
        "number of revisions, such as 10000; change the value, or set the mode to periodic");
    check_refused(
        "--auto-compaction-retention x", RC_INVALID,
        "error parsing CompactionRetention: \"x\" is neither a number nor a duration such "
        "as 1h30m (--auto-compaction-retention)");
    check_refused("--auto-compaction-retention -5m", RC_INVALID,
                  "error parsing CompactionRetention: \"-5m\" is neither a number nor a duration "
                  "such as 1h30m (--auto-compaction-retention)");
    check_refused("--auto-compaction-retention 99999999999999999999", RC_INVALID,
                  "error parsing CompactionRetention: \"99999999999999999999\" is neither a number "
                  "nor a duration such as 1h30m (--auto-compaction-retention)");
}

/* Only a first start asks what the cluster is. */
static void check_no_first_start(const char *flags, enum rc rc, const char *sentence)
{
    struct check check;
    struct err err = {0};
    check_load(&check, flags, NULL);
    check_ok(&check);
    assert_int_equal(conf_check_bootstrap(&check.conf, &err), rc);
    assert_string_equal(err.text, sentence);
    check_fini(&check);
}

static void test_wrong_clusters(void **state)
{
    (void)state;
    check_no_first_start(
        "--initial-cluster a", RC_INVALID,
        "error setting up initial cluster: URL scheme must be http, https, unix, or "
        "unixs: ");
    check_no_first_start(
        "--initial-cluster a=x", RC_INVALID,
        "error setting up initial cluster: URL scheme must be http, https, unix, or "
        "unixs: x");
    check_no_first_start(
        "--initial-cluster a=http://h:1,b=http://h:2,a=http://h:3", RC_INVALID,
        "couldn't find local name \"default\" in the initial cluster configuration");
}

static void test_one_way_to_find_members(void **state)
{
    static const char several[] =
        "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", "
        "\"discovery\", \"discovery-endpoints\" or \"discovery-srv\"";
    (void)state;
    check_refused("--initial-cluster default=http://localhost:2380 --discovery-srv x", RC_INVALID,
                  several);
    check_refused("--discovery http://h/t --discovery-srv x", RC_INVALID, several);
    check_refused("--discovery-token t", RC_INVALID,
                  "both --discovery-token and --discovery-endpoints must be set");
    check_refused("--discovery-token t --discovery-endpoints a:1,,b:1", RC_INVALID,
                  "--discovery-endpoints must not contain empty endpoints");
}

static void test_flags_of_a_discovery_that_is_not_in_use_are_noted(void **state)
{
    static const struct {
        const char *line;
        const char *note; /* NULL: none */
    } all[] = {
        {"--discovery-srv-name blue",
         "flag --discovery-srv-name has no effect without --discovery-srv"},
        {"--discovery-srv x --discovery-proxy p:1",
         "flag --discovery-proxy has no effect without --discovery"},
        {"--discovery http://h/t --initial-cluster-token t",
         "flag --initial-cluster-token has no effect: with discovery, the IDs are derived from the "
         "discovery token"},
        {"--discovery http://h/t --discovery-proxy p:1 --discovery-user u:p", NULL},
        {"--discovery-srv x --discovery-srv-name blue --initial-cluster-token t", NULL},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        struct check check;
        check_load(&check, all[i].line, (char *const[]){NULL});
        check_ok(&check);
        assert_int_equal(check.conf.notes.n, all[i].note != NULL);
        assert_true(!all[i].note || check_noted(&check.conf, LOG_WARN, all[i].note));
        check_fini(&check);
    }
}

static void test_urls_that_are_listened_on(void **state)
{
    (void)state;
    check_refused("--listen-client-urls http://127.0.0.1:1", RC_INVALID,
                  "--advertise-client-urls is required when --listen-client-urls is set "
                  "explicitly");
    check_refused("--listen-client-urls=", RC_INVALID,
                  "--advertise-client-urls is required when --listen-client-urls is set "
                  "explicitly");
    check_refused(ADVERTISE "--listen-client-urls http://foo:1", RC_INVALID,
                  "expected IP in URL for binding (http://foo:1)");
    check_refused("--listen-peer-urls http://foo:1", RC_INVALID,
                  "expected IP in URL for binding (http://foo:1)");
}

static void test_urls_that_are_advertised(void **state)
{
    (void)state;
    check_refused(LISTEN "--advertise-client-urls http://:1,http://a:1", RC_INVALID,
                  "--advertise-client-urls \"http://:1,http://a:1\" must be in the format "
                  "\"host:port\", \"unix:/path/to/socket\" or \"unixs:/path/to/socket\" "
                  "(unexpected empty host (http://:1))");
    check_refused("--initial-advertise-peer-urls http://:1", RC_INVALID,
                  "--initial-advertise-peer-urls \"http://:1\" must be \"host:port\" (unexpected "
                  "empty host (http://:1))");
}

static void test_ticks(void **state)
{
    (void)state;
    check_refused("--heartbeat-interval 0", RC_INVALID,
                  "--heartbeat-interval must be >0 (set to 0ms)");
    check_refused("--election-timeout 0", RC_INVALID, "--election-timeout must be >0 (set to 0ms)");
    check_refused("--heartbeat-interval 201", RC_INVALID,
                  "--election-timeout[1000ms] should be at least as 5 times as "
                  "--heartbeat-interval[201ms]");
    check_refused("--heartbeat-interval 0x8000000000000000", RC_INVALID,
                  "--election-timeout[1000ms] should be at least as 5 times as "
                  "--heartbeat-interval[9223372036854775808ms]");
    check_refused("--election-timeout 50001", RC_INVALID,
                  "--election-timeout[50001ms] is too long, and should be set less than 50000ms");
}

static void test_the_leader_priority_has_a_range(void **state)
{
    (void)state;
    check_refused("--leader-priority 1001", RC_INVALID,
                  "--leader-priority must be between -1000 and 1000 (set to 1001)");
    check_refused("--leader-priority -1001", RC_INVALID,
                  "--leader-priority must be between -1000 and 1000 (set to -1001)");
}

static void test_choices_with_words_of_their_own(void **state)
{
    (void)state;
    struct check check;
    check_load(&check, "--log-level WARN --auto-compaction-mode Revision", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.log_level, LOG_WARN);
    assert_int_equal(check.conf.auto_compaction_mode, CONF_COMPACT_REVISION);
    check_fini(&check);
    check_refused("--log-level foo", RC_INVALID,
                  "unrecognized level: \"foo\", supported values are "
                  "debug|info|warn|error|panic|fatal");
    check_refused("--logger foo", RC_INVALID,
                  "unknown logger option \"foo\", supported values are zap|capnslog");
    check_refused("--log-format foo", RC_INVALID,
                  "unknown log format \"foo\", supported values are json|console");
    check_refused("--auto-compaction-mode foo", RC_INVALID,
                  "unknown auto-compaction-mode \"foo\", supported values are periodic|revision");
}

static void test_logging(void **state)
{
    struct check check;
    (void)state;
    check_load(&check, "--log-format json --log-outputs stdout,x.log --log-level error", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.log_format, CONF_LOG_JSON);
    assert_int_equal(check.conf.log_level, LOG_ERROR);
    assert_int_equal(check.conf.log_outputs.n, 2);
    check_fini(&check);
    check_load(&check, "--log-outputs= --debug --log-level error", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.log_outputs.v[0], "stderr");
    assert_int_equal(check.conf.log_level, LOG_DEBUG);
    check_fini(&check);
    check_refused("--log-outputs default,stdout", RC_INVALID,
                  "multi logoutput for \"default\" is not supported yet");
    check_load(&check, "--log-outputs STDOUT", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.log_outputs.v[0], "stdout");
    check_fini(&check);
    check_refused("--log-outputs ~/x.log", RC_INVALID,
                  "--log-outputs=~/x.log: moat does not expand ~: write the full path");
    check_load(&check, "--log-outputs systemd/journal,file:///x.log --enable-log-rotation", NULL);
    check_ok(&check);
    assert_string_equal(check.conf.log_outputs.v[0], "systemd/journal");
    assert_string_equal(check.conf.log_outputs.v[1], "/x.log");
    check_fini(&check);
}

static void test_limits(void **state)
{
    struct check check;
    (void)state;
    check_load(&check, "--quota-backend-bytes=-5 --snapshot-count 0", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.quota_backend_bytes, CONF_QUOTA_NONE);
    assert_int_equal(check.conf.snapshot_count, 10000);
    check_fini(&check);
    check_load(&check, "--quota-backend-bytes=8589934593 --max-request-bytes 33554432", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.quota_backend_bytes, 8589934593);
    assert_int_equal(check.conf.notes.n, 2);
    check_fini(&check);
    check_load(&check, "--quota-backend-bytes=8589934592 --max-request-bytes 10485760", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.notes.n, 0);
    check_fini(&check);
    check_load(&check, "--max-request-bytes 33554433 --max-txn-ops 4294967296", NULL);
    check_ok(&check);
    assert_int_equal(check.conf.max_request_bytes, 33554432);
    assert_int_equal(check.conf.max_txn_ops, 4294967295);
    assert_string_equal(check.conf.notes.v[0].text,
                        "--max-request-bytes=33554433 is above moat's maximum: using 33554432");
    check_fini(&check);
}

/* Each alone is right; together, or for what they count, they can hardly be meant. */
static void test_settings_that_make_no_sense_are_noted(void **state)
{
    static const char *const cases[][2] = {
        {"--auto-compaction-retention 100000",
         "--auto-compaction-retention=100000 is a number of hours; to keep that many revisions, "
         "set --auto-compaction-mode=revision"},
        {"--quota-backend-bytes 8",
         "--quota-backend-bytes=8 is in bytes, and is smaller than the limit for one request "
         "(--max-request-bytes=1572864): add a unit, such as 8G"},
        {"--max-request-bytes 10", "--max-request-bytes=10 is in bytes, so almost every request "
                                   "will be rejected: add a unit, such as 2M"},
        {"--cors https://a.org;", "--cors: \"https://a.org;\" can never match, because it contains "
                                  "a space or another invalid character"},
        {"--debug --log-level error", "flag --log-level has no effect when --debug is set"},
        {"--auth-token jwt,sign-method=HS256 --auth-token-ttl 5",
         "flag --auth-token-ttl has no effect with --auth-token=jwt, which has its own ttl option"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct check check;
        check_load(&check, cases[i][0], NULL);
        check_ok(&check);
        if (!check_noted(&check.conf, LOG_WARN, cases[i][1]))
            fail_msg("%s: %s", cases[i][0],
                     check.conf.notes.n ? check.conf.notes.v[0].text : "no note");
        check_fini(&check);
    }
}

/* Another value than the default, for any type. */
static const char *other_value(const struct conf_flag *flag)
{
    switch (flag->type) {
    case CONF_BOOL:
        return strcmp(flag->initial, "true") == 0 ? "false" : "true";
    case CONF_DURATION:
        return "77s";
    case CONF_GATES:
        return "CompactHashCheck=true";
    case CONF_INT:
    case CONF_UINT:
    case CONF_UINT32:
        return "7";
    case CONF_CHOICE:
        return strchr(flag->choices, '|') + 1; /* the last of two */
    case CONF_URLS:
        return "http://127.0.0.1:7";
    case CONF_MEMBERS:
    case CONF_NAME:
    case CONF_PATH:
    case CONF_STRING:
    case CONF_STRINGS:
        break;
    }
    return "x";
}

static void load_one(struct check *check, const struct conf_flag *flag, const char *value)
{
    char text[256];
    snprintf(text, sizeof(text), "--%s=%s", flag->name, value);
    char *const argv[] = {text};
    char *const envp[] = {NULL};
    *check = (struct check){0};
    check->rc = conf_load(1, argv, envp, &check->conf, &check->action, &check->err);
}

static void test_no_flag_is_ignored_in_silence(void **state)
{
    (void)state;
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        struct check check;
        char sentence[ERR_TEXT_MAX];
        if (flag->state != CONF_UNSUPPORTED)
            continue;
        load_one(&check, flag, flag->initial);
        check_ok(&check);
        assert_int_equal(check.conf.notes.n, 0);
        check_fini(&check);
        load_one(&check, flag, other_value(flag));
        snprintf(sentence, sizeof(sentence), "flag --%s is not supported: %s", flag->name,
                 flag->why);
        check_fails(&check, RC_UNSUPPORTED, sentence);
    }
}

static void test_what_changes_nothing_says_so(void **state)
{
    (void)state;
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        struct check check;
        char sentence[ERR_TEXT_MAX];
        const char *value = other_value(flag);
        if (flag->state != CONF_NO_EFFECT || strstr(flag->name, "client-cert-file") ||
            strstr(flag->name, "client-key-file")) /* refused alone */
            continue;
        load_one(&check, flag, value);
        check_ok(&check);
        snprintf(sentence, sizeof(sentence), "flag --%s has no effect in moat: %s", flag->name,
                 flag->why);
        assert_true(check_noted(&check.conf, LOG_WARN, sentence));
        check_fini(&check);
    }
}

static void test_an_old_name_is_named_as_it_was_given(void **state)
{
    (void)state;
    check_refused("--experimental-enable-distributed-tracing", RC_UNSUPPORTED,
                  "flag --experimental-enable-distributed-tracing is not supported: moat does not "
                  "send traces");
}

static void test_the_hold_is_never_misread(void **state)
{
    struct {
        char entry[32];
        enum rc rc;
        bool holds;
    } cases[] = {
        {"MOAT_HOLD_TAKEOVER=true", RC_OK, true}, {"MOAT_HOLD_TAKEOVER=1", RC_OK, true},
        {"MOAT_HOLD_TAKEOVER=Yes", RC_OK, true},  {"MOAT_HOLD_TAKEOVER=off", RC_OK, false},
        {"MOAT_IMAGE=1", RC_OK, false},           {"MOAT_HOLD_TAKEOVER=ture", RC_INVALID},
        {"MOAT_HOLD_TAKEOVER=", RC_INVALID},      {"MOAT_HOLD_TAKE_OVER=1", RC_INVALID},
        {"HOLD_TAKEOVER=1", RC_INVALID},          {"MOAT_HOLD=1", RC_INVALID},
        {"moat_hold_takeover=1", RC_INVALID},     {"ETCD_HOLD_TAKEOVER=1", RC_INVALID},
    };
    struct check check;
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        check_load(&check, "", (char *[]){cases[i].entry, NULL});
        assert_int_equal(check.rc, cases[i].rc);
        assert_int_equal(check.conf.hold_takeover, cases[i].holds);
        check_fini(&check);
    }
}

static void test_a_switch_accepts_settings_that_etcd_ran_with(void **state)
{
    struct check check;
    (void)state;
    check_load_file(&check,
                    "data-dir: d\nauto-compaction-mode: revision\nauto-compaction-retention: 5m\n"
                    "experimental-enable-distributed-tracing: true\nlog-level: ''\n"
                    "proxy: ''\ndiscovery-fallback: ''\n",
                    "--switch-from-etcd");
    check_ok(&check);
    assert_true(check.conf.switch_from_etcd);
    assert_int_equal(check.conf.auto_compaction, 300000000000);
    check_fini(&check);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_the_hold_is_never_misread),
        cmocka_unit_test(test_a_switch_accepts_settings_that_etcd_ran_with),
        cmocka_unit_test(test_the_cluster_follows_name_and_peer_urls),
        cmocka_unit_test(test_bootstrap_wants_the_own_urls),
        cmocka_unit_test(test_retention_is_hours_a_duration_or_revisions),
        cmocka_unit_test(test_wrong_clusters),
        cmocka_unit_test(test_one_way_to_find_members),
        cmocka_unit_test(test_flags_of_a_discovery_that_is_not_in_use_are_noted),
        cmocka_unit_test(test_urls_that_are_listened_on),
        cmocka_unit_test(test_urls_that_are_advertised),
        cmocka_unit_test(test_ticks),
        cmocka_unit_test(test_the_leader_priority_has_a_range),
        cmocka_unit_test(test_choices_with_words_of_their_own),
        cmocka_unit_test(test_logging),
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_settings_that_make_no_sense_are_noted),
        cmocka_unit_test(test_no_flag_is_ignored_in_silence),
        cmocka_unit_test(test_what_changes_nothing_says_so),
        cmocka_unit_test(test_an_old_name_is_named_as_it_was_given),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
