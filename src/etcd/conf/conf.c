#include "etcd/conf/conf.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "etcd/conf/auth_token.h"
#include "etcd/conf/cluster.h"
#include "etcd/conf/hold.h"
#include "etcd/conf/resolve.h"
#include "etcd/conf/source.h"
#include "etcd/conf/value.h"

#include <stdio.h>
#include <stdlib.h>

/* With a configuration file, flags and environment variables are ignored. If one of them sets the
 * data directory, return an allocated message that says that the file overrides it. Returns NULL if
 * none does. */
static char *find_unclear(const char *path, const struct conf_values *values, char *const *envp)
{
    const struct conf_value *given = conf_values_given(values, "data-dir");
    if (given)
        return mem_printf("the configuration file %s overrides %s", path, given->where);
    if (*conf_env_text(envp, conf_flag_find(SLICE_LIT("data-dir"))))
        return mem_printf("the configuration file %s overrides variable ETCD_DATA_DIR", path);
    return NULL;
}

/* Read the configuration file. As in etcd, the file replaces all flags and variables, and a log
 * message says so. */
static enum rc read_file_alone(const char *path, char *const *envp, struct conf_values *values,
                               struct err *err)
{
    /* Flags are ignored when a configuration file is used, except for --switch-from-etcd. That lets
     * the operator use an existing etcd configuration file without editing it. */
    const struct conf_value *kept = conf_values_given(values, "switch-from-etcd");
    for (size_t i = 0; i < conf_flag_count; i++) {
        const struct conf_value *value = &values->v[i];
        if (value->origin == CONF_FROM_FLAG && conf_flags[i].state != CONF_COMMAND && value != kept)
            conf_note(&values->notes, LOG_WARN,
                      "%s is ignored because the configuration file %s is used instead",
                      value->where, path);
    }
    struct conf_values fresh = {.notes = values->notes,
                                .unclear = find_unclear(path, values, envp)};
    values->notes = (struct conf_notes){0};
    fresh.as_etcd = values->as_etcd;
    if (kept)
        conf_values_set(&fresh, &conf_flags[kept - values->v], CONF_FROM_FLAG, kept->text,
                        mem_strdup(kept->where));
    enum rc rc = conf_read_file(path, &fresh, err);
    conf_note(&fresh.notes, LOG_INFO,
              "loaded server configuration, other configuration command line flags and environment "
              "variables will be ignored if provided: %s",
              path);
    conf_values_set(&fresh, conf_flag_find(SLICE_LIT("config-file")), CONF_FROM_FLAG, path,
                    mem_strdup("flag --config-file"));
    fresh.proxy = values->proxy;
    conf_values_fini(values);
    *values = fresh;
    return rc;
}

/* If the error message names a --FLAG that was set in the configuration file, append the file name
 * and line number. */
static void add_file_line(const struct conf_values *values, struct err *err)
{
    const char *name = err ? strstr(err->text, "--") : NULL;
    size_t n = name ? strspn(name, "-abcdefghijklmnopqrstuvwxyz0123456789") : 0;
    const struct conf_flag *flag = n > 2 ? conf_flag_find(slice_of(name + 2, n - 2)) : NULL;
    if (!flag || values->v[flag - conf_flags].origin != CONF_FROM_FILE)
        return;
    size_t end = strlen(err->text);
    (void)snprintf(err->text + end, sizeof(err->text) - end, " (%s)",
                   values->v[flag - conf_flags].where);
}

static enum rc load(struct conf_values *values, char *const *envp, struct conf *out,
                    struct err *err)
{
    const struct conf_flag *flag = conf_flag_find(SLICE_LIT("config-file"));
    const char *given = conf_values_text(values, flag->name);
    bool overridden = *given || (values->import && conf_values_given(values, "data-dir"));
    AUTO(mem_free_at) char *path = mem_strdup(overridden ? given : conf_env_text(envp, flag));
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (conf_value_check(flag, path, &why) != RC_OK)
        return err_set(err, RC_INVALID, "invalid value %s for ETCD_CONFIG_FILE: %s",
                       text_quote(slice_str(path), quoted), why.text);
    enum rc rc =
        *path ? read_file_alone(path, envp, values, err) : conf_read_env(envp, values, err);
    if (rc == RC_OK) {
        rc = conf_resolve(values, out, err);
        if (rc != RC_OK)
            add_file_line(values, err);
    }
    if (rc == RC_OK)
        rc = conf_read_hold(envp, &out->hold_takeover, err);
    if (rc != RC_OK) {
        conf_fini(out);
        return rc;
    }
    out->notes = values->notes;
    values->notes = (struct conf_notes){0};
    return RC_OK;
}

struct command_line {
    int argc;
    char *const *argv;
    char *const *envp;
    bool proxy;
    bool as_etcd;
    bool import;
};

static enum rc load_line(const struct command_line *line, struct conf *out,
                         enum conf_action *action, struct err *err)
{
    struct conf_values *values = mem_zalloc(sizeof(*values));
    struct conf conf = {0};
    enum conf_action what = CONF_RUN;
    bool help = false;
    bool version = false;
    values->proxy = line->proxy;
    values->as_etcd = line->as_etcd;
    values->import = line->import;
    enum rc rc = conf_read_args(line->argc, line->argv, values, &help, err);
    if (rc == RC_OK && help) {
        what = CONF_HELP;
    } else if (rc == RC_OK) {
        rc = value_bool(slice_str(conf_values_text(values, "version")), &version, err);
        what = version ? CONF_VERSION : CONF_RUN;
    }
    if (rc == RC_OK && what == CONF_RUN)
        rc = load(values, line->envp, &conf, err);
    conf_values_fini(values);
    free(values);
    if (rc != RC_OK)
        return rc;
    *out = conf;
    *action = what;
    return RC_OK;
}

enum rc conf_load(int argc, char *const *argv, char *const *envp, struct conf *out,
                  enum conf_action *action, struct err *err)
{
    return load_line(&(struct command_line){argc, argv, envp, false}, out, action, err);
}

enum rc conf_load_proxy(int argc, char *const *argv, char *const *envp, struct conf *out,
                        enum conf_action *action, struct err *err)
{
    return load_line(&(struct command_line){argc, argv, envp, true}, out, action, err);
}

enum rc conf_load_etcd(int argc, char *const *argv, char *const *envp, struct conf *out,
                       enum conf_action *action, struct err *err)
{
    return load_line(&(struct command_line){argc, argv, envp, .as_etcd = true}, out, action, err);
}

enum rc conf_load_import(int argc, char *const *argv, char *const *envp, struct conf *out,
                         enum conf_action *action, struct err *err)
{
    return load_line(&(struct command_line){argc, argv, envp, .import = true}, out, action, err);
}

static void tls_fini(struct conf_tls *tls)
{
    free(tls->cert);
    free(tls->key);
    free(tls->ca);
    free(tls->crl);
    free(tls->client_cert);
    free(tls->client_key);
    conf_strings_fini(&tls->names);
    conf_strings_fini(&tls->hostnames);
}

void conf_fini(struct conf *conf)
{
    free(conf->name);
    free(conf->data_dir);
    free(conf->wal_dir);
    free(conf->audit_log);
    free(conf->config_file);
    conf_urls_fini(&conf->listen_client_urls);
    conf_urls_fini(&conf->listen_peer_urls);
    conf_urls_fini(&conf->listen_metrics_urls);
    conf_urls_fini(&conf->advertise_client_urls);
    conf_urls_fini(&conf->initial_advertise_peer_urls);
    free(conf->auto_compaction_retention);
    free(conf->initial_cluster);
    free(conf->initial_cluster_token);
    conf_members_free(conf->members, conf->member_count);
    conf_discovery_fini(&conf->discovery);
    conf_strings_fini(&conf->cors);
    conf_strings_fini(&conf->host_whitelist);
    conf_urls_fini(&conf->listen_client_http_urls);
    tls_fini(&conf->client_tls);
    tls_fini(&conf->peer_tls);
    conf_strings_fini(&conf->cipher_suites);
    free(conf->tls_min_version);
    free(conf->tls_max_version);
    free(conf->pki);
    conf_strings_fini(&conf->seeds);
    free(conf->members_file);
    free(conf->ssh_url);
    free(conf->ssh_hostkey);
    free(conf->ssh_id);
    free(conf->ssh_command);
    free(conf->log_rotation_json);
    free(conf->auth_token);
    conf_jwt_fini(&conf->jwt);
    conf_strings_fini(&conf->log_outputs);
    conf_notes_fini(&conf->notes);
    *conf = (struct conf){0};
}

int conf_exit_status(enum rc rc)
{
    return rc == RC_OK ? 0 : rc == RC_MALFORMED ? 2 : 1;
}

static bool has_url(const struct conf_urls *urls, const struct conf_url *url)
{
    for (size_t i = 0; i < urls->n; i++) {
        if (conf_url_same(&urls->v[i], url))
            return true;
    }
    return false;
}

/* Append each URL of `these` that is not in `those`, preceded by prefix. If `those` is NULL, append
 * all URLs. */
static void list_missing(struct buf *out, const struct conf_urls *these,
                         const struct conf_urls *those, const char *prefix)
{
    for (size_t i = 0; i < these->n; i++) {
        if (!those || !has_url(those, &these->v[i]))
            buf_printf(out, "%s%s%s", out->n ? "," : "", prefix, these->v[i].text);
    }
}

/* Check that the advertised peer URLs match the member's URLs in --initial-cluster, like etcd's
 * advertiseMatchesCluster but without resolving host names. */
static enum rc check_same_urls(const struct conf *conf, const struct conf_urls *cluster,
                               struct err *err)
{
    const struct conf_urls *advertised = &conf->initial_advertise_peer_urls;
    AUTO(mem_free_at) char *prefix = mem_printf("%s=", conf->name);
    struct buf missing = {0};
    struct buf all = {0};
    enum rc rc = RC_OK;
    list_missing(&missing, cluster, advertised, prefix);
    if (missing.n) {
        list_missing(&all, advertised, NULL, "");
        rc = err_set(err, RC_INVALID,
                     "--initial-cluster has %.*s but missing from "
                     "--initial-advertise-peer-urls=%.*s",
                     (int)missing.n, (char *)missing.p, (int)all.n, (char *)all.p);
    } else {
        list_missing(&missing, advertised, cluster, "");
        list_missing(&all, advertised, NULL, prefix);
        if (missing.n)
            rc = err_set(err, RC_INVALID,
                         "--initial-advertise-peer-urls has %.*s but missing from "
                         "--initial-cluster=%.*s",
                         (int)missing.n, (char *)missing.p, (int)all.n, (char *)all.p);
    }
    buf_fini(&missing);
    buf_fini(&all);
    return rc;
}

/* Reject a peer URL that two members share. Members with identical URLs would also get the same
 * ID. */
static enum rc check_apart(const struct conf *conf, struct err *err)
{
    for (size_t i = 0; i < conf->member_count; i++)
        for (size_t k = 0; k < i; k++)
            for (size_t u = 0; u < conf->members[i].peer_urls.n; u++)
                if (has_url(&conf->members[k].peer_urls, &conf->members[i].peer_urls.v[u]))
                    return err_set(err, RC_INVALID, "initial cluster %s has duplicate url",
                                   conf->initial_cluster);
    return RC_OK;
}

enum rc conf_check_bootstrap(const struct conf *conf, struct err *err)
{
    size_t own = 0;
    if (conf->cluster_err.rc != RC_OK)
        return err_set(err, conf->cluster_err.rc, "%s", conf->cluster_err.text);
    while (own < conf->member_count && strcmp(conf->members[own].name, conf->name) != 0)
        own++;
    if (own == conf->member_count)
        return err_set(err, RC_INVALID,
                       "couldn't find local name \"%s\" in the initial cluster configuration",
                       conf->name);
    enum rc rc = check_same_urls(conf, &conf->members[own].peer_urls, err);
    return rc == RC_OK ? check_apart(conf, err) : rc;
}
