#include "ssh/client/url.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/host_pattern.h"
#include "core/text/url_split.h"
#include "ssh/client/host_list.h"
#include "ssh/client/hostkey.h"

#include <stdio.h>

#define SSH_PORT  22u
#define PARAMETER SLICE_LIT("hostkey=")
#define SEED_PORT 2379u

/* ---- The SSH host ---- */

static bool has_proxy(const struct host_url *parts)
{
    return slice_has_prefix(slice_str(parts->query), SLICE_LIT(TUNNEL_URL_PROXY)) &&
           !host_pattern_has_host(parts->addr.name);
}

static enum rc check_parts(const struct host_url *parts, struct err *err)
{
    if (*parts->scheme && strcmp(parts->scheme, "ssh") != 0)
        return err_set(err, RC_INVALID, "invalid scheme: %s", parts->scheme);
    if (*parts->password)
        return err_set(
            err, RC_INVALID,
            "the URL must not have a password: moat supports only public key authentication");
    if (*parts->query && !has_proxy(parts) && !slice_has_prefix(slice_str(parts->query), PARAMETER))
        return err_set(err, RC_INVALID,
                       "the only supported URL parameter is hostkey or, without %%h, proxy");
    return RC_OK;
}

struct tunnel_url tunnel_url_copy(const struct tunnel_url *url, struct arena *arena)
{
    return (struct tunnel_url){arena_string(arena, slice_str(url->url ? url->url : "")),
                               arena_string(arena, slice_str(url->hostkey ? url->hostkey : "")),
                               arena_string(arena, slice_str(url->id ? url->id : "")),
                               .cert = arena_string(arena, slice_str(url->cert ? url->cert : "")),
                               .ignores_config = url->ignores_config};
}

/* Parse the URL. In the user name, "%%" stands for a literal "%". Rewrite it as "%25" first,
 * because the parser percent-decodes the user name. */
static enum rc split_url(const char *url, struct arena *arena, struct host_url *out,
                         struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    const char *host = memrchr(url, '@', strcspn(url, "?"));
    for (; host && url < host; url++) {
        if (url[0] == '%' && url[1] == 'h')
            return err_set(err, RC_INVALID, "%%h is allowed only in the host name");
        buf_append_u8(&text, (uint8_t)*url);
        if (url[0] == '%' && url[1] == '%') {
            buf_append_str(&text, "25");
            url++;
        }
    }
    buf_append(&text, url, strlen(url) + 1);
    return host_url_parse((const char *)text.p, arena, out, err);
}

/* Validate the % tokens in the host name. Expand them now, unless the name contains %h. */
static enum rc take_tokens(struct address *addr, struct err *err)
{
    char name[ADDRESS_NAME_MAX];
    if (host_pattern_expand(addr->name, "h", name, err) != RC_OK)
        return RC_INVALID;
    if (host_pattern_has_host(addr->name))
        return RC_OK;
    if (host_pattern_has_host(name))
        return err_set(err, RC_INVALID, "write %%h; %%%%h is needed only in a systemd unit");
    snprintf(addr->name, sizeof(addr->name), "%s", name);
    return RC_OK;
}

enum rc tunnel_url_parse(const struct tunnel_url *url, struct arena *arena, struct host_url *out,
                         const char **hostkey, struct err *err)
{
    struct err why = {0};
    struct host_url parts = {.scheme = "", .user = "", .password = "", .query = ""};
    if (split_url(url->url ? url->url : "", arena, &parts, &why) != RC_OK ||
        check_parts(&parts, &why) != RC_OK || take_tokens(&parts.addr, &why) != RC_OK)
        return err_set(err, RC_INVALID, "--ssh-url: %s; expected [USER@]HOST[:PORT][?hostkey=KEY]",
                       why.text);
    bool apart = text_is_set(url->hostkey);
    const char *key = apart                                ? url->hostkey
                      : *parts.query && !has_proxy(&parts) ? parts.query + PARAMETER.n
                                                           : "";
    if (*key && !host_list_is_named(url) && hostkey_pin_check(key, &why) != RC_OK)
        return err_set(err, RC_INVALID, "%s: %s", apart ? "--ssh-hostkey" : "--ssh-url", why.text);
    *out = parts;
    *hostkey = *key ? arena_string(arena, slice_str(key)) : NULL;
    return RC_OK;
}

/* Use only this identity file. Expand a leading "~/", because a shell does not expand it after
 * "--ssh-id=". */
void tunnel_use_identity(struct sshconf_host *host, const char *path, struct arena *arena)
{
    bool at_home = slice_has_prefix(slice_str(path), SLICE_LIT("~/"));
    AUTO(mem_free_at) char *whole = mem_printf("%s%s", at_home ? host->home : "", path + at_home);
    host->identity_files = (struct sshconf_texts){0};
    sshconf_texts_add(&host->identity_files, arena, whole);
    host->default_identities = false;
    host->identities_only = true;
}

static void take_keys(struct sshconf_host *host, struct arena *arena, const char *hostkey,
                      const char *id)
{
    host->pinned_host_key = hostkey;
    host->scan_identities = !text_is_set(id) && host->default_identities;
    if (text_is_set(id))
        tunnel_use_identity(host, id, arena);
}

enum rc tunnel_url_resolve(const struct tunnel_url *url, const struct sshconf_query *more,
                           struct arena *arena, struct sshconf_host **out, struct err *err)
{
    struct host_url parts = {.user = "", .query = ""};
    const char *hostkey = NULL;
    if (tunnel_url_parse(url, arena, &parts, &hostkey, err) != RC_OK)
        return RC_INVALID;
    bool has_token = host_pattern_has_host(parts.addr.name);
    if (has_token && !url->host)
        return err_set(
            err, RC_INVALID,
            "--ssh-url: %%h has no host to be replaced with: give --seeds that are all on "
            "one host, or name the SSH host");
    if (has_token && host_pattern_expand(parts.addr.name, url->host, parts.addr.name, err) != RC_OK)
        return RC_INVALID;
    AUTO(mem_free_at)
    char *destination = mem_printf("%s@%s", *parts.user ? parts.user : "root", parts.addr.name);
    AUTO(mem_free_at)
    char *port = mem_printf("Port=%u", parts.addr.port ? parts.addr.port : SSH_PORT);
    struct sshconf_query query = {.destination = destination,
                                  .file = more && more->file ? more->file : "none",
                                  .files = more ? more->files : NULL};
    if (more) {
        query.piped = more->piped;
        query.is_stdio = more->is_stdio;
    }
    for (size_t i = 0; more && i < more->options.n; i++)
        sshconf_texts_add(&query.options, arena, more->options.at[i]);
    sshconf_texts_add(&query.options, arena, port);
    sshconf_texts_add(&query.options, arena, "StrictHostKeyChecking=yes");
    sshconf_texts_add(&query.options, arena, "UpdateHostKeys=no");
    enum rc rc = sshconf_host_resolve(&query, arena, out, err);
    if (rc == RC_OK && has_proxy(&parts))
        (*out)->proxy_url = parts.query + strlen(TUNNEL_URL_PROXY);
    if (rc == RC_OK)
        take_keys(*out, arena, hostkey, url->id);
    return rc;
}

enum rc tunnel_url_resolve_host(const struct tunnel_url *url, const char *name, bool batch,
                                struct arena *arena, struct sshconf_host **out, struct err *err)
{
    struct host_url parts = {.user = ""};
    const char *hostkey = NULL;
    if (tunnel_url_parse(url, arena, &parts, &hostkey, err) != RC_OK)
        return RC_INVALID;
    AUTO(mem_free_at)
    char *destination = mem_printf("%s%s%s", parts.user, *parts.user ? "@" : "", name);
    AUTO(mem_free_at) char *port = mem_printf("Port=%u", parts.addr.port);
    struct sshconf_query query = {.destination = destination,
                                  .file = url->ignores_config ? "none" : NULL};
    if (parts.addr.port)
        sshconf_texts_add(&query.options, arena, port);
    if (batch)
        sshconf_texts_add(&query.options, arena, "BatchMode=yes");
    sshconf_texts_add(&query.options, arena, "UpdateHostKeys=no");
    sshconf_texts_add(&query.options, arena, "ClearAllForwardings=yes");
    enum rc rc = sshconf_host_resolve(&query, arena, out, err);
    if (rc != RC_OK)
        return rc;
    if ((*out)->strict_host_key_checking == SSHCONF_ASK)
        (*out)->strict_host_key_checking = SSHCONF_YES;
    take_keys(*out, arena, hostkey, url->id);
    return RC_OK;
}

/* ---- Seed URLs (--seeds) ---- */

static enum rc read_seed(const char *text, struct tunnel_seed *out, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct host_url parts;
    struct slice path = url_socket_path(slice_str(text), &out->tls);
    if (path.p) {
        bool fine = path.n > 0 && address_set(path, 0, true, &out->addr);
        return fine ? RC_OK : err_set(err, RC_INVALID, "invalid path");
    }
    if (host_url_parse(text, &arena, &parts, err) != RC_OK)
        return RC_INVALID;
    out->tls = strcmp(parts.scheme, "https") == 0;
    if (*parts.scheme && !out->tls && strcmp(parts.scheme, "http") != 0)
        return err_set(err, RC_INVALID, "invalid scheme: %s", parts.scheme);
    if (*parts.user || *parts.query)
        return err_set(err, RC_INVALID, "the URL must not have a user name or a query");
    out->addr = parts.addr;
    out->addr.port = parts.addr.port ? parts.addr.port : SEED_PORT;
    return RC_OK;
}

enum rc tunnel_seed_parse(const char *text, struct tunnel_seed *out, struct err *err)
{
    struct tunnel_seed seed = {0};
    struct err why = {0};
    if (read_seed(text, &seed, &why) != RC_OK)
        return err_set(
            err, RC_INVALID,
            "--seeds %s: %s (expected http://HOST[:PORT], https://HOST[:PORT] or unix://PATH)",
            text, why.text);
    *out = seed;
    return RC_OK;
}

enum rc tunnel_seed_url(const char *text, struct arena *arena, const char **out, struct err *err)
{
    struct tunnel_seed seed = {0};
    char addr[ADDRESS_TEXT_MAX];
    if (tunnel_seed_parse(text, &seed, err) != RC_OK)
        return RC_INVALID;
    const char *scheme = seed.tls ? "https://" : "http://";
    AUTO(mem_free_at)
    char *url = seed.addr.is_path ? mem_strdup(text)
                                  : mem_printf("%s%s", strstr(text, "://") ? scheme : "",
                                               address_format(&seed.addr, addr));
    *out = arena_string(arena, slice_str(url));
    return RC_OK;
}
