#include "setup/tunnel/client_join.h"

#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "setup/node/host.h"
#include "setup/service/systemd.h"
#include "setup/tunnel/exchange.h"
#include "setup/tunnel/hub_path.h"
#include "ssh/client/url.h"

#include <unistd.h>

struct client {
    struct joining_hub hub;
    struct setup *s;
    struct tunnel_token token;
    struct tunnel_join_options opt;
    const char *config; /* of the tunnel; NULL if there is none */
};

/* Point s->options at the directory's tunnel. Returns false if it has none. */
static bool select_tunnel(struct setup *s, const struct profile *p)
{
    const char *config = p->settings.tunnel;
    const char *slash = config ? strrchr(config, '/') : NULL;
    if (!slash || access(config, F_OK) != 0)
        return false;
    s->options.name = arena_string(&s->arena, slice_before(slice_str(slash + 1), '.'));
    bool is_inside = strcmp(config, setup_text(s, "%s%s", p->dir, slash)) == 0;
    s->options.dir = is_inside ? setup_text(s, "%s", p->dir) : "";
    return true;
}

static const char *removal_command(struct setup *s)
{
    const char *line = setup_text(s, "moat tunnel remove %s", setup_word(s, s->options.name));
    return *s->options.dir ? setup_text(s, "%s --dir %s", line, setup_word(s, s->options.dir))
                           : line;
}

/* Apply --address and the proxy variables to t, and return its hub path as a value of --ssh-url. */
static enum rc choose_url(struct setup *s, struct tunnel_token *t, const char **out)
{
    if (hub_path_choose(s, t) != RC_OK)
        return s->err.rc;
    if (strchr(t->proxy, '@'))
        return err_set(&s->err, RC_UNSUPPORTED,
                       "a client directory cannot store the login in HTTPS_PROXY; use a proxy "
                       "without a login, or connect directly with NO_PROXY='*'");
    *out = setup_text(s, "%s@%s", t->hub.account, t->hub.address);
    if (*t->proxy)
        *out = setup_text(s, "ssh://%s?" TUNNEL_URL_PROXY "%s", *out, t->proxy);
    return RC_OK;
}

/* Read the hub path of a client directory into t. Returns false if the client does not use a hub.
 */
static bool read_url(struct setup *s, const struct profile *p, struct tunnel_token *t)
{
    const struct tunnel_url stored = {p->settings.ssh_url, p->settings.ssh_hostkey};
    struct sshconf_host *host;
    if (!slice_has_suffix(slice_str(p->settings.ssh_id), SLICE_LIT("/" PROFILE_SSH_KEY_FILE)) ||
        tunnel_url_resolve(&stored, NULL, &s->arena, &host, &(struct err){0}) != RC_OK)
        return false;
    t->hub = (struct token_hub){host_and_port(s, host->hostname, host->port), host->user,
                                host->pinned_host_key};
    t->proxy = host->proxy_url ? host->proxy_url : "";
    /* Root writes these values into ssh_config, and another account may own the directory. */
    return t->hub.key && enrol_address_parse(t->hub.address, &(struct address){0}) &&
           hub_path_proxy_is_valid(t->proxy);
}

/* Store the hub path of --address, if the hub accepts the directory's key there. */
static enum rc change_url(struct setup *s, const struct profile *p, struct tunnel_token *t)
{
    const struct device owner = {s, .account = account_owning(p->dir)};
    struct pki_key *key = NULL;
    const char *url = "";
    enum rc rc = choose_url(s, t, &url);
    if (rc != RC_OK || strcmp(url, p->settings.ssh_url) == 0)
        return rc;
    rc = device_read_key(&owner, p->settings.ssh_id, &key);
    if (rc == RC_OK)
        rc = exchange_run(s, &(struct exchange){hub_path_config(s, t), &t->hub, .signer = key});
    pki_key_free(key);
    if (rc == RC_OK)
        rc = profile_set_ssh_url(p->dir, url, &s->err);
    if (rc == RC_OK)
        setup_say("The client in %s now uses the hub at %s.", p->dir, t->hub.address);
    s->changed |= rc == RC_OK;
    return rc;
}

static enum rc check(struct joining_hub *hub, const char *dir, const struct account *owner)
{
    struct client *c = CONTAINER_OF(hub, struct client, hub);
    struct setup *s = c->s;
    AUTO(profile_fini) struct profile old = {0};
    bool has_tunnel = profile_read(&old, dir, NULL) == RC_OK && select_tunnel(s, &old);
    /* A tunnel with --dir gets no unit, and root keeps nothing in another account's directory. */
    if (owner->name || (!has_tunnel && systemd_is_booted()))
        s->options.dir = "";
    if (has_tunnel && c->opt.listen.n == 0) {
        setup_advise(s, "Give --listen again, or first run: %s", removal_command(s));
        return err_set(&s->err, RC_EXISTS, "%s has a tunnel, but --listen is missing", dir);
    }
    c->token.client_dir = dir;
    if (c->opt.listen.n < c->token.reach.n)
        c->token.reach.n = c->opt.listen.n;
    return c->opt.listen.n > 0 ? tunnel_check(s, &c->token, &c->opt, &c->config, &hub->listen)
                               : RC_OK;
}

static enum rc enrol(struct joining_hub *hub, const char *key_file)
{
    struct client *c = CONTAINER_OF(hub, struct client, hub);
    enum rc rc = choose_url(c->s, &c->token, &c->s->options.ssh_url);
    return rc == RC_OK ? tunnel_enrol(c->s, &c->token, key_file) : rc;
}

static enum rc resume(struct joining_hub *hub, const char *dir)
{
    struct client *c = CONTAINER_OF(hub, struct client, hub);
    AUTO(profile_fini) struct profile p = {0};
    struct tunnel_token stored = {0};
    if (profile_read(&p, dir, NULL) != RC_OK || !read_url(c->s, &p, &stored))
        return RC_OK;
    c->token.hub.address = stored.hub.address;
    c->token.proxy = stored.proxy;
    return c->s->options.address ? change_url(c->s, &p, &c->token) : RC_OK;
}

static enum rc start(struct joining_hub *hub, const char *dir, const struct account *owner)
{
    struct client *c = CONTAINER_OF(hub, struct client, hub);
    struct setup *s = c->s;
    AUTO(secret_buf_fini) struct buf key = {0};
    setup_forget(s);
    account_enter(owner);
    enum rc rc = atomic_file_read(setup_text(s, "%s/" PROFILE_SSH_KEY_FILE, dir), &key, &s->err);
    if (rc == RC_OK)
        rc = profile_set_tunnel(dir, c->config, &s->err);
    account_leave(owner);
    c->opt.key = buf_slice(&key);
    return rc == RC_OK ? tunnel_join(s, &c->token, &c->opt) : rc;
}

int client_join(struct joining *j, const struct tunnel_token *token, struct texts listen,
                const char *owner)
{
    struct client c = {{check, enrol, start, .resume = resume}, &j->s, *token, {.listen = listen}};
    if (j->token.kind != TOKEN_USER)
        return setup_end(c.s, err_set(&c.s->err, RC_MALFORMED, "the token is not for a client"));
    c.token.cluster = ""; /* a secret, which the tunnel must not store */
    j->s.options.ssh_url = setup_text(&j->s, "%s@%s", token->hub.account, token->hub.address);
    j->s.options.ssh_hostkey = token->hub.key;
    return join_user(j, owner, &c.hub);
}

enum rc client_join_again(struct setup *s)
{
    AUTO(profile_fini) struct profile p = {0};
    struct tunnel_token t = {0};
    struct device d;
    if (!s->options.address)
        return tunnel_join_again(s);
    enum rc rc = device_choose(s, false, &d);
    if (rc != RC_OK && (rc != RC_NOT_FOUND || s->options.name))
        return rc;
    const char *dir = rc == RC_OK ? d.token.client_dir : s->options.dir;
    if ((rc == RC_OK && !*dir) || profile_read(&p, *dir ? dir : NULL, NULL) != RC_OK ||
        !read_url(s, &p, &t))
        return tunnel_join_again(s);
    if (change_url(s, &p, &t) != RC_OK)
        return s->err.rc;
    if (rc == RC_OK || select_tunnel(s, &p))
        return tunnel_join_again(s);
    s->result = (struct output){.state = "client", .client_dir = setup_text(s, "%s", p.dir)};
    return RC_OK;
}

enum rc client_remove_tunnel(struct setup *s, const struct profile *p)
{
    struct device d;
    if (!select_tunnel(s, p))
        return RC_OK;
    bool is_foreign = *s->options.dir && account_owning(p->dir).uid != 0;
    if (!is_foreign && device_open(s, s->options.name, &d) == RC_OK && d.token.name &&
        strcmp(d.token.client_dir, p->dir) == 0)
        return tunnel_remove(s, d.name);
    setup_say("Warning: the tunnel %s keeps a copy of the SSH key. Its owner should run: %s",
              p->settings.tunnel, removal_command(s));
    setup_forget(s);
    return RC_OK;
}
