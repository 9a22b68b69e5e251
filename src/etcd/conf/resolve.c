#include "etcd/conf/resolve.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "daemon/log/logger.h"
#include "etcd/conf/advertise.h"
#include "etcd/conf/auth_token.h"
#include "etcd/conf/cluster.h"
#include "etcd/conf/gates.h"
#include "etcd/conf/maximum.h"
#include "etcd/conf/peers.h"
#include "etcd/conf/proxy.h"
#include "etcd/conf/rotation.h"
#include "etcd/conf/security.h"
#include "etcd/conf/v2.h"
#include "etcd/conf/value.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#define WATCH_PROGRESS_DEFAULT 600000000000 /* 10 minutes, in nanoseconds */
#define WATCH_PROGRESS_MIN     100000000    /* 100 ms, in nanoseconds; as in etcd */
#define SNAPSHOT_COUNT_DEFAULT 10000
/* Minimum election timeout, in heartbeat intervals; as in etcd. */
#define ELECTION_HEARTBEATS_MIN 5
#define ELECTION_MS_MAX         50000      /* etcd: maxElectionMs */
#define REQUEST_BYTES_WARN      (10 << 20) /* etcd: recommendedMaxRequestBytes */
#define BCRYPT_COST_MIN         4
#define BCRYPT_COST_MAX         31
#define BCRYPT_COST_DEFAULT     10
#define TOKEN_TTL_S_DEFAULT     300
#define HOUR_NS                 (3600LL * 1000000000LL)
/* Warn if --auto-compaction-retention exceeds this many hours: the user probably meant
 * revisions. */
#define RETENTION_HOURS_WARN   (10LL * 365 * 24)
#define REQUEST_BYTES_SENSIBLE 1024

/* Some etcd releases accept nonstandard flag values, such as "warning" or an empty string. Replace
 * those with the standard values. Empty values typically come from configuration templates. */
static void accept_etcds_spellings(struct conf_values *values)
{
    static const struct {
        const char *flag, *given, *meant;
    } spellings[] = {
        {"auto-compaction-mode", "", "periodic"},
        {"auto-compaction-retention", "", "0"},
        {"log-format", "", "json"},
        {"log-level", "", "info"},
        {"log-level", "warning", "warn"},
    };
    for (size_t i = 0; i < ARRAY_LEN(spellings); i++) {
        struct conf_value *v = conf_values_at(values, conf_flag_find(slice_str(spellings[i].flag)));
        if (v->text && strcasecmp(v->text, spellings[i].given) == 0) {
            free(v->text);
            v->text = mem_strdup(spellings[i].meant);
        }
    }
}

/* Validate the flags that take one of a fixed set of words (CONF_CHOICE) and that etcd checks only
 * after it has read all flags. */
static enum rc check_choices(const struct conf_values *values, struct err *err)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        const char *text = values->v[i].text;
        char quoted[TEXT_QUOTED_MAX];
        unsigned choice;
        if (!text || !flag->bad || conf_parse_choice(flag->choices, text, &choice) == RC_OK)
            continue;
        bool file = values->v[i].origin == CONF_FROM_FILE;
        return err_set(err, RC_INVALID, "%s%s%s %s, supported values are %s",
                       file ? values->v[i].where : "", file ? ": " : "", flag->bad,
                       text_quote(slice_str(text), quoted), flag->choices);
    }
    return RC_OK;
}

static void store_all(const struct conf_values *values, struct conf *out)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        const char *text = values->v[i].text;
        if (flag->field == CONF_NO_FIELD)
            continue;
        if (!text || (flag->type == CONF_URLS && *text == '\0'))
            text = flag->initial;
        conf_value_store(flag, text, out);
    }
}

#define FILE_URL "file://"

/* Validate and normalize one entry of --log-outputs, which is a file path or a keyword such as
 * "stderr". */
static enum rc resolve_output(char **text, bool alone, struct err *err)
{
    static const char *const words[] = {LOGGER_JOURNAL, "default", "stderr", "stdout"};
    struct err why = {0};
    size_t i = 0;
    while (i < ARRAY_LEN(words) && strcasecmp(*text, words[i]) != 0)
        i++;
    if (i == 1 && !alone)
        return err_set(err, RC_INVALID, "multi logoutput for \"default\" is not supported yet");
    /* etcd also accepts file:// URLs */
    if (strncmp(*text, FILE_URL "/", strlen(FILE_URL "/")) == 0)
        memmove(*text, *text + strlen(FILE_URL), strlen(*text) - strlen(FILE_URL) + 1);
    if (i < ARRAY_LEN(words)) {
        free(*text);
        *text = mem_strdup(words[i == 1 ? 2 : i]);
    } else if (conf_path_check(*text, &why) != RC_OK) {
        return err_set(err, RC_INVALID, "--log-outputs=%s: %s", *text, why.text);
    }
    return RC_OK;
}

static enum rc resolve_log(struct conf_values *values, struct conf *out, struct err *err)
{
    struct conf_strings *outputs = &out->log_outputs;
    for (size_t i = 0; i < outputs->n; i++) {
        enum rc rc = resolve_output(&outputs->v[i], outputs->n == 1, err);
        if (rc != RC_OK)
            return rc;
    }
    if (outputs->n == 0)
        conf_parse_strings("stderr", outputs);
    if (out->debug) {
        const struct conf_value *level = conf_values_given(values, "log-level");
        if (level && out->log_level != LOG_DEBUG)
            conf_note(&values->notes, LOG_WARN, "%s has no effect when --debug is set",
                      level->where);
        out->log_level = LOG_DEBUG;
    }
    if (out->logger == CONF_LOGGER_CAPNSLOG && !conf_values_given(values, "log-format"))
        out->log_format = CONF_LOG_CONSOLE;
    return RC_OK;
}

/* Parse the log rotation settings. Rotation requires exactly one file in --log-outputs. */
static enum rc resolve_rotation(struct conf_values *values, struct conf *conf, struct err *err)
{
    const struct conf_value *given = conf_values_given(values, "log-rotation-config-json");
    size_t files = 0;
    if (!conf->enable_log_rotation) {
        if (given)
            conf_note(&values->notes, LOG_WARN, "%s has no effect without --enable-log-rotation",
                      given->where);
        return RC_OK;
    }
    for (size_t i = 0; i < conf->log_outputs.n; i++)
        files += logger_is_file(conf->log_outputs.v[i]);
    if (files != 1)
        return err_set(err, RC_INVALID,
                       "--log-outputs requires a single file path when --log-rotate-config-json is "
                       "defined");
    return conf_rotation_parse(conf->log_rotation_json, &conf->log_rotation, &values->notes, err);
}

typedef enum rc url_check(const struct conf_url *url, struct err *err);

static enum rc check_each(const struct conf_urls *urls, url_check *check, struct err *err)
{
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < urls->n; i++)
        rc = check(&urls->v[i], err);
    return rc;
}

static enum rc check_advertised(const char *flag, const char *form, const struct conf_urls *urls,
                                struct err *err)
{
    struct err why = {0};
    if (check_each(urls, conf_url_check_host, &why) == RC_OK)
        return RC_OK;
    struct buf list = {0};
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < urls->n; i++)
        buf_printf(&list, "%s%s", i ? "," : "", urls->v[i].text);
    enum rc rc = err_set(err, RC_INVALID, "--%s %s must be %s (%s)", flag,
                         text_quote(buf_slice(&list), quoted), form, why.text);
    buf_fini(&list);
    return rc;
}

static enum rc check_urls(const struct conf *conf, struct err *err)
{
    enum rc rc = check_each(&conf->listen_peer_urls, conf_url_check_bind, err);
    if (rc == RC_OK)
        rc = check_each(&conf->listen_client_urls, conf_url_check_bind, err);
    if (rc == RC_OK)
        rc = check_each(&conf->listen_client_http_urls, conf_url_check_bind, err);
    if (rc == RC_OK)
        rc = check_each(&conf->listen_metrics_urls, conf_url_check_bind, err);
    if (rc == RC_OK)
        rc = check_advertised("initial-advertise-peer-urls", "\"host:port\"",
                              &conf->initial_advertise_peer_urls, err);
    if (rc == RC_OK)
        rc = check_advertised("advertise-client-urls",
                              "in the format \"host:port\", \"unix:/path/to/socket\" or "
                              "\"unixs:/path/to/socket\"",
                              &conf->advertise_client_urls, err);
    return rc;
}

static bool has_own_certificate(const struct conf_tls *tls)
{
    return *tls->cert || *tls->key;
}

/* Fill in the unset TLS settings from the --pki directory. The file names are those that `moat pki`
 * writes (pki/ca/ca.h). */
static void take_pki(const char *dir, const char *ca, const char *crl, struct conf_tls *tls)
{
    tls->automatic = tls->automatic || !has_own_certificate(tls);
    if (!*tls->ca) {
        free(tls->ca);
        tls->ca = mem_printf("%s/%s", dir, ca);
    }
    if (!*tls->crl) {
        free(tls->crl);
        tls->crl = mem_printf("%s/%s", dir, crl);
        tls->implied_crl = true;
    }
}

/* Apply --pki. If no certificate is configured, --pki provides the certificate, the CA and the CRL.
 * With --cert-file, --pki still provides the CA and the CRL for verifying clients, unless other
 * flags say how to verify clients. */
static void resolve_pki(struct conf_values *values, struct conf *conf)
{
    struct conf_tls *clients = &conf->client_tls;
    if (!*conf->pki)
        return;
    bool implied = !conf_values_given(values, "client-cert-auth");
    bool verifies = !has_own_certificate(clients) || (!*clients->ca && (implied || clients->ask));
    conf->default_client_urls = !has_own_certificate(clients) &&
                                !conf_values_given(values, "listen-client-urls") &&
                                !conf_values_given(values, "advertise-client-urls");
    if (verifies) {
        /* Turn on --client-cert-auth unless it was set explicitly. Otherwise `auth enable` would
         * lock out a root user who has only a certificate. */
        conf->implied_cert_auth = implied;
        clients->ask = clients->ask || implied;
        take_pki(conf->pki, "ca.pem", "crl.pem", clients);
    }
    if (!has_own_certificate(&conf->peer_tls))
        take_pki(conf->pki, "members.pem", "members-crl.pem", &conf->peer_tls);
    else if (!verifies)
        conf_note(&values->notes, LOG_WARN,
                  "--pki has no effect when both --cert-file and --peer-cert-file are set");
}

/* If the server generates its own certificate for serving clients, and no client URL is configured,
 * make the default client URLs use https. */
static void prefer_tls(const struct conf_values *values, struct conf *conf)
{
    struct conf_urls *const urls[] = {&conf->listen_client_urls, &conf->advertise_client_urls};
    if (!conf->client_tls.automatic || *conf->client_tls.cert ||
        conf_values_given(values, "listen-client-urls") ||
        conf_values_given(values, "advertise-client-urls"))
        return;
    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        conf_urls_fini(urls[i]);
        enum rc rc = conf_urls_parse(SLICE_LIT("https://localhost:2379"), urls[i], NULL);
        must(rc == RC_OK);
    }
}

static bool has_text(const struct conf_values *values, const char *name)
{
    return *conf_values_text(values, name) != '\0';
}

/* Check that the certificate and the key for outgoing connections are either both set or both
 * unset. */
static enum rc check_outgoing(const struct conf_values *values, struct err *err)
{
    static const char *const pairs[][2] = {{"client-cert-file", "client-key-file"},
                                           {"peer-client-cert-file", "peer-client-key-file"}};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++)
        if (has_text(values, pairs[i][0]) != has_text(values, pairs[i][1]))
            return err_set(err, RC_INVALID,
                           "ClientKeyFile and ClientCertFile must both be present or both absent: "
                           "key: %s, cert: %s] (--%s, --%s)",
                           conf_values_text(values, pairs[i][1]),
                           conf_values_text(values, pairs[i][0]), pairs[i][0], pairs[i][1]);
    return RC_OK;
}

static enum rc check_ticks(const struct conf *conf, struct err *err)
{
    uint64_t heartbeat = conf->heartbeat_interval_ms;
    uint64_t election = conf->election_timeout_ms;
    if (heartbeat == 0)
        return err_set(err, RC_INVALID, "--heartbeat-interval must be >0 (set to 0ms)");
    if (election == 0)
        return err_set(err, RC_INVALID, "--election-timeout must be >0 (set to 0ms)");
    if (heartbeat > election / ELECTION_HEARTBEATS_MIN)
        return err_set(err, RC_INVALID,
                       "--election-timeout[%llums] should be at least as %d times as "
                       "--heartbeat-interval[%llums]",
                       (unsigned long long)election, ELECTION_HEARTBEATS_MIN,
                       (unsigned long long)heartbeat);
    if (election > ELECTION_MS_MAX)
        return err_set(err, RC_INVALID,
                       "--election-timeout[%llums] is too long, and should be set less than %dms",
                       (unsigned long long)election, ELECTION_MS_MAX);
    return RC_OK;
}

enum rc conf_check_priority(int64_t priority, struct err *err)
{
    if (priority < CONF_PRIORITY_MIN || priority > CONF_PRIORITY_MAX)
        return err_set(err, RC_INVALID, "--leader-priority must be between %d and %d (set to %lld)",
                       CONF_PRIORITY_MIN, CONF_PRIORITY_MAX, (long long)priority);
    return RC_OK;
}

/* On the command line, etcd requires --advertise-client-urls with --listen-client-urls. In a
 * configuration file, etcd silently advertises the default URL instead; moat does the same, but
 * logs a warning. */
static enum rc check_advertise(struct conf_values *values, const struct conf *conf, struct err *err)
{
    const struct conf_value *listen = conf_values_given(values, "listen-client-urls");
    if (!listen || conf_values_given(values, "advertise-client-urls"))
        return RC_OK;
    if (listen->origin != CONF_FROM_FILE)
        return err_set(err, RC_INVALID,
                       "--advertise-client-urls is required when --listen-client-urls is set "
                       "explicitly");
    conf_note(&values->notes, LOG_WARN,
              "%s is set but advertise-client-urls is not: this member advertises %s to clients",
              listen->where, conf->advertise_client_urls.v[0].text);
    return RC_OK;
}

/* Warn about a host name or origin that can never match. */
static void note_unmatched(struct conf_values *values, const char *flag,
                           const struct conf_strings *names)
{
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < names->n; i++)
        if (strpbrk(names->v[i], " ;=\\\"'#"))
            conf_note(&values->notes, LOG_WARN,
                      "--%s: %s can never match, because it contains a space or another invalid "
                      "character",
                      flag, text_quote(slice_str(names->v[i]), quoted));
}

/* Warn about a byte count that was probably meant as MB or GB. */
static void note_tiny_sizes(struct conf_values *values, const struct conf *conf)
{
    if (conf->max_request_bytes < REQUEST_BYTES_SENSIBLE)
        conf_note(&values->notes, LOG_WARN,
                  "--max-request-bytes=%llu is in bytes, so almost every request will be rejected: "
                  "add a unit, such as 2M",
                  (unsigned long long)conf->max_request_bytes);
    if (conf->quota_backend_bytes > 0 &&
        (uint64_t)conf->quota_backend_bytes < conf->max_request_bytes)
        conf_note(&values->notes, LOG_WARN,
                  "--quota-backend-bytes=%lld is in bytes, and is smaller than the limit for one "
                  "request (--max-request-bytes=%llu): add a unit, such as 8G",
                  (long long)conf->quota_backend_bytes,
                  (unsigned long long)conf->max_request_bytes);
}

static void resolve_limits(struct conf_values *values, struct conf *conf)
{
    conf_apply_maximums(&values->notes, conf);
    note_tiny_sizes(values, conf);
    if (conf->quota_backend_bytes == 0)
        conf->quota_backend_bytes = CONF_QUOTA_BYTES;
    if (conf->quota_backend_bytes < 0)
        conf->quota_backend_bytes = CONF_QUOTA_NONE;
    if (conf->quota_backend_bytes > CONF_QUOTA_BYTES_WARN)
        conf_note(&values->notes, LOG_WARN,
                  "--quota-backend-bytes=%lld exceeds the recommended maximum of %lld (8 GiB): "
                  "sending a snapshot to another member will take a long time",
                  (long long)conf->quota_backend_bytes, CONF_QUOTA_BYTES_WARN);
    if (conf->max_request_bytes > REQUEST_BYTES_WARN)
        conf_note(&values->notes, LOG_WARN,
                  "--max-request-bytes=%llu exceeds the recommended maximum of %d (10 MiB)",
                  (unsigned long long)conf->max_request_bytes, REQUEST_BYTES_WARN);
    if (conf->snapshot_count == 0)
        conf->snapshot_count = SNAPSHOT_COUNT_DEFAULT;
    if (conf->watch_progress_ns <= 0) {
        conf->watch_progress_ns = WATCH_PROGRESS_DEFAULT;
    } else if (conf->watch_progress_ns < WATCH_PROGRESS_MIN) {
        conf->watch_progress_ns = WATCH_PROGRESS_MIN;
        conf_note(&values->notes, LOG_WARN,
                  "adjusting watch progress notify interval to minimum period (100ms)");
    }
}

/* Resolve the authentication settings. As in etcd, an invalid bcrypt cost or a token TTL of 0 is
 * replaced by the default. */
static enum rc resolve_auth(struct conf_values *values, struct conf *conf, struct err *err)
{
    if (conf->bcrypt_cost < BCRYPT_COST_MIN || conf->bcrypt_cost > BCRYPT_COST_MAX) {
        conf_note(&values->notes, LOG_WARN,
                  "--bcrypt-cost=%llu is outside the range %d to %d: using %d",
                  (unsigned long long)conf->bcrypt_cost, BCRYPT_COST_MIN, BCRYPT_COST_MAX,
                  BCRYPT_COST_DEFAULT);
        conf->bcrypt_cost = BCRYPT_COST_DEFAULT;
    }
    if (conf->auth_token_ttl_s == 0)
        conf->auth_token_ttl_s = TOKEN_TTL_S_DEFAULT;
    enum rc rc = conf_auth_token_parse(conf->auth_token, &values->notes, &conf->jwt, err);
    const struct conf_value *ttl = conf_values_given(values, "auth-token-ttl");
    if (rc == RC_OK && ttl && conf->jwt.sign_method)
        conf_note(&values->notes, LOG_WARN,
                  "%s has no effect with --auth-token=jwt, which has its own ttl option",
                  ttl->where);
    return rc;
}

/* Parse an --auto-compaction-retention value that has no unit. Depending on the mode, it is a
 * number of revisions or of hours. As in etcd, the number is decimal: 010 means ten. */
static enum rc retention_number(struct slice text, int64_t *out)
{
    while (text.n > 1 && text.p[0] == '0' && text.p[1] >= '0' && text.p[1] <= '9')
        text = slice_skip(text, 1);
    return value_int(text, VALUE_ONES, out, NULL);
}

/* Parse --auto-compaction-retention. In revision mode, etcd also accepts a duration and takes its
 * nanoseconds as the count, so "1h" keeps 3.6 trillion revisions. moat rejects a duration in that
 * mode, except with --switch-from-etcd. */
static enum rc resolve_compaction(struct conf_values *values, struct conf *conf, struct err *err)
{
    struct slice text = slice_str(conf->auto_compaction_retention);
    bool periodic = conf->auto_compaction_mode == CONF_COMPACT_PERIODIC;
    int64_t value = 0;
    bool number = retention_number(text, &value) == RC_OK;
    enum rc rc = number ? RC_OK : value_duration(text, &value, NULL);
    if (number && periodic && value > RETENTION_HOURS_WARN)
        conf_note(&values->notes, LOG_WARN,
                  "--auto-compaction-retention=%lld is a number of hours; to keep that many "
                  "revisions, set --auto-compaction-mode=revision",
                  (long long)value);
    if (number && periodic && __builtin_mul_overflow(value, HOUR_NS, &value))
        rc = RC_LIMIT;
    if (rc != RC_OK || value < 0)
        return err_set(err, RC_INVALID,
                       "error parsing CompactionRetention: \"%s\" is neither a number nor a "
                       "duration such as 1h30m (--auto-compaction-retention)",
                       conf->auto_compaction_retention);
    bool mismatched = !number && !periodic && value > 0;
    /* When switching from etcd, only warn, because etcd already ran with these settings. */
    if (mismatched && conf->switch_from_etcd)
        conf_note(&values->notes, LOG_WARN,
                  "--auto-compaction-retention=%s keeps %lld revisions, as in etcd; for a "
                  "duration, set --auto-compaction-mode=periodic",
                  conf->auto_compaction_retention, (long long)value);
    else if (mismatched)
        return err_set(err, RC_INVALID,
                       "--auto-compaction-retention=%s is a duration, but "
                       "--auto-compaction-mode=revision needs a number of revisions, such as "
                       "10000; change the value, or set the mode to periodic",
                       conf->auto_compaction_retention);
    conf->auto_compaction = value;
    return RC_OK;
}

/* Reject unsupported flags, and warn about flags that have no effect. With --switch-from-etcd, the
 * unsupported tracing flags only cause a warning, because clients do not depend on traces. */
static enum rc check_states(struct conf_values *values, const struct conf *conf, struct err *err)
{
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_flag *flag = &conf_flags[i];
        const struct conf_value *value = &values->v[i];
        if (!value->text || *value->text == '\0' ||
            conf_value_same(flag, value->text, flag->initial))
            continue;
        bool tolerated = conf->switch_from_etcd && flag->group == CONF_TRACING;
        if (flag->state == CONF_UNSUPPORTED && !tolerated)
            return err_set(err, RC_UNSUPPORTED, "%s is not supported: %s", value->where, flag->why);
        if (flag->state == CONF_NO_EFFECT || flag->state == CONF_UNSUPPORTED)
            conf_note(&values->notes, LOG_WARN, "%s has no effect in moat: %s", value->where,
                      flag->why);
    }
    return RC_OK;
}

/* If no data directory is set, use NAME.etcd.
 *
 * The setting may be missing by accident, for example because a script's variable is unset, or
 * because a full disk has truncated the configuration file. If that seems likely and NAME.etcd does
 * not exist, fail. The server would otherwise start with an empty database instead of the real
 * one. */
static enum rc derive_data_dir(struct conf_values *values, struct conf *conf, struct err *err)
{
    static const char *const places[] = {"data-dir", "config-file", "name"};
    AUTO(mem_free_at) char *why = values->unclear ? mem_strdup(values->unclear) : NULL;
    if (*conf->data_dir)
        return RC_OK;
    free(conf->data_dir);
    conf->data_dir = mem_printf("%s.etcd", conf->name);
    for (size_t i = 0; i < ARRAY_LEN(places) && !why; i++) {
        const struct conf_value *given = conf_values_given(values, places[i]);
        if (given && *given->text == '\0')
            why = mem_printf("%s is empty", given->where);
    }
    if (!why || access(conf->data_dir, F_OK) == 0)
        return RC_OK;
    /* When started under the name etcd, only warn about an empty data-dir in the configuration
     * file. Many files are copies of etcd.conf.yml.sample, where that key is empty. */
    const struct conf_value *key = conf_values_given(values, "data-dir");
    if (values->as_etcd && !values->unclear && key && key->origin == CONF_FROM_FILE) {
        conf_note(&values->notes, LOG_WARN, "%s; creating a new database in %s", why,
                  conf->data_dir);
        return RC_OK;
    }
    return err_set(err, RC_INVALID,
                   "%s, so the server would create a new database in %s: set the data directory, "
                   "or create that directory if you want to use it",
                   why, conf->data_dir);
}

enum rc conf_resolve(struct conf_values *values, struct conf *out, struct err *err)
{
    if (values->as_etcd || conf_values_given(values, "switch-from-etcd"))
        accept_etcds_spellings(values);
    enum rc rc = check_choices(values, err);
    if (rc != RC_OK)
        return rc;
    store_all(values, out);
    out->catchup_entries_given = conf_values_given(values, "snapshot-catchup-entries");
    if (!conf_values_given(values, "switch-from-etcd"))
        out->switch_from_etcd = values->as_etcd;
    conf_proxy_resolve(values, out);
    resolve_pki(values, out);
    prefer_tls(values, out);
    conf_resolve_v2(values, out);
    rc = resolve_log(values, out, err);
    if (rc == RC_OK)
        rc = resolve_rotation(values, out, err);
    if (rc == RC_OK)
        rc = conf_gates_resolve(&out->gates, &values->notes, err);
    note_unmatched(values, "cors", &out->cors);
    note_unmatched(values, "host-whitelist", &out->host_whitelist);
    if (rc == RC_OK)
        rc = check_urls(out, err);
    if (rc == RC_OK)
        rc = conf_check_discovery(values, out, err);
    if (rc == RC_OK)
        rc = conf_peers_check_outbound(out, err);
    if (rc == RC_OK)
        rc = check_outgoing(values, err);
    if (rc == RC_OK)
        rc = check_ticks(out, err);
    if (rc == RC_OK)
        rc = conf_check_priority(out->leader_priority, err);
    if (rc == RC_OK && out->proxy.mode == CONF_PROXY_OFF)
        conf_resolve_advertised(values, out);
    if (rc == RC_OK && !conf_may_be_proxy(out))
        rc = check_advertise(values, out, err);
    if (rc == RC_OK)
        resolve_limits(values, out);
    if (rc == RC_OK)
        rc = resolve_compaction(values, out, err);
    if (rc == RC_OK)
        rc = resolve_auth(values, out, err);
    if (rc == RC_OK)
        rc = check_states(values, out, err);
    if (rc == RC_OK)
        conf_resolve_cluster(values, out);
    if (rc == RC_OK)
        rc = conf_check_security(out, &values->notes, err);
    if (out->gates.on[CONF_GATE_INITIAL_CORRUPT_CHECK])
        out->initial_corrupt_check = true;
    if (out->gates.on[CONF_GATE_COMPACT_HASH_CHECK])
        out->compact_hash_check = true;
    return rc == RC_OK ? derive_data_dir(values, out, err) : rc;
}
