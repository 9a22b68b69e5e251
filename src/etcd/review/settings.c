/* The checks of the settings themselves, and their fixes. */
#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/crypto/ca_overlap.h"
#include "core/os/disk.h"
#include "etcd/review/inner.h"
#include "net/io/address.h"

#include <stdlib.h>
#include <unistd.h>

#define KUBEADM_PROGRESS_NS 5000000000LL /* kubeadm's --watch-progress-notify-interval */
#define EDITS(...)          ((const struct edit[]){__VA_ARGS__, {NULL, NULL}})
#define NEW_CLUSTER         "`moat init` creates a cluster with mutual TLS and its own CA"

/* ---- URLs ---- */

bool url_is_wildcard(const struct conf_url *url)
{
    struct io_address a = {.kind = IO_ADDRESS_TCP};
    WORD(a.host, "%s", url->host);
    return !conf_url_is_socket(url) && io_address_is_any(&a);
}

static bool is_local(const struct conf_url *url)
{
    static const uint8_t loopback[16] = {[15] = 1};
    uint8_t ip[16];
    size_t n = ip_parse(url->host, ip);
    return conf_url_is_socket(url) || io_host_is_localhost(url->host) || (n == 4 && ip[0] == 127) ||
           (n == 16 && memcmp(ip, loopback, n) == 0);
}

static bool is_exposed(const struct conf_url *url)
{
    return !is_local(url);
}

static bool is_exposed_plaintext(const struct conf_url *url)
{
    return !is_local(url) && !conf_url_is_tls(url);
}

static const struct conf_url *find_in(const struct conf_urls *urls,
                                      bool (*is)(const struct conf_url *url))
{
    for (size_t i = 0; i < urls->n; i++)
        if (is(&urls->v[i]))
            return &urls->v[i];
    return NULL;
}

static const struct conf_url *find_url(const struct side *side,
                                       bool (*is)(const struct conf_url *url))
{
    const struct conf_url *url = find_in(side->listen[0], is);
    return url ? url : find_in(side->listen[1], is);
}

static const struct conf_url *find_exposed(const struct conf *conf)
{
    const struct side clients = {
        .listen = {&conf->listen_client_urls, &conf->listen_client_http_urls}};
    return find_url(&clients, is_exposed);
}

const struct conf_url *side_tls_url(const struct side *side)
{
    return find_url(side, conf_url_is_tls);
}

bool side_uses_pki(const struct subject *s)
{
    return s->conf && *s->conf->pki && !*s->side->tls->cert && !*s->side->tls->key;
}

bool settings_are_local(const struct conf *conf)
{
    return !find_exposed(conf);
}

bool settings_are_kubeadms(const struct review *r)
{
    return r->origin->manifest || strstr(r->conf->client_tls.ca, "/kubernetes/pki/") ||
           (r->conf->watch_progress_ns == KUBEADM_PROGRESS_NS && r->conf->client_tls.ask);
}

/* Return the list with its plaintext URLs changed to TLS, or else moved to loopback. */
static char *rewrite(const struct conf_urls *urls, bool tls)
{
    struct buf out = {0};
    for (size_t i = 0; i < urls->n; i++) {
        const struct conf_url *url = &urls->v[i];
        const char *colon = strchr(url->text, ':');
        AUTO(mem_free_at) char *text = NULL;
        if (tls && !conf_url_is_tls(url))
            text = mem_printf("%.*ss%s", (int)(colon - url->text), url->text, colon);
        else if (!tls && url->scheme == CONF_HTTP)
            text = mem_printf("http://127.0.0.1:%u", url->port);
        const char *item = text ? text : url->text;
        if (out.n == 0 || !memmem(out.p, out.n, item, strlen(item)))
            buf_printf(&out, "%s%s", out.n ? "," : "", item);
    }
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}

/* ---- Fixes ---- */

bool settings_fix(const struct subject *s, struct rule_values *w, const struct edit *edits)
{
    struct err why = {0};
    if (trial_allows_edits(s, edits, &why)) {
        w->fix = edit_command(s->r->origin, s->conf->config_file, edits);
        return true;
    }
    AUTO(mem_free_at) char *value = edit_quote(edits->value);
    AUTO(mem_free_at) char *reason = edit_quote(why.text);
    w->fix = mem_printf("# with %s set to %s, the server would not start: %s; correct that first, "
                        "and run `moat doctor` again",
                        edits->flag, value, reason);
    return true;
}

/* A command that is pasted without a look at its values must say whom it locks out. */
static bool fix_and_warn(const struct subject *s, struct rule_values *w, const struct edit *edits,
                         const char *effect)
{
    (void)settings_fix(s, w, edits);
    char *fix = w->fix;
    if (strncmp(fix, "sed ", strlen("sed ")) == 0) {
        w->fix = mem_printf(
            "%s%s%s", fix,
            slice_has_suffix(slice_str(fix), SLICE_LIT(" the server")) ? "; " : "  # ", effect);
        free(fix);
    } else if (strstr(fix, "restart the server with:")) {
        w->fix = mem_printf("%s  # %s", fix, effect);
        free(fix);
    }
    return true;
}

/* A server with a configuration file ignores its flags, so replace each with its key. */
static char *name_settings(const struct subject *s, const char *text)
{
    struct buf out = {0};
    for (const char *at; *s->conf->config_file && (at = strstr(text, "--"));) {
        size_t n = strspn(at, "abcdefghijklmnopqrstuvwxyz-");
        const struct conf_flag *flag = conf_flag_find(slice_of(at + 2, n - 2));
        buf_append(&out, text, (size_t)(at - text) + (flag ? 0 : n));
        buf_append_str(&out, flag ? conf_yaml_path(flag) : "");
        text = at + n;
    }
    buf_append(&out, text, strlen(text) + 1);
    return (char *)out.p;
}

static bool advise(const struct subject *s, struct rule_values *w, const char *text)
{
    w->fix = name_settings(s, text);
    return true;
}

static bool has_certificate(const struct subject *s)
{
    return *s->side->tls->cert || s->side->tls->automatic;
}

static bool may_have_peers(const struct conf *conf)
{
    return conf->member_count > 1 || *conf->discovery.url || *conf->discovery.token ||
           *conf->discovery.domain || *conf->members_file;
}

/* The first step towards TLS is a certificate. `then` says what to do with it. */
static bool fix_with_certificate(const struct subject *s, struct rule_values *w, const char *then)
{
    const struct conf_url *url = find_in(s->side->advertised, is_exposed);
    if (!url || url_is_wildcard(url))
        url = &s->conf->initial_advertise_peer_urls.v[0];
    const char *profile = s->side->peers ? "peer" : "server";
    AUTO(mem_free_at) char *name = mem_printf("%s-%s", s->conf->name, profile);
    AUTO(mem_free_at)
    char *issue = edit_shell("moat pki issue %s --profile %s --host %s", name, profile, url->host);
    AUTO(mem_free_at) char *steps = name_settings(s, then);
    w->fix =
        mem_printf("%s  # on the CA's machine (`moat pki init` creates a CA); %s", issue, steps);
    return true;
}

/* Use TLS if there is a certificate, and otherwise stay on this machine. The peer URLs of a cluster
 * are in its member list, so no change of one member's settings is enough for them. */
static bool fix_urls(const struct subject *s, struct rule_values *w)
{
    const struct side *side = s->side;
    if (side->peers && may_have_peers(s->conf))
        return fix_with_certificate(
            s, w,
            "give each member --peer-cert-file, --peer-key-file and "
            "--peer-trusted-ca-file; then, one member at a time, run `moat ctl member "
            "update NAME --peer-urls https://HOST:PORT` and restart the member with "
            "that URL in --listen-peer-urls");
    bool tls = has_certificate(s);
    /* A cluster of several machines has remote clients, which loopback would lock out. */
    if (!tls && may_have_peers(s->conf) &&
        find_in(&s->conf->initial_advertise_peer_urls, is_exposed))
        return fix_with_certificate(
            s, w,
            "copy the files here, set --cert-file and --key-file, use "
            "https:// in --listen-client-urls and --advertise-client-urls, and restart the server; "
            "clients must then use https");
    AUTO(mem_free_at) char *listen = rewrite(side->listen[0], tls);
    AUTO(mem_free_at) char *http = rewrite(side->listen[1], tls);
    AUTO(mem_free_at) char *advertised = rewrite(side->advertised, tls);
    if (side->peers)
        return settings_fix(s, w, EDITS({"listen-peer-urls", listen}));
    return fix_and_warn(s, w,
                        EDITS({"listen-client-urls", listen}, {"advertise-client-urls", advertised},
                              {*http ? "listen-client-http-urls" : NULL, http}),
                        tls ? "clients must then use https"
                            : "clients on other machines are then locked out; to serve them with "
                              "TLS instead, see docs/howto/secure-cluster.md");
}

/* Return a file with one of these names in the directory of `beside`, as the server would name it,
 * or NULL. */
static char *find_beside(const struct subject *s, const char *beside, const char *const *names)
{
    AUTO(mem_free_at) char *dir = os_disk_parent(beside);
    for (; *beside && *names; names++) {
        char *named = mem_printf("%s/%s", dir, *names);
        AUTO(mem_free_at) char *path = origin_path(s->r->origin, named);
        if (path && access(path, F_OK) == 0)
            return named;
        free(named);
    }
    return NULL;
}

/* ---- The server ---- */

/* Return a note about a line of the configuration file without the file's name, so that it begins
 * with the line's number. NULL: the note is about something else. */
static const char *without_file(const struct subject *s, const char *text)
{
    const char *const names[] = {s->where, s->conf->config_file};
    for (size_t i = 0; *s->conf->config_file && i < ARRAY_LEN(names); i++) {
        size_t n = strlen(names[i]);
        if (strncmp(text, names[i], n) == 0 && text[n] == ':' && strspn(text + n + 1, "0123456789"))
            return text + n + 1;
    }
    return NULL;
}

static bool requires_certificates(const struct conf_tls *tls)
{
    return tls->ask || *tls->ca;
}

/* Say whom the edited configuration file would lock out. */
static const char *effect_of(const struct subject *s, const struct buf *edited)
{
    AUTO(conf_fini) struct conf then = {0};
    if (!trial_read_text(s, edited, &then))
        return "";
    if (requires_certificates(&then.client_tls) && !requires_certificates(&s->conf->client_tls))
        return "; clients will then need certificates";
    if (requires_certificates(&then.peer_tls) && !requires_certificates(&s->conf->peer_tls))
        return "; the other members will then need certificates";
    return "";
}

/* Correct a misspelled or older key, as the configuration reader reports it. NULL: there is no safe
 * command. why is then set if the server would not start with the corrected key. */
static char *fix_spelling(const struct subject *s, const char *note, struct err *why)
{
    const char *text = strstr(note, ": unknown key ");
    char given[64];
    char meant[64];
    if (!text || sscanf(text, ": unknown key %63[a-z0-9_.-]", given) != 1 ||
        sscanf(strrchr(text, ' '), " %63[a-z0-9.-]", meant) != 1)
        return NULL;
    const struct conf_flag *flag = conf_flag_find_yaml(meant);
    size_t section = strchr(given, '.') ? strcspn(given, ".") + 1 : 0;
    if (!flag || strncmp(given, meant, section) != 0 || strchr(meant + section, '.'))
        return NULL;
    AUTO(buf_fini) struct buf edited = {0};
    AUTO(mem_free_at) char *command = edit_rename_key(s->where, given, meant + section, &edited);
    if (command && edited.n == 0)
        return mem_printf("%s  # deletes this key, because %s is already set", command, meant);
    if (!command || !trial_allows_text(s, &edited, flag, why))
        return NULL;
    return mem_printf("%s  # then restart the server%s", command, effect_of(s, &edited));
}

/* Return the command that corrects a misspelled or older key of this flag, or NULL. Another finding
 * prints the same command, which is harmless to repeat. */
static char *fix_spelling_of(const struct subject *s, const char *flag)
{
    AUTO(mem_free_at)
    char *end = mem_printf(" %s)", conf_yaml_path(conf_flag_find(slice_str(flag))));
    char *fix = NULL;
    for (size_t i = 0; !fix && i < s->conf->notes.n; i++)
        if (slice_has_suffix(slice_str(s->conf->notes.v[i].text), slice_str(end)))
            fix = fix_spelling(s, s->conf->notes.v[i].text, &(struct err){0});
    return fix;
}

static bool fix_require_certificates(const struct subject *s, struct rule_values *w)
{
    static const char *const names[] = {"ca.pem", "ca.crt", NULL};
    const struct conf_tls *tls = s->side->tls;
    const char *ask = s->side->peers ? "peer-client-cert-auth" : "client-cert-auth";
    const char *trust = s->side->peers ? "peer-trusted-ca-file" : "trusted-ca-file";
    AUTO(mem_free_at) char *ca = find_beside(s, tls->cert, names);
    const char *effect = s->side->peers ? "members without a certificate are then locked out"
                                        : "clients without a certificate are then locked out";
    /* A key that another fix renames must not be added as well. */
    w->fix = *tls->ca ? fix_spelling_of(s, ask) : fix_spelling_of(s, trust);
    if (w->fix)
        return true;
    AUTO(mem_free_at) char *renames_ask = fix_spelling_of(s, ask);
    if (ca && renames_ask)
        return fix_and_warn(s, w, EDITS({trust, ca}), effect);
    if (*tls->ca || ca)
        return fix_and_warn(s, w, EDITS({ask, "true"}, {*tls->ca ? NULL : trust, ca}), effect);
    AUTO(mem_free_at)
    char *text = mem_printf("set --%s to true, and set --%s to the CA that issues the certificates",
                            ask, trust);
    return advise(s, w, text);
}

static char *fix_duplicate(const struct subject *s, const char *note)
{
    const char *text = strstr(note, ": key ");
    char key[64];
    if (!text || !strstr(note, " overrides an earlier line") ||
        sscanf(text, ": key %63[a-z0-9.-]", key) != 1)
        return NULL;
    AUTO(mem_free_at) char *command = edit_drop_duplicate(s->where, key);
    return command ? mem_printf("%s  # keeps the last line, which is the one in effect", command)
                   : NULL;
}

static char *fix_note(const struct subject *s)
{
    const char *line = without_file(s, s->note->text);
    struct err why = {0};
    char *fix = fix_spelling(s, s->note->text, &why);
    fix = fix ? fix : fix_duplicate(s, s->note->text);
    if (fix || !line)
        return fix ? fix : mem_strdup("correct or remove the setting, and restart the server");
    AUTO(mem_free_at) char *print = mem_printf("%.*sp", (int)strspn(line, "0123456789"), line);
    AUTO(mem_free_at) char *show = edit_shell("sed -n %s %s", print, s->where);
    AUTO(mem_free_at) char *reason = edit_quote(why.text);
    return mem_printf("%s  # correct or remove this line, and restart the server%s%s", show,
                      why.rc ? "; if you only rename the key, the server will not start: " : "",
                      why.rc ? reason : "");
}

/* Containers pass unrelated ETCD_ variables, and deployment tools pass tuning flags for etcd. */
bool settings_note_matters(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const char *text = s->note->text;
    if (s->note->level < LOG_WARN || strstr(text, " environment variable ") ||
        strstr(text, " has no effect in moat: "))
        return false;
    const char *line = without_file(s, text);
    WORD(w->got, "%s%s", line ? "line " : "", line ? line : text);
    w->fix = fix_note(s);
    return true;
}

bool settings_force_new_cluster(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return s->conf->force_new_cluster && settings_fix(s, w, EDITS({"force-new-cluster", "false"}));
}

bool settings_v2_open(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct conf_url *url = find_exposed(s->conf);
    if (!url || !s->conf->enable_v2)
        return false;
    WORD(w->got, "%s", url->text);
    return fix_and_warn(s, w, EDITS({"enable-v2", "false"}), "v2 clients are then locked out");
}

/* Kubernetes' API server compacts by itself. */
bool settings_no_compaction(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    bool periodic = s->conf->auto_compaction_mode == CONF_COMPACT_PERIODIC;
    if (s->conf->auto_compaction != 0 || settings_are_kubeadms(s->r))
        return false;
    /* A misspelled key has the retention that its author wants. */
    w->fix = fix_spelling_of(s, "auto-compaction-retention");
    return w->fix ||
           fix_and_warn(s, w, EDITS({"auto-compaction-retention", periodic ? "1h" : "100000"}),
                        "older revisions of keys are then deleted");
}

bool settings_proxy_ignored(const void *subject, struct rule_values *w)
{
    struct subject s = *(const struct subject *)subject;
    s.side = &(struct side){.tls = &s.conf->client_tls};
    return s.conf->trusted_proxies.n > 0 && !s.conf->client_tls.ask &&
           fix_require_certificates(&s, w);
}

bool settings_discovery_unverified(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return s->conf->discovery.skip_verify &&
           settings_fix(s, w, EDITS({"discovery-insecure-skip-tls-verify", "false"}));
}

/* ---- The listeners of one side ---- */

static bool name_url(const struct conf_url *url, struct rule_values *w)
{
    if (url)
        WORD(w->got, "%s", url->text);
    return url;
}

bool settings_plaintext(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return name_url(find_url(s->side, is_exposed_plaintext), w) && fix_urls(s, w);
}

bool settings_auto_tls(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct conf_tls *tls = s->side->tls;
    const char *p = s->side->peers ? "peer-" : "";
    if (!tls->automatic || *tls->cert || side_uses_pki(s) || !name_url(side_tls_url(s->side), w))
        return false;
    AUTO(mem_free_at)
    char *text =
        mem_printf("get a certificate from a CA (`moat pki issue`), and replace --%sauto-tls "
                   "with --%scert-file, --%skey-file and --%strusted-ca-file; " NEW_CLUSTER,
                   p, p, p, p);
    return advise(s, w, text);
}

/* Self-signed peers have a rule of their own. */
bool settings_no_certificates(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return !requires_certificates(s->side->tls) && (!s->side->peers || *s->side->tls->cert) &&
           name_url(side_tls_url(s->side), w) && fix_require_certificates(s, w);
}

bool settings_pki_without_users(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return side_uses_pki(s) && !s->side->tls->ask && side_tls_url(s->side) &&
           fix_require_certificates(s, w);
}

/* etcd 3.7 reads only the DER form. */
bool settings_no_crl(const void *subject, struct rule_values *w)
{
    static const char *const names[] = {"crl.der", "crl.pem", "../../crl.pem", NULL};
    const struct subject *s = subject;
    const struct conf_tls *tls = s->side->tls;
    if (!requires_certificates(s->side->tls) || *tls->crl || !side_tls_url(s->side))
        return false;
    AUTO(mem_free_at) char *crl = find_beside(s, tls->ca, names + !s->r->origin->real_etcd);
    if (crl)
        return settings_fix(s, w, EDITS({"client-crl-file", crl}));
    /* The Helm chart has its CA in a Secret's volume. Neither Helm nor cert-manager can revoke. */
    AUTO(mem_free_at) char *secret = find_beside(s, tls->ca, (const char *const[]){"..data", NULL});
    if (secret && *s->conf->members_file)
        return false;
    return advise(s, w,
                  "create a revocation list with the client CA (`moat pki crl` or `openssl ca "
                  "-gencrl`), and set --client-crl-file to that file");
}

/* Is a peer limited by more than its CA? */
static bool peers_are_limited(const struct conf *conf)
{
    bool bound = conf->peer_identity == CONF_PEER_AUTO ? *conf->pki != '\0'
                                                       : conf->peer_identity != CONF_PEER_OFF;
    return bound || conf->peer_tls.names.n > 0 || conf->peer_tls.hostnames.n > 0;
}

/* Members behind NAT or SSH need the setting, and are safe if they are limited otherwise. */
bool settings_any_address(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return s->side->tls->any_address && side_tls_url(s->side) && !peers_are_limited(s->conf) &&
           settings_fix(s, w, EDITS({"peer-skip-client-san-verification", "false"}));
}

static bool read_named(const struct subject *s, const char *named, struct buf *out)
{
    AUTO(mem_free_at) char *path = *named ? origin_path(s->r->origin, named) : NULL;
    return path && origin_read(path, out) == 0;
}

bool settings_shared_ca(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct conf_tls *peers = &s->conf->peer_tls;
    const struct conf_tls *clients = &s->conf->client_tls;
    AUTO(buf_fini) struct buf peer_cas = {0};
    AUTO(buf_fini) struct buf client_cas = {0};
    if (peers_are_limited(s->conf) || !side_tls_url(s->side))
        return false;
    bool system = !*peers->ca && peers->ask && !*clients->ca && clients->ask;
    if (!system &&
        !(read_named(s, peers->ca, &peer_cas) && read_named(s, clients->ca, &client_cas) &&
          ca_overlap(buf_slice(&peer_cas), buf_slice(&client_cas))))
        return false;
    if (!s->r->origin->real_etcd && !s->conf->switch_from_etcd) /* a switch refuses that flag */
        return fix_and_warn(
            s, w, EDITS({"peer-identity", "san"}),
            "a member whose certificate lacks the host of its peer URL is then locked out");
    return advise(s, w,
                  "issue the members' certificates from a separate CA, and set "
                  "--peer-trusted-ca-file to that CA; or give all members' certificates one "
                  "common name, and set --peer-cert-allowed-cn to that name");
}

/* ---- One URL ---- */

static bool describe_url(const struct subject *s, struct rule_values *w)
{
    WORD(w->who, "%s", s->side->peers ? "peer-" : "");
    return name_url(s->url, w);
}

bool settings_http_with_pki(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return !conf_url_is_tls(s->url) && *s->conf->pki && !s->side->peers && describe_url(s, w) &&
           fix_urls(s, w);
}

bool settings_http_with_files(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    return !conf_url_is_tls(s->url) && (*s->side->tls->cert || *s->side->tls->key) &&
           describe_url(s, w) && fix_urls(s, w);
}

bool settings_http_with_cert_auth(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    bool implied = s->conf->implied_cert_auth && !s->side->peers;
    if (conf_url_is_tls(s->url) || !s->side->tls->ask || implied || !describe_url(s, w))
        return false;
    return has_certificate(s)
               ? fix_urls(s, w)
               : advise(s, w, "give the server a certificate and key, and use https; " NEW_CLUSTER);
}

bool settings_limits_unchecked(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct conf_tls *tls = s->side->tls;
    bool limits = *tls->crl || tls->names.n > 0 || tls->hostnames.n > 0;
    return conf_url_is_tls(s->url) && limits && !requires_certificates(s->side->tls) &&
           describe_url(s, w) && fix_require_certificates(s, w);
}
