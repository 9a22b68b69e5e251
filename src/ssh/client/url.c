#include "ssh/client/url.h"

#include "core/base/mem.h"
#include "core/text/url_split.h"
#include "ssh/client/hostkey.h"

#define SSH_PORT  22u
#define PARAMETER SLICE_LIT("hostkey=")
#define SEED_PORT 2379u

/* ---- The SSH host ---- */

static bool is_given(const char *text)
{
    return text && *text;
}

static enum rc check_parts(const struct host_url *parts, struct err *err)
{
    if (*parts->scheme && strcmp(parts->scheme, "ssh") != 0)
        return err_set(err, RC_INVALID, "invalid scheme: %s", parts->scheme);
    if (*parts->password)
        return err_set(
            err, RC_INVALID,
            "the URL must not have a password: moat supports only public key authentication");
    if (*parts->query && !slice_has_prefix(slice_str(parts->query), PARAMETER))
        return err_set(err, RC_INVALID, "the only supported URL parameter is hostkey");
    return RC_OK;
}

enum rc tunnel_url_parse(const struct tunnel_url *url, struct arena *arena, struct host_url *out,
                         const char **hostkey, struct err *err)
{
    struct err why = {0};
    struct host_url parts;
    if (host_url_parse(url->url ? url->url : "", arena, &parts, &why) != RC_OK ||
        check_parts(&parts, &why) != RC_OK)
        return err_set(err, RC_INVALID, "--ssh-url: %s; expected [USER@]HOST[:PORT][?hostkey=KEY]",
                       why.text);
    bool apart = is_given(url->hostkey);
    const char *key = apart ? url->hostkey : parts.query + (*parts.query ? PARAMETER.n : 0);
    if (*key && hostkey_pin_check(key, &why) != RC_OK)
        return err_set(err, RC_INVALID, "%s: %s", apart ? "--ssh-hostkey" : "--ssh-url", why.text);
    *out = parts;
    *hostkey = *key ? arena_string(arena, slice_str(key)) : NULL;
    return RC_OK;
}

/* A path as it is, but for ~/: a shell leaves that alone behind "--ssh-id=". */
static void take_identity(struct sshconf_host *host, struct arena *arena, const char *path)
{
    bool at_home = slice_has_prefix(slice_str(path), SLICE_LIT("~/"));
    AUTO(mem_free_at) char *whole = mem_printf("%s%s", at_home ? host->home : "", path + at_home);
    host->identity_files = (struct sshconf_texts){0};
    sshconf_texts_add(&host->identity_files, arena, whole);
    host->default_identities = false;
    host->identities_only = true;
}

enum rc tunnel_url_resolve(const struct tunnel_url *url, const struct sshconf_query *more,
                           struct arena *arena, struct sshconf_host **out, struct err *err)
{
    struct host_url parts = {.user = ""};
    const char *hostkey = NULL;
    if (tunnel_url_parse(url, arena, &parts, &hostkey, err) != RC_OK)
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
    if (rc != RC_OK)
        return rc;
    (*out)->pinned_host_key = hostkey;
    (*out)->scan_identities = !is_given(url->id) && (*out)->default_identities;
    if (is_given(url->id))
        take_identity(*out, arena, url->id);
    return RC_OK;
}

/* ---- The servers ---- */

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
