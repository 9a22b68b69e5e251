#include "setup/connect/directory.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/text/outbound.h"
#include "setup/profile/follow.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/renew.h"

#include <unistd.h>

#define MEMBERS_TIMEOUT_MS 1000u

/* Return the first wanted endpoint that is not known, or NULL. An outbound member's name counts as
 * known, because only a member of the directory's cluster can connect the client to it. */
static const char *first_unknown(const struct flag_value *wanted,
                                 const struct profile_settings *known)
{
    for (size_t i = 0; i < wanted->list_n; i++) {
        struct slice url = text_trim(slice_str(wanted->list[i]));
        if (!endpoints_contain(known->endpoints, known->endpoints_n, url) &&
            !profile_knows_learner(known, url) && !outbound_is_url(url))
            return wanted->list[i];
    }
    return NULL;
}

/* After `moat ctl env`, the endpoints are the local ports, and the members still need the route. */
static bool are_local_ports(struct profile *p, const struct flag_value *wanted)
{
    if (!p->routed || !*p->listen)
        return false;
    struct url_list urls = local_ports_urls(p, &p->arena);
    return !first_unknown(
        wanted,
        &(struct profile_settings){.endpoints = urls.v, .endpoints_n = urls.n, .standby_url = ""});
}

static bool are_members(struct connect_choice *c, bool intact)
{
    struct profile *p = &c->directory.profile;
    const struct flag_value *wanted = flag_strings(&c->values, "endpoints");
    const char *unknown = first_unknown(wanted, &p->settings);
    if (!unknown || are_local_ports(p, wanted))
        return wanted->list_n > 0;
    if (connect_is_set(c, "cacert") || connect_is_set(c, "cert") ||
        flag_changed(&c->values, "insecure-skip-tls-verify") ||
        flag_bool(&c->values, "insecure-skip-tls-verify"))
        return false;
    struct slice url = text_trim(slice_str(unknown));
    if (intact && profile_endpoint_valid(url) && !*p->settings.ssh_url) {
        struct url_list members = renew_ask_members(p, MEMBERS_TIMEOUT_MS, &p->arena);
        const struct profile_settings now = {
            .endpoints = members.v, .endpoints_n = members.n, .standby_url = ""};
        if (!first_unknown(wanted, &now))
            return true;
    }
    err_set(&c->directory.unused, RC_FOREIGN,
            "the client directory %s was not used, because %.*s is not one of its endpoints "
            "(such as %s)",
            p->dir, (int)url.n, (const char *)url.p, p->settings.endpoints[0].p);
    return false;
}

static void supply_certificate(struct connect_choice *c)
{
    const struct profile *p = &c->directory.profile;
    if (!connect_is_set(c, "cert") && !connect_is_set(c, "key")) {
        connect_supply(c, "cert", p->cert, CONNECT_DIRECTORY);
        connect_supply(c, "key", p->key, CONNECT_DIRECTORY);
    }
    c->directory.identity = strcmp(flag_string(&c->values, "cert"), p->cert) == 0;
}

static void supply_all(struct connect_choice *c)
{
    const struct profile *p = &c->directory.profile;
    AUTO(buf_fini) struct buf list = {0};
    for (size_t i = 0; i < p->settings.endpoints_n; i++)
        buf_printf(&list, "%s%s", i ? "," : "", p->settings.endpoints[i].p);
    buf_append_u8(&list, '\0');
    connect_supply(c, "endpoints", (const char *)list.p, CONNECT_DIRECTORY);
    connect_supply(c, "cacert", p->servers, CONNECT_DIRECTORY);
    supply_certificate(c);
    if (!connect_is_set(c, "ssh-url") && p->ssh.url) {
        connect_supply(c, "ssh-url", p->ssh.url, CONNECT_DIRECTORY);
        connect_supply(c, "ssh-id", p->ssh.id, CONNECT_DIRECTORY);
        connect_supply(c, "ssh-hostkey", p->ssh.hostkey, CONNECT_DIRECTORY);
    }
    c->directory.applies = true;
}

enum rc connect_directory_apply(struct connect_choice *c, const struct connect_sources *from,
                                struct err *err)
{
    struct profile *p = &c->directory.profile;
    struct err why = {0};
    if (connect_is_set(c, "discovery-srv") || connect_is_set(c, "seeds"))
        return RC_OK;
    enum rc rc = profile_read(p, from->directory, &why);
    bool renews = from->all_members && !(from->renews_later && p->routed);
    if (rc == RC_OK && renews && !connect_is_set(c, "endpoints")) {
        follow_renew(p->dir);
        profile_fini(p);
        rc = profile_read(p, from->directory, &why);
    }
    if (rc == RC_NOT_FOUND)
        return RC_OK;
    if (connect_is_set(c, "endpoints")) {
        if (p->settings.endpoints_n == 0)
            err_set(&c->directory.unused, rc, "the client directory was not used: %s", why.text);
        if (p->settings.endpoints_n == 0 || !are_members(c, rc == RC_OK))
            return RC_OK;
    }
    bool needs_files = !connect_is_set(c, "cacert") || !connect_is_set(c, "cert");
    if (rc != RC_OK && (needs_files || p->settings.endpoints_n == 0))
        return profile_damaged(p, &why, err);
    supply_all(c);
    return RC_OK;
}

static bool lists_url(const struct profile *p, const char *url)
{
    struct slice wanted = slice_str(url);
    wanted.n -= slice_has_suffix(wanted, SLICE_LIT("/"));
    for (size_t i = 0; i < p->settings.endpoints_n; i++)
        if (slice_eq(p->settings.endpoints[i], wanted))
            return true;
    return false;
}

/* The certificate may be in another client directory, or in one that `moat pki issue` wrote. */
static void supply_cas_beside_certificate(struct connect_choice *c)
{
    static const char *const names[] = {PROFILE_SERVERS_FILE, "ca.pem"};
    const char *cert = flag_string(&c->values, "cert");
    const char *slash = strrchr(cert, '/');
    for (size_t i = 0; *cert && i < ARRAY_LEN(names); i++) {
        AUTO(mem_free_at)
        char *path = mem_printf("%.*s%s", slash ? (int)(slash - cert + 1) : 0, cert, names[i]);
        if (access(path, R_OK) == 0)
            connect_supply(c, "cacert", path, CONNECT_FALLBACK);
    }
}

void connect_directory_apply_for_url(struct connect_choice *c, const char *url)
{
    struct profile *p = &c->directory.profile;
    supply_cas_beside_certificate(c);
    if (profile_read(p, NULL, NULL) != RC_OK ||
        !(lists_url(p, url) || outbound_is_url(slice_str(url))))
        return;
    connect_supply(c, "cacert", p->servers, CONNECT_DIRECTORY);
    if (!connect_is_set(c, "user") && !connect_is_set(c, "password"))
        supply_certificate(c);
    c->directory.applies = true;
}
