/* Examines a server or proxy, and works out how a client on this machine reaches a server. */
#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/text/outbound.h"
#include "doctor/machine/settings.h"
#include "server/datadir/facts.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* ---- How to reach it ---- */

static char *join_urls(const struct conf_urls *urls)
{
    struct buf out = {0};
    for (size_t i = 0; i < urls->n; i++)
        buf_printf(&out, "%s%s", i ? "," : "", urls->v[i].text);
    return finish_text(&out);
}

static bool is_wildcard(const struct conf_url *url)
{
    return url->host[strspn(url->host, "0.:")] == '\0';
}

static bool is_outbound(const struct conf *c)
{
    return c->advertise_client_urls.n > 0 &&
           outbound_is_host(slice_str(c->advertise_client_urls.v[0].host));
}

/* A certificate covers the advertised URLs, so they are preferred where they name a listener. An
 * outbound member's name needs another member, and its LAN address may be outdated. */
static char *reachable_urls(const struct origin *o, const struct conf *c)
{
    struct buf out = {0};
    for (size_t i = 0; i < c->listen_client_urls.n; i++) {
        const struct conf_url *url = &c->listen_client_urls.v[i];
        const char *s = conf_url_is_tls(url) ? "s" : "";
        const char *comma = out.n ? "," : "";
        const char *text = is_wildcard(url) ? NULL : url->text;
        for (size_t k = 0; *s && !text && !is_outbound(c) && k < c->advertise_client_urls.n; k++) {
            const struct conf_url *told = &c->advertise_client_urls.v[k];
            if (told->scheme == url->scheme && told->port == url->port && !is_wildcard(told))
                text = told->text;
        }
        AUTO(mem_free_at) char *path = conf_url_is_socket(url) ? origin_path(o, url->path) : NULL;
        if (path)
            buf_printf(&out, "%sunix%s://%s", comma, s, path);
        else if (text)
            buf_printf(&out, "%s%s", comma, text);
        else if (url->port)
            buf_printf(&out, "%shttp%s://127.0.0.1:%u", comma, s, url->port);
    }
    return finish_text(&out);
}

/* Return the caller's path of DIR/NAME if the caller can read that file, and otherwise NULL. */
static char *readable(const struct origin *o, const char *dir, const char *name)
{
    AUTO(mem_free_at) char *named = mem_printf("%s%s%s", dir, *name ? "/" : "", name);
    char *path = *dir ? origin_path(o, named) : NULL;
    if (path && access(path, R_OK) == 0 && origin_may(o, path, R_OK) && !origin_is_stream(path))
        return path;
    free(path);
    return NULL;
}

static char *find_ca(const struct origin *o, const struct conf *c, const char *dir)
{
    const struct conf_tls *tls = &c->client_tls;
    if (!*tls->cert)
        return *c->pki ? readable(o, c->pki, "members.pem")
                       : readable(o, c->data_dir, "fixtures/client/cert.pem");
    char *ca = readable(o, tls->ca, "");
    ca = ca ? ca : readable(o, dir, "ca.pem");
    ca = ca ? ca : readable(o, dir, "ca.crt");
    return ca ? ca : readable(o, tls->cert, "");
}

static void find_credentials(const struct origin *o, const struct conf *c, struct machine_server *m)
{
    const struct conf_tls *tls = &c->client_tls;
    AUTO(mem_free_at) char *dir = os_disk_parent(tls->cert);
    m->cacert = *tls->cert || tls->automatic ? find_ca(o, c, dir) : NULL;
    if (!*tls->cert || (!tls->ask && !*tls->ca))
        return;
    m->key = readable(o, dir, "healthcheck-client.key");
    m->cert = m->key ? readable(o, dir, "healthcheck-client.crt") : NULL;
    if (m->key)
        return;
    m->key = readable(o, tls->key, "");
    m->cert = m->key ? readable(o, tls->cert, "") : NULL;
}

static void add_server(struct scan *s, const struct program *p, const struct conf *c,
                       const char *where)
{
    struct machine *out = s->out;
    struct machine_server m = {
        .name = mem_strdup(c->name),
        .where = mem_strdup(where),
        .running = p->origin.pid != 0,
        .start = service_start_command(p),
        .stranger = stranger_runs(p),
        .etcd = p->origin.real_etcd,
        .client_urls = reachable_urls(&p->origin, c),
        .peer_urls = join_urls(&c->initial_advertise_peer_urls),
        .initial_cluster = mem_strdup(c->initial_cluster),
        .compacts = c->auto_compaction != 0,
        .quota_bytes = c->quota_backend_bytes,
    };
    char **const optional[] = {&m.cacert, &m.cert, &m.key};
    find_credentials(&p->origin, c, &m);
    for (size_t i = 0; i < ARRAY_LEN(optional); i++)
        if (!*optional[i])
            *optional[i] = mem_strdup("");
    out->servers = mem_realloc(out->servers, (out->server_count + 1) * sizeof(*out->servers));
    out->servers[out->server_count++] = m;
}

/* ---- The examination ---- */

/* Returns false if the data directory is a copy of another machine's member. */
static bool review_settings(struct scan *s, const struct program *p, const struct conf *conf)
{
    AUTO(facts_fini) struct review_data data = {0};
    bool member = conf->proxy.mode == CONF_PROXY_OFF;
    bool seen = member && facts_gather(conf, &p->origin, &data);
    if (member && !seen)
        rule_report_skipped(s->report, conf->data_dir, USE_SUDO);
    review_server(&(struct review){conf, &p->origin, seen ? &data : NULL, s->opt->now_s},
                  s->report);
    if (data.is_copy)
        return false;
    ssh_examine_route(s, p, conf);
    sshd_examine(s, p, conf);
    if (seen)
        switch_check_server(s, p, conf);
    return true;
}

static void report_unreadable(struct scan *s, const struct program *p, const char *where,
                              enum rc rc, const struct err *why)
{
    if (p->origin.real_etcd && !p->origin.env_unknown)
        switch_check_unreadable(s, why);
    if (p->origin.real_etcd || p->origin.env_unknown)
        rule_report_skipped(s->report, where, "cannot interpret the settings: %s", why->text);
    else if (rc != RC_END) /* the process only prints its help */
        review_refused(where, why, s->report);
}

/* A name such as /dev/stdin means something else to each process. */
static bool is_stream(const char *named, const char *path)
{
    return strncmp(named, "/dev/fd/", strlen("/dev/fd/")) == 0 ||
           strcmp(named, "/dev/stdin") == 0 || origin_is_stream(path);
}

void server_examine(struct scan *s, const struct program *p)
{
    const struct origin *o = &p->origin;
    const char *named = program_config_file(p);
    AUTO(mem_free_at) char *file = *named ? origin_path(o, named) : NULL;
    AUTO(mem_free_at) char *where = review_where(o, named);
    AUTO(conf_fini) struct conf conf = {0};
    struct err why = {0};
    if (*named && (!file || (access(file, R_OK) != 0 && errno == EACCES))) {
        rule_report_skipped(s->report, where, USE_SUDO);
        service_examine_stopped(s, p, where, NULL);
        return;
    }
    if (file && o->pid && is_stream(named, file)) {
        rule_report_skipped(s->report, where, "the server read its settings from a pipe or device");
        return;
    }
    enum rc rc = settings_load(p, &conf, &why);
    AUTO(mem_free_at) char *data_dir = rc == RC_OK ? origin_path(o, conf.data_dir) : NULL;
    if (s->opt->data_dir && !os_disk_is_same_file(data_dir, s->opt->data_dir))
        return;
    service_examine_file(s, p, file ? file : o->manifest ? NULL : o->env_file);
    if (rc != RC_OK)
        report_unreadable(s, p, where, rc, &why);
    else if (o->env_unknown && !file) /* variables may change what the flags say */
        rule_report_skipped(s->report, where, USE_SUDO);
    else if (!review_settings(s, p, &conf))
        return; /* the copy must not be started, nor be taken for the member */
    service_examine_stopped(s, p, where, rc == RC_OK ? conf.name : NULL);
    if (rc == RC_OK && conf.proxy.mode == CONF_PROXY_OFF)
        add_server(s, p, &conf, where);
}

static char *flag_of(struct arena *arena, const struct program *p, const char *name)
{
    const char *value = origin_flag(&p->origin, name);
    return arena_string(arena, slice_str(value ? value : ""));
}

static bool serves_plaintext(const void *subject, struct rule_values *w)
{
    const struct origin *o = subject;
    const char *address = origin_flag(o, "listen-addr");
    bool local = !address || strncmp(address, "127.", 4) == 0 || strstr(address, "localhost:") ||
                 strstr(address, "[::1]") || strncmp(address, "unix", 4) == 0;
    WORD(w->got, "%s", local ? "" : address);
    WORD(w->want, "%s", !local && strrchr(address, ':') ? strrchr(address, ':') : "");
    return !local && !origin_flag(o, "cert-file") && !origin_flag(o, "auto-tls");
}

void grpc_proxy_examine(struct scan *s, const struct program *p)
{
    static const struct diag_rule plaintext = {
        "proxy-plaintext",
        serves_plaintext,
        "the gRPC proxy serves clients without TLS at {got}, with its own access to the cluster",
        "use plain HTTP only on loopback addresses",
        "restart the proxy with: --listen-addr=127.0.0.1{want}",
        1};
    const struct review r = {.origin = &p->origin, .now_s = s->opt->now_s};
    AUTO(mem_free_at) char *where = review_where(&p->origin, "");
    AUTO(arena_fini) struct arena texts = {0};
    review_tls_files(&r,
                     &(struct conf_tls){.cert = flag_of(&texts, p, "cert-file"),
                                        .key = flag_of(&texts, p, "key-file"),
                                        .ca = flag_of(&texts, p, "trusted-ca-file"),
                                        .crl = flag_of(&texts, p, "client-crl-file")},
                     true, s->report);
    review_tls_files(&r,
                     &(struct conf_tls){.cert = flag_of(&texts, p, "cert"),
                                        .key = flag_of(&texts, p, "key"),
                                        .ca = flag_of(&texts, p, "cacert")},
                     false, s->report);
    (void)rule_apply(&plaintext, 1, 1, &p->origin, where, s->report);
    rule_report_checked(s->report, "the gRPC proxy (%s)", where);
}
