#include "doctor/machine/settings.h"

#include "core/base/mem.h"
#include "etcd/conf/resolve.h"
#include "etcd/conf/source.h"
#include "server/run/pki_dir.h"
#include "setup/command/separate.h"

#include <stdlib.h>
#include <unistd.h>

static void replace(char **text, char *with)
{
    free(*text);
    *text = with;
}

/* ---- moat ---- */

/* Only the certificate's hosts matter here; the rules report a wrong directory. */
static void apply_pki(const struct origin *o, struct conf *conf)
{
    struct err unused = {0};
    AUTO(mem_free_at) char *dir = *conf->pki ? origin_path(o, conf->pki) : NULL;
    char *named = conf->pki;
    AUTO(mem_free_at) char *cert = dir ? mem_printf("%s/cert.pem", dir) : NULL;
    if (!dir || origin_is_stream(cert))
        return;
    conf->pki = dir;
    (void)!pki_dir_apply(conf, &unused);
    conf->pki = named;
}

/* Of two --config-file flags the last counts, so the file's path for the caller is appended. */
static enum rc load_moat(const struct program *p, const char *file, struct conf *out,
                         struct err *err)
{
    const struct origin *o = &p->origin;
    size_t n = o->args.n - p->first_flag;
    AUTO(mem_free_at) char **argv = mem_calloc(n + 2, sizeof(*argv));
    AUTO(mem_free_at) char *flag = file ? mem_printf("--config-file=%s", file) : NULL;
    enum conf_action action = CONF_RUN;
    memcpy(argv, o->args.v + p->first_flag, n * sizeof(*argv));
    argv[n] = flag;
    enum rc rc =
        (p->kind == PROGRAM_V2_PROXY ? conf_load_proxy
         : p->as_etcd                ? conf_load_etcd
                      : conf_load)((int)n + (flag != NULL), argv, o->env.v, out, &action, err);
    if (rc != RC_OK || action != CONF_RUN)
        return rc != RC_OK ? rc : RC_END;
    if (p->as_etcd)
        conf_as_etcd(out);
    apply_pki(o, out);
    return RC_OK;
}

/* ---- etcd ---- */

/* etcd ignores moat's own settings, and accepts some values that moat does not. */
static bool is_needed(const struct conf_flag *flag)
{
    static const char *const prefixes[] = {
        "name",       "data-dir",       "wal-dir",   "listen-",      "advertise-",
        "initial-",   "quota-",         "enable-v2", "auto-compact", "force-new-",
        "auth-token", "watch-progress", "cert-",     "key-",         "client-",
        "trusted-ca", "auto-tls",       "peer-",     "discovery",    "proxy"};
    if (flag->state != CONF_WORKS || strcmp(flag->since, "moat") == 0)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(flag->name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

/* Each flag and variable is read alone, so that one that moat does not know hides no other. */
static void read_words(const struct program *p, struct conf_values *values)
{
    const struct origin *o = &p->origin;
    struct err unused = {0};
    bool help = false;
    for (size_t i = 0; i < o->env.n; i++)
        (void)!conf_read_env((char *const[]){o->env.v[i], NULL}, values, &unused);
    for (size_t i = p->first_flag; i < o->args.n; i++) {
        bool pair = !strchr(o->args.v[i], '=') && i + 1 < o->args.n && *o->args.v[i + 1] != '-';
        (void)!conf_read_args(1 + pair, o->args.v + i, values, &help, &unused);
    }
}

static void forget(struct conf_value *value)
{
    replace(&value->text, NULL);
    value->origin = CONF_FROM_DEFAULT;
}

static void adapt(struct conf_values *values)
{
    static const char *const urls[] = {"listen-client-urls", "advertise-client-urls"};
    for (size_t i = 0; i < conf_flag_count; i++)
        if (!is_needed(&conf_flags[i]) || (values->v[i].text && !*values->v[i].text))
            forget(&values->v[i]);
    const char *retention = conf_values_text(values, "auto-compaction-retention");
    if (retention[strspn(retention, "0123456789")]) /* etcd accepts a duration in either mode */
        forget(conf_values_at(values, conf_flag_find(SLICE_LIT("auto-compaction-mode"))));
    for (size_t i = 0; i < ARRAY_LEN(urls); i++) { /* with auto-tls, moat's default is https */
        const struct conf_flag *flag = conf_flag_find(slice_str(urls[i]));
        if (!conf_values_given(values, urls[i]))
            conf_values_set(values, flag, CONF_FROM_FLAG, flag->initial, mem_strdup("default"));
    }
    replace(&values->unclear, NULL);
}

static enum rc load_etcd(const struct program *p, const char *file, struct conf *out,
                         struct err *err)
{
    struct conf_values *values = mem_zalloc(sizeof(*values));
    enum rc rc = RC_OK;
    values->as_etcd = true;
    *out = (struct conf){0};
    if (file)
        rc = conf_read_file(file, values, err);
    else
        read_words(p, values);
    if (rc == RC_OK) {
        forget(conf_values_at(values, conf_flag_find(SLICE_LIT("config-file"))));
        adapt(values);
        rc = conf_resolve(values, out, err);
    }
    out->as_etcd = true;
    if (rc != RC_OK)
        conf_fini(out);
    conf_values_fini(values);
    free(values);
    return rc;
}

enum rc settings_load(const struct program *p, struct conf *out, struct err *err)
{
    const char *named = program_config_file(p);
    AUTO(mem_free_at) char *file = *named ? origin_path(&p->origin, named) : NULL;
    enum rc rc = p->origin.real_etcd ? load_etcd(p, file, out, err) : load_moat(p, file, out, err);
    if (rc == RC_OK)
        replace(&out->config_file, mem_strdup(named));
    return rc;
}

/* The service's account can write its store and its certificates, so root must not parse them. */
bool machine_become_service(struct conf *out)
{
    struct program p;
    const struct origin *o = &p.origin;
    bool read = unit_read("moat.service", &p) &&
                separate_become(&(struct account){o->uid, o->groups[0]},
                                &(struct separate_options){o->groups, o->group_count}) &&
                (chdir(o->cwd) == 0 || chdir("/") == 0) &&
                settings_load(&p, out, &(struct err){0}) == RC_OK;
    origin_fini(&p.origin);
    return read;
}
