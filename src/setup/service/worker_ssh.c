#include "setup/service/worker_ssh.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "core/os/disk.h"
#include "core/text/host_pattern.h"
#include "net/fetch/endpoint.h"
#include "pki/trust/route_names.h"
#include "setup/profile/copy.h"

#include <unistd.h>

/* An account that owns a part of the path could make it lead to any of root's files. */
static void add_paths(struct texts *list, const struct sshconf_texts *paths, struct arena *arena)
{
    for (size_t i = 0; i < paths->n; i++)
        if (*paths->at[i] == '/' && !texts_contain(*list, paths->at[i]) &&
            account_check_path(&(struct account){0}, paths->at[i], NULL) == RC_OK)
            texts_add(list, arena, paths->at[i]);
}

static void find_for_endpoint(struct worker_ssh *ssh, const struct tunnel_url *url, bool routed,
                              struct slice endpoint, struct arena *arena)
{
    AUTO(arena_fini) struct arena scratch = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint to;
    struct host_url parts;
    struct sshconf_host *host;
    struct err ignored = {0}; /* the worker reports invalid settings */
    const char *pin;
    char name[ADDRESS_NAME_MAX];
    fetch_endpoint_parse(endpoint, &to);
    if (!to.host || tunnel_url_parse(url, &scratch, &parts, &pin, &ignored) != RC_OK ||
        host_pattern_expand(parts.addr.name, to.host, name, &ignored) != RC_OK)
        return;
    const struct sshconf_query query = {
        .destination = arena_printf(&scratch, "%s%s%s", parts.user, *parts.user ? "@" : "", name),
        .file = host_pattern_has_host(parts.addr.name) ? NULL : "none",
        .is_dry = true};
    if (sshconf_host_resolve(&query, &scratch, &host, &ignored) != RC_OK)
        return;
    if (*url->id)
        tunnel_use_identity(host, url->id, &scratch);
    for (const struct sshconf_host *h = routed ? host->jump : host; h; h = h->jump) {
        add_paths(&ssh->keys, &h->identity_files, arena);
        if (h != host || !pin)
            add_paths(&ssh->known_hosts, &h->user_known_hosts, arena);
    }
}

void worker_ssh_find(struct worker_ssh *ssh, const struct profile_settings *s, struct arena *arena)
{
    const struct tunnel_url route = {ROUTE_URL, "", ""};
    const struct tunnel_url own = {s->ssh_url, s->ssh_hostkey, s->ssh_id};
    ssh->is_used |= s->ssh_route || *s->ssh_url;
    if (*s->ssh_hostkey == '/')
        texts_add(&ssh->host_lists, arena, arena_string(arena, slice_str(s->ssh_hostkey)));
    for (size_t i = 0; i < s->endpoints_n; i++) {
        if (s->ssh_route)
            find_for_endpoint(ssh, &route, true, s->endpoints[i], arena);
        if (*s->ssh_url)
            find_for_endpoint(ssh, &own, false, s->endpoints[i], arena);
    }
}

static enum rc put(const struct account *a, const char *prefix, const char *path, struct slice text,
                   struct err *err)
{
    AUTO(mem_free_at) char *copy = mem_printf("%s%s", prefix, path);
    AUTO(mem_free_at) char *dir = os_disk_parent(copy);
    account_enter(a);
    enum rc rc = atomic_file_make_dir(dir, err);
    if (rc == RC_OK)
        rc = profile_copy_update_file(copy, text, err);
    account_leave(a);
    return rc;
}

static bool read_own(const char *path, struct buf *out)
{
    return account_check_path(&(struct account){0}, path, NULL) == RC_OK &&
           atomic_file_read(path, out, NULL) == RC_OK;
}

static enum rc copy_file(const struct account *a, const char *prefix, const char *path,
                         struct err *err)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    AUTO(mem_free_at) char *copy = mem_printf("%s%s", prefix, path);
    if (read_own(path, &text))
        return put(a, prefix, path, buf_slice(&text), err);
    account_enter(a);
    (void)unlink(copy);
    account_leave(a);
    return RC_OK;
}

static enum rc copy_key(const struct account *a, const char *prefix, const char *key,
                        struct err *err)
{
    static const char *const suffixes[] = {"", ".pub", "-cert.pub"};
    enum rc rc = RC_OK;
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(suffixes); i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s%s", key, suffixes[i]);
        rc = copy_file(a, prefix, path, err);
    }
    return rc;
}

enum rc worker_ssh_copy(const struct worker_ssh *ssh, const struct account *a, const char *prefix,
                        const char *home, struct err *err)
{
    AUTO(mem_free_at) char *config_path = mem_printf("%s/.ssh/config", home);
    AUTO(mem_free_at) char *hosts_path = mem_printf("%s/.ssh/known_hosts", home);
    AUTO(buf_fini) struct buf config = {0};
    AUTO(buf_fini) struct buf hosts = {0};
    if (!ssh->is_used)
        return RC_OK;
    /* The worker cannot open the absolute paths in the configuration, so the copies come first. */
    buf_append_str(&config, "UserKnownHostsFile ~/.ssh/known_hosts\n");
    for (size_t i = 0; i < ssh->keys.n; i++) {
        buf_printf(&config, "IdentityFile \"%s%s\"\n", prefix, ssh->keys.v[i]);
        enum rc rc = copy_key(a, prefix, ssh->keys.v[i], err);
        if (rc != RC_OK)
            return rc;
    }
    (void)read_own(config_path, &config);
    /* Without a configured user, a login would get the name of the worker's account. */
    buf_append_str(&config, "\nMatch all\nInclude /etc/ssh/ssh_config\nMatch all\nUser root\n");
    for (size_t i = 0; i < ssh->known_hosts.n; i++)
        if (read_own(ssh->known_hosts.v[i], &hosts))
            buf_append_u8(&hosts, '\n');
    enum rc rc = put(a, prefix, hosts_path, buf_slice(&hosts), err);
    for (size_t i = 0; rc == RC_OK && i < ssh->host_lists.n; i++)
        rc = copy_file(a, prefix, ssh->host_lists.v[i], err);
    return rc == RC_OK ? put(a, prefix, config_path, buf_slice(&config), err) : rc;
}
