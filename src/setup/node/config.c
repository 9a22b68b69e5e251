#include "setup/node/config.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "core/os/atomic_file.h"
#include "core/text/host_url.h"
#include "core/text/json_write.h"
#include "core/text/outbound.h"
#include "core/text/yaml.h"
#include "etcd/conf/conf.h"
#include "setup/node/host.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define LEARNERS_MAX 9
#define MEMBERS_KEY  "\ninitial-cluster: " /* the last line of the file */

/* ---- An existing file ---- */

static bool is_packaged_setting(const struct yml_node *key, const struct yml_node *value)
{
    static const char *const settings[][2] = {
        {"name", "default"},
        {"data-dir", PLACES_SYSTEM_DATA},
        {"listen-client-urls", "http://localhost:2379"},
        {"advertise-client-urls", "http://localhost:2379"},
        {"listen-peer-urls", "http://localhost:2380"},
        {"initial-advertise-peer-urls", "http://localhost:2380"}};
    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        if (slice_is(key->text, settings[i][0]))
            return slice_is(value->text, settings[i][1]);
    return false;
}

bool config_is_packaged(const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct yml_node *root = NULL;
    struct yml_reader r;
    if (atomic_file_read(path, &text, NULL) != RC_OK || text.n == 0)
        return false;
    yml_init(&r, buf_slice(&text));
    bool same = yml_read(&r, &root) && root && root->kind == YML_MAPPING && root->n == 6;
    for (size_t i = 0; same && i < root->n; i++)
        same = is_packaged_setting(root->keys[i], root->values[i]);
    yml_fini(&r);
    return same;
}

const char *config_read_setting(struct setup *s, const char *path, const char *key)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct yml_node *root = NULL;
    struct yml_reader r;
    const char *found = "";
    if (atomic_file_read(path, &text, NULL) != RC_OK || text.n == 0)
        return found;
    yml_init(&r, buf_slice(&text));
    bool valid = yml_read(&r, &root) && root && root->kind == YML_MAPPING;
    for (size_t i = 0; valid && i < root->n; i++)
        if (slice_is(root->keys[i]->text, key))
            found = arena_string(&s->arena, root->values[i]->text);
    yml_fini(&r);
    return found;
}

const char *config_read_priority(struct setup *s, const char *path)
{
    const struct slice text = slice_str(config_read_setting(s, path, "leader-priority"));
    int64_t priority = 0;
    bool valid = value_int(text, VALUE_ONES, &priority, NULL) == RC_OK &&
                 conf_check_priority(priority, NULL) == RC_OK;
    return valid ? setup_text(s, "%lld", (long long)priority) : "0";
}

/* ---- The new file ---- */

/* YAML reads words such as "no", "null" or "1e3" as other types, so only paths, URLs and longer
 * words go without quotation marks. */
static bool is_plain(const char *value)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ/";
    size_t n = strlen(value);
    for (size_t i = 0; i < n; i++)
        if (!strchr(letters, value[i]) && (i == 0 || !strchr("0123456789.-_:,=[]@", value[i])))
            return false;
    return (n > strlen("false") || strchr(value, '-')) &&
           !slice_has_suffix(slice_str(value), SLICE_LIT(":"));
}

static void put(struct buf *out, const char *key, const char *value)
{
    buf_printf(out, "%s: ", key);
    if (is_plain(value))
        buf_append_str(out, value);
    else
        json_quote(out, JSON_GO, slice_str(value));
    buf_append_u8(out, '\n');
}

static const char *listen_urls(const struct node *n, const struct plan *p, int64_t port)
{
    const char *hosts[2];
    const char *urls = "";
    for (size_t i = 0, count = plan_listen_hosts(p, hosts); i < count; i++)
        urls = setup_text(n->s, "%s%shttps://%s", urls, i > 0 ? "," : "",
                          host_and_port(n->s, hosts[i], (unsigned)port));
    return urls;
}

static bool binds_source(const struct plan *p)
{
    return !p->ssh && !*p->ssh_url && ip_is_address(p->address) && !host_is_loopback(p->address) &&
           !p->behind_nat && !p->outbound;
}

static void put_network(const struct node *n, struct buf *out)
{
    const struct plan *p = &n->plan;
    buf_append_str(out, "\n# Clients connect here.\n");
    put(out, "listen-client-urls", listen_urls(n, p, p->client_port));
    put(out, "advertise-client-urls", plan_client_urls(n->s, p));
    buf_append_str(out, "\n# The other members connect here.\n");
    put(out, "listen-peer-urls", listen_urls(n, p, p->peer_port));
    put(out, "initial-advertise-peer-urls", plan_url(n->s, p, p->peer_port));
    if (p->outbound)
        buf_append_str(out, "# A name in moat.invalid marks an outbound member, which opens these "
                            "connections itself.\n");
    if (p->ssh) {
        buf_append_str(out, "# They arrive through sshd, and are dialed through SSH: see "
                            "member-hosts in the pki directory.\n");
    } else if (*p->ssh_url) {
        buf_append_str(out, "# Connect to the other members through SSH.\n");
        put(out, "ssh-url", p->ssh_url);
        if (*p->ssh_id)
            put(out, "ssh-id", p->ssh_id);
        if (*p->ssh_hostkey)
            put(out, "ssh-hostkey", p->ssh_hostkey);
    } else if (binds_source(p)) {
        buf_append_str(out, "# Connect to them from this address, which they compare with the "
                            "certificate.\nfeature-gates: SetMemberLocalAddr=true\n");
    }
}

static void put_log(const struct node *n, struct buf *out)
{
    if (service_is_unit(&n->server)) {
        buf_append_str(out, "\n# The log goes to the journal: journalctl -u moat\n");
    } else if (n->server.log) {
        buf_append_str(out, "\n# Keep at most 40 MB of log files.\n");
        put(out, "log-outputs", n->server.log);
        buf_append_str(out, "enable-log-rotation: true\n"
                            "log-rotation-config-json: '{\"maxsize\": 10, \"maxbackups\": 3}'\n");
    } else {
        buf_append_str(out, "\n# The log goes to standard error. \"info\" also logs elections and "
                            "membership changes.\n");
    }
    buf_printf(out, "log-level: %s\n",
               service_is_unit(&n->server) || n->server.log ? "info" : "warn");
}

static void format(const struct node *n, const char *initial_cluster, struct buf *out)
{
    const struct plan *p = &n->plan;
    buf_printf(out,
               "# Written by \"moat %s\". moat-server(8) describes each setting.\n"
               "# After a change, %s\n\n",
               initial_cluster ? "join" : "init",
               service_is_unit(&n->server) ? "run: systemctl restart moat" : "restart the server.");
    put(out, "name", p->name);
    put(out, "data-dir", n->places.data);
    buf_append_str(out, "\n# Mutual TLS. This directory holds the trusted CAs, their revocation "
                        "lists, and the issuer\n# with which the member renews its own "
                        "certificates.\n");
    put(out, "pki", n->places.pki);
    buf_append_str(out, "# A certificate also identifies its user on the JSON gateway, which "
                        "Patroni uses.\ngrpc-gateway-cert-auth: true\n"
                        "# The v2 API would bypass the users and roles.\nenable-v2: false\n");
    put_network(n, out);
    buf_append_str(out, "\n# Keep the last hour of key history.\nauto-compaction-retention: 1h\n"
                        "# Reject writes when the database reaches this many bytes. The default is "
                        "2 GiB.\n#quota-backend-bytes: 8589934592\n");
    if (n->plan.quota_bytes > 0)
        buf_printf(out, "quota-backend-bytes: %lld\n", (long long)n->plan.quota_bytes);
    buf_printf(out, "# New members and standbys are learners.\nmax-learners: %d\n", LEARNERS_MAX);
    if (text_is_set(p->leader_priority) && strcmp(p->leader_priority, "0") != 0)
        buf_printf(out,
                   "# The healthy voter with the highest priority leads. The default is 0.\n"
                   "leader-priority: %s\n",
                   p->leader_priority);
    put_log(n, out);
    buf_append_str(out, "\n# These settings matter only if the member has no data. \"existing\" "
                        "keeps it from starting\n# a new, empty cluster without authentication.\n"
                        "initial-cluster-state: existing\n");
    put(out, "initial-cluster",
        initial_cluster ? initial_cluster
                        : setup_text(n->s, "%s=%s", p->name, plan_url(n->s, p, p->peer_port)));
}

static struct slice without_members(const struct buf *text)
{
    const uint8_t *at = text->n ? memmem(text->p, text->n, MEMBERS_KEY, strlen(MEMBERS_KEY)) : NULL;
    size_t n = at ? (size_t)(at - text->p) : text->n;
    bool last = at && memchr(at + 1, '\n', text->n - n - 1) == text->p + text->n - 1;
    return slice_of(text->p, last ? n : text->n);
}

static enum rc keep_old(struct node *n, const struct buf *now)
{
    AUTO(buf_fini) struct buf old = {0};
    const char *path = n->places.config;
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return RC_OK;
    enum rc rc = atomic_file_read(path, &old, &n->s->err);
    if (rc != RC_OK || slice_eq(without_members(&old), without_members(now)))
        return rc;
    const char *kept = setup_free_path(n->s, path);
    rc = atomic_file_write(kept, buf_slice(&old), ATOMIC_FILE_SECRET, &n->s->err);
    if (rc == RC_OK && !config_is_packaged(path))
        setup_say("The previous configuration is kept as %s.", kept);
    return rc;
}

enum rc config_write(struct node *n, const char *initial_cluster)
{
    AUTO(buf_fini) struct buf text = {0};
    format(n, initial_cluster, &text);
    enum rc rc = keep_old(n, &text);
    if (rc == RC_OK)
        rc = atomic_file_write(n->places.config, buf_slice(&text), ATOMIC_FILE_PUBLIC, &n->s->err);
    if (rc == RC_OK && n->account.uid != 0) /* whatever the umask, the service must read it */
        (void)chmod(n->places.config, 0644);
    return rc;
}

/* ---- Another address ---- */

static const char *replace(struct setup *s, const char *text, const char *old, const char *now)
{
    const char *done = "";
    for (const char *at; (at = strstr(text, old)); text = at + strlen(old))
        done = setup_text(s, "%s%.*s%s", done, (int)(at - text), text, now);
    return setup_text(s, "%s%s", done, text);
}

static const char *url_host(struct setup *s, const char *host)
{
    return setup_text(s, strchr(host, ':') ? "//[%s]:" : "//%s:", host);
}

static const char *move_line(struct node *n, const char *key, const char *line,
                             const struct plan *old, const struct plan *next)
{
    static const char *const gates[] = {"SetMemberLocalAddr=false", "SetMemberLocalAddr=true"};
    const char *hosts[2];
    int64_t port = strstr(key, "client") ? old->client_port : old->peer_port;
    if (strcmp(key, "feature-gates") == 0 && (!binds_source(next) || !binds_source(&n->plan)))
        return replace(n->s, line, gates[!binds_source(next)], gates[binds_source(next)]);
    if (strcmp(key, "advertise-client-urls") == 0)
        return replace(n->s, line, plan_client_urls(n->s, old), plan_client_urls(n->s, next));
    if (strstr(key, "advertise-") || strcmp(key, "initial-cluster") == 0)
        return replace(n->s, line, plan_url(n->s, old, port), plan_url(n->s, next, port));
    if (!slice_has_prefix(slice_str(key), SLICE_LIT("listen-")))
        return line;
    if (strstr(line, listen_urls(n, old, port)) || host_is_loopback(old->address))
        return replace(n->s, line, listen_urls(n, old, port), listen_urls(n, next, port));
    (void)plan_listen_hosts(next, hosts);
    return replace(n->s, line, url_host(n->s, old->address), url_host(n->s, hosts[0]));
}

/* Return the host of the URL that follows an outbound member's name in its client URLs, or NULL. */
static const char *find_lan_address(struct node *n)
{
    struct setup *s = n->s;
    struct slice urls =
        slice_str(config_read_setting(s, n->places.config, "advertise-client-urls"));
    struct host_url url;
    (void)slice_take_until(&urls, ',');
    const char *second = arena_string(&s->arena, slice_before(urls, ','));
    return host_url_parse(second, &s->arena, &url, NULL) == RC_OK
               ? setup_text(s, "%s", url.addr.name)
               : NULL;
}

/* The old address comes from the file, because an interrupted move has already changed the plan. */
enum rc config_move(struct node *n, const struct plan *next, struct buf *out)
{
    struct setup *s = n->s;
    AUTO(buf_fini) struct buf file = {0};
    struct host_url url;
    enum rc rc = atomic_file_read(n->places.config, &file, &s->err);
    const char *text = arena_string(&s->arena, buf_slice(&file));
    const char *at = strstr(text, "\ninitial-advertise-peer-urls:");
    at = at ? strstr(at, "https://") : NULL;
    if (rc != RC_OK || !at ||
        host_url_parse(setup_text(s, "%.*s", (int)strcspn(at, " \t\r\n,'\""), at), &s->arena, &url,
                       NULL) != RC_OK ||
        url.addr.port != next->peer_port)
        return err_set(
            &s->err, RC_INVALID,
            "cannot move the member, because %s lacks this line: initial-advertise-peer-urls: %s",
            n->places.config, plan_url(s, &n->plan, next->peer_port));
    const bool was_outbound = outbound_is_host(slice_str(url.addr.name));
    const struct plan old = {.name = next->name,
                             .outbound = was_outbound,
                             .address = was_outbound ? find_lan_address(n) : url.addr.name,
                             .client_port = next->client_port,
                             .peer_port = next->peer_port,
                             .ssh_url = ""};
    const char *key = "";
    if (!old.address || (was_outbound && !strstr(text, plan_client_urls(s, &old))))
        return err_set(
            &s->err, RC_INVALID,
            "cannot move the member, because %s lacks this line: advertise-client-urls: %s",
            n->places.config, plan_client_urls(s, &n->plan));
    for (struct slice rest = slice_str(text); rest.n > 0;) {
        const char *line = arena_string(&s->arena, slice_take_until(&rest, '\n'));
        if (!strchr(" -#", *line))
            key = arena_string(&s->arena, slice_before(slice_str(line), ':'));
        buf_printf(out, "%s\n", *line == '#' ? line : move_line(n, key, line, &old, next));
    }
    if (binds_source(next) && !binds_source(&old) && !strstr(text, "feature-gates:"))
        buf_append_str(out, "feature-gates: SetMemberLocalAddr=true\n");
    return RC_OK;
}
