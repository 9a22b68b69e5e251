/* Applies the server's startup checks to the settings that a fix would leave. Nothing is written
 * and no port is opened. */
#include "core/base/mem.h"
#include "core/os/disk.h"
#include "daemon/listen/listeners.h"
#include "etcd/conf/options.h"
#include "etcd/conf/resolve.h"
#include "etcd/conf/value.h"
#include "etcd/review/inner.h"
#include "net/tls/tls.h"

#include <sys/stat.h>
#include <unistd.h>

struct trial {
    const struct subject *s;
    const struct buf *text;   /* replaces the contents of the configuration file, or NULL */
    const struct edit *edits; /* or NULL */
    /* Which TLS files are loaded. Unused ones matter if another fix may turn TLS on. */
    enum { LOADS_NONE, LOADS_USED, LOADS_ALL } loads;
};

/* ---- The settings ---- */

static enum rc read_words(const struct origin *o, struct conf_values *values, struct err *err)
{
    size_t first = 0;
    bool help = false;
    while (first < o->args.n && *o->args.v[first] != '-')
        first++;
    enum rc rc = conf_read_args((int)(o->args.n - first), o->args.v + first, values, &help, err);
    return rc == RC_OK ? conf_read_env(o->env.v, values, err) : rc;
}

static enum rc read_values(const struct trial *t, struct conf_values *values, struct err *err)
{
    const struct subject *s = t->s;
    AUTO(buf_fini) struct buf text = {0};
    if (!*s->conf->config_file)
        return read_words(s->r->origin, values, err);
    if (s->conf->switch_from_etcd) /* the only flag that applies together with a file */
        conf_values_set(values, conf_flag_find(SLICE_LIT("switch-from-etcd")), CONF_FROM_FLAG,
                        "true", mem_strdup("flag --switch-from-etcd"));
    if (!t->text && origin_read(s->where, &text) != 0)
        return err_set(err, RC_IO, "cannot read %s", s->where);
    return conf_read_yaml(s->where, buf_slice(t->text ? t->text : &text), values, err);
}

static enum rc load(const struct trial *t, struct conf *out, struct err *err)
{
    const struct conf *now = t->s->conf;
    AUTO(mem_free_at) struct conf_values *values = mem_zalloc(sizeof(*values));
    values->as_etcd = now->as_etcd;
    values->proxy = now->proxy.mode != CONF_PROXY_OFF;
    enum rc rc = read_values(t, values, err);
    for (const struct edit *e = t->edits; rc == RC_OK && e && e->flag; e++) {
        const struct conf_flag *flag = conf_flag_find(slice_str(e->flag));
        rc = conf_value_check(flag, e->value, err);
        conf_values_set(values, flag, *now->config_file ? CONF_FROM_FILE : CONF_FROM_FLAG, e->value,
                        mem_printf("flag --%s", e->flag));
    }
    if (rc == RC_OK)
        rc = conf_resolve(values, out, err);
    conf_values_fini(values);
    return rc;
}

/* ---- TLS files ---- */

/* Replace a list of the server's paths with the caller's. private: nobody else may read them. */
static enum rc locate(const struct origin *o, struct arena *arena, const char **list, bool private,
                      struct err *err)
{
    AUTO(buf_fini) struct buf paths = {0};
    for (const char *rest = *list; rest && *rest;) {
        AUTO(mem_free_at) char *named = tls_next_file(&rest);
        AUTO(mem_free_at) char *path = named ? origin_path(o, named) : NULL;
        struct stat st;
        if (!path || origin_is_stream(path))
            return err_set(err, RC_IO, "%s cannot be checked", *list);
        if (!origin_may(o, path, R_OK))
            return err_set(err, RC_PERMISSION, "the server's account cannot read %s", path);
        if (private && stat(path, &st) == 0 && st.st_mode & S_IROTH &&
            !os_disk_is_secret_mount(path))
            return err_set(err, RC_PERMISSION,
                           "every user of this machine can read the private key %s", path);
        buf_printf(&paths, "%s%s", paths.n ? "," : "", path);
    }
    *list = paths.n ? arena_string(arena, buf_slice(&paths)) : NULL;
    return RC_OK;
}

static enum rc check_tls(const struct trial *t, struct tls_config_options opt, struct err *err)
{
    const struct origin *o = t->s->r->origin;
    AUTO(arena_fini) struct arena arena = {0};
    struct tls_options *tls = &opt.tls;
    const char **const lists[] = {&tls->cert, &tls->key, &tls->cacert, &tls->clients.crl};
    enum rc rc = RC_OK;
    if (t->loads == LOADS_NONE || (t->loads == LOADS_USED && !opt.enabled))
        return RC_OK;
    if (opt.follows_crls) /* the server has a replacement for a lost list */
        tls->clients.crl = NULL;
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(lists); i++)
        rc = locate(o, &arena, lists[i], opt.strict && lists[i] == &tls->key, err);
    tls->server = tls->cert != NULL; /* otherwise the server creates its certificate */
    struct tls *loaded = rc == RC_OK ? tls_new(tls, err) : NULL;
    rc = loaded ? RC_OK : err->rc;
    tls_destroy(loaded);
    return rc;
}

/* ---- The trial ---- */

static enum rc try_start(const struct trial *t, struct err *err)
{
    AUTO(conf_fini) struct conf conf = {0};
    enum rc rc = load(t, &conf, err);
    if (rc != RC_OK)
        return rc;
    bool member = conf.proxy.mode == CONF_PROXY_OFF;
    bool strict = !t->s->conf->as_etcd && !conf.allow_loose_keys;
    struct listeners_options listeners = conf_options_listeners(&conf, NULL, NULL);
    if (!member)
        listeners.roles[LISTENERS_PEER].urls = NULL;
    rc = listeners_check(&listeners, err);
    if (rc == RC_OK)
        rc = check_tls(t, conf_options_client_tls(&conf, strict), err);
    if (rc == RC_OK && member)
        rc = check_tls(t, conf_options_peer_tls(&conf, strict), err);
    return rc;
}

bool trial_allows_edits(const struct subject *s, const struct edit *edits, struct err *why)
{
    struct trial t = {s, .edits = edits};
    struct err before = {0};
    for (const struct edit *e = edits; e->flag; e++) {
        const struct conf_flag *flag = conf_flag_find(slice_str(e->flag));
        if (flag->group == CONF_SECURITY || flag->type == CONF_URLS)
            t.loads = flag->type == CONF_URLS ? LOADS_USED : LOADS_ALL;
    }
    if (try_start(&t, why) == RC_OK)
        return true;
    t.edits = NULL;
    return try_start(&t, &before) != RC_OK && strcmp(before.text, why->text) == 0;
}

/* The effect of some settings depends on the network, on the data directory or on files that the
 * trial does not open. Others must agree with a second setting, which another fix may change. */
static bool is_beyond_trial(const struct conf_flag *flag)
{
    static const char *const prefixes[] = {
        /* the network, the data directory or other files */
        "auth-token", "client-cert-file", "client-key-file", "discovery", "enable-log-rotation",
        "force-new-cluster", "initial-advertise-", "initial-cluster", "listen-", "log-outputs",
        "memory-mlock", "name", "peer-client-cert-file", "peer-client-key-file", "pki", "proxy",
        "seeds", "ssh-", "switch-from-etcd",
        /* a second setting */
        "auto-compaction-mode", "cipher-suites", "client-cert-allowed-hostname",
        "heartbeat-interval", "initial-auth", "peer-cert-allowed-hostname", "tls-max-version"};
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(flag->name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return flag->type == CONF_PATH;
}

bool trial_allows_text(const struct subject *s, const struct buf *text,
                       const struct conf_flag *changed, struct err *why)
{
    const struct trial t = {s, text,
                            .loads = changed->group == CONF_SECURITY ? LOADS_ALL : LOADS_USED};
    return try_start(&t, why) == RC_OK && !is_beyond_trial(changed);
}

bool trial_read_text(const struct subject *s, const struct buf *text, struct conf *out)
{
    return load(&(struct trial){s, text}, out, &(struct err){0}) == RC_OK;
}
