#include "setup/tunnel/client_join.h"

#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "setup/service/systemd.h"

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
    return tunnel_enrol(c->s, &c->token, key_file);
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
    struct client c = {{check, enrol, start}, &j->s, *token, {.listen = listen}};
    if (j->token.kind != TOKEN_USER)
        return setup_end(c.s, err_set(&c.s->err, RC_MALFORMED, "the token is not for a client"));
    c.token.cluster = ""; /* a secret, which the tunnel must not store */
    j->s.options.ssh_url = setup_text(&j->s, "%s@%s", token->hub.account, token->hub.address);
    j->s.options.ssh_hostkey = token->hub.key;
    return join_user(j, owner, &c.hub);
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
