#include "etcd/review/review.h"

#include "core/base/mem.h"
#include "etcd/review/inner.h"

#include <unistd.h>

static void review_side(struct subject s, const struct side *side)
{
    s.side = side;
    if (!side->peers || s.conf->proxy.mode == CONF_PROXY_OFF) { /* no peer calls a proxy */
        (void)rules_apply(&s, side->peers ? ABOUT_PEERS : ABOUT_CLIENTS);
        for (size_t k = 0; k < ARRAY_LEN(side->listen); k++) {
            for (size_t i = 0; i < side->listen[k]->n; i++) {
                s.url = &side->listen[k]->v[i];
                (void)rules_apply(&s, ABOUT_URL);
            }
        }
    }
    for (size_t i = 0; !side->peers && i < s.conf->listen_metrics_urls.n; i++) {
        s.url = &s.conf->listen_metrics_urls.v[i];
        if (conf_url_is_tls(s.url)) /* plain HTTP is usual for metrics */
            (void)rules_apply(&s, ABOUT_URL);
    }
    s.url = NULL;
    files_review(&s);
}

static void review_path(struct subject s, const char *named, unsigned about)
{
    AUTO(mem_free_at) char *path = named && *named ? origin_path(s.r->origin, named) : NULL;
    s.path = path;
    if (path)
        (void)rules_apply(&s, about);
}

void review_server(const struct review *r, struct rule_report *out)
{
    static const struct conf_urls none;
    const struct conf *c = r->conf;
    AUTO(mem_free_at) char *where = review_where(r->origin, c->config_file);
    struct subject s = {.r = r, .conf = c, .out = out, .where = where};
    for (size_t i = 0; i < c->notes.n && !r->origin->real_etcd; i++) {
        s.note = &c->notes.v[i];
        (void)rules_apply(&s, ABOUT_NOTE);
    }
    review_side(s, &(struct side){&c->client_tls,
                                  false,
                                  {&c->listen_client_urls, &c->listen_client_http_urls},
                                  &c->advertise_client_urls});
    review_side(
        s, &(struct side){
               &c->peer_tls, true, {&c->listen_peer_urls, &none}, &c->initial_advertise_peer_urls});
    if (c->proxy.mode == CONF_PROXY_OFF)
        (void)rules_apply(&s, ABOUT_SERVER);
    review_path(s, c->jwt.private_key, ABOUT_JWT_KEY);
    if (r->data)
        review_path(s, c->data_dir, ABOUT_DATA);
    rule_report_checked(out, "the settings%s of %s %s (%s)",
                        r->data ? ", files and data directory" : " and files",
                        c->proxy.mode == CONF_PROXY_OFF ? "member" : "proxy", c->name, where);
}

void review_tls_files(const struct review *r, const struct conf_tls *tls, bool server,
                      struct rule_report *out)
{
    files_review_plain(&(struct subject){.r = r, .out = out, .side = &(struct side){.tls = tls}},
                       server);
}

static bool quote_error(const void *subject, struct rule_values *w)
{
    const struct err *why = subject;
    WORD(w->got, "%s", why->text);
    return true;
}

void review_refused(const char *where, const struct err *why, struct rule_report *out)
{
    static const struct diag_rule refused = {
        "config-refused",
        quote_error,
        "the server refuses this configuration: {got}",
        "a server starts only with a valid configuration",
        "correct the setting in {path}; moat-server(8) describes all settings",
        1};
    (void)rule_apply(&refused, 1, 1, why, where, out);
}

void review_log_own(const struct conf *conf, const struct env *env)
{
    int64_t now_s = (int64_t)(env->clock->wall_ns(env->clock) / NS_PER_S);
    AUTO(origin_fini) struct origin origin;
    AUTO(rule_report_fini) struct rule_report report = {0};
    (void)origin_of_process(&origin, getpid());
    review_server(
        &(struct review){.conf = conf, .origin = &origin, .now_s = now_s, .log = env->log},
        &report);
}

static char *describe_process(const struct origin *o)
{
    const char *program = o->args.n > 0 ? o->args.v[0] : "";
    const char *name = origin_flag(o, "name");
    name = name ? name : origin_variable(&o->env, SLICE_LIT("ETCD_NAME"));
    return mem_printf("process %d (%s%s%s)", (int)o->pid,
                      strrchr(program, '/') ? strrchr(program, '/') + 1 : program,
                      name ? ", member " : "", name ? name : "");
}

char *review_where(const struct origin *o, const char *config_file)
{
    char *path = *config_file ? origin_path(o, config_file) : NULL;
    const char *name = *config_file  ? config_file
                       : o->manifest ? o->manifest
                       : o->env_file ? o->env_file
                                     : o->unit;
    if (path)
        return path;
    return name ? mem_strdup(name) : describe_process(o);
}
