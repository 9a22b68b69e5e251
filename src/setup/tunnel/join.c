#include "setup/tunnel/join.h"

#include "core/base/fd.h"
#include "core/base/fnv.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/text/json_write.h"
#include "setup/node/install.h"
#include "setup/node/paths.h"
#include "setup/node/ports.h"
#include "setup/node/unused_server.h"
#include "setup/profile/profile.h"
#include "setup/tunnel/exchange.h"
#include "setup/tunnel/hub_path.h"
#include "setup/tunnel/service.h"
#include "ssh/hub/keygen.h"
#include "ssh/proto/key.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#define FIRST_USER_PORT 1024

struct join {
    struct setup *s;
    struct tunnel_token token;
    struct device device;
    bool is_repeated;     /* the device's files are from this token */
    const char *forwards; /* lines of ssh_config */
    const char *config;   /* the text with which the enrolment connects */
    const char *to;
    struct texts listen;
    struct slice key;
};

/* ---- Before the token is used ---- */

/* A configuration can run commands. Root may have meant a client directory, whose owner can put a
 * configuration there. */
static enum rc check_owner(const struct device *d)
{
    if (d->is_system || account_owning(d->config).uid == 0)
        return RC_OK;
    return err_set(&d->s->err, RC_PERMISSION,
                   "%s belongs to another account; repeat the command as that account", d->config);
}

static enum rc open_device(struct join *j)
{
    struct setup *s = j->s;
    const struct tunnel_token *old = &j->device.token;
    const char *name = s->options.name ? s->options.name : j->token.name;
    enum rc rc = device_open(s, name, &j->device);
    if (rc == RC_OK)
        rc = check_owner(&j->device);
    if (rc == RC_OK && old->name &&
        (strcmp(old->hub.key, j->token.hub.key) != 0 ||
         strcmp(old->client_dir, j->token.client_dir) != 0 ||
         (!*old->client_dir && strcmp(old->name, j->token.name) != 0) ||
         strcmp(old->inviter, j->token.inviter) != 0)) {
        setup_advise(s, "If you no longer need that tunnel, run: moat tunnel remove %s", name);
        rc = err_set(&s->err, RC_EXISTS, "%s belongs to another tunnel, through %s",
                     j->device.config, old->hub.address);
    }
    if (rc == RC_EXISTS) {
        setup_advise(s, "The token is still unused. To choose another name on this machine, run:");
        setup_advise(
            s, "  %s",
            setup_command(s, "name",
                          *j->token.inviter ? j->token.inviter : setup_text(s, "%s-2", name)));
    }
    if (old->name && *j->token.enrolled)
        j->token.id = old->id;
    j->is_repeated = rc == RC_OK && old->name && strcmp(old->id, j->token.id) == 0;
    return rc;
}

/* A token without a secret only changes the forwards of the device that has its key. */
static enum rc check_enrolled(struct join *j)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct setup *s = j->s;
    struct pki_key *key = NULL;
    if (j->is_repeated && device_read_key(&j->device, j->device.key, &key) == RC_OK)
        ssh_key_write(key, &blob);
    pki_key_free(key);
    if (blob.n > 0 &&
        strcmp(enrol_fingerprint(enrol_key_text(buf_slice(&blob), &s->arena), &s->arena),
               j->token.enrolled) == 0)
        return RC_OK;
    setup_advise(s, "Run the command on that device, with the --dir and --name of its first join.");
    setup_advise(s, "To enrol this machine instead, run on the hub: moat hub invite %s --replace",
                 j->token.name);
    return err_set(&s->err, RC_INVALID,
                   "this token changes the enrolled device %s, whose key is not in %s",
                   j->token.name, j->device.dir);
}

/* An enrolled device keeps its hub path unless --address is given. */
static enum rc choose_route(struct join *j)
{
    struct device next = j->device;
    if (next.token.name && !*j->token.proxy)
        j->token.proxy = next.token.proxy;
    if (j->is_repeated)
        j->token.hub.address = next.token.hub.address;
    if ((!j->is_repeated || j->s->options.address) && hub_path_choose(j->s, &j->token) != RC_OK)
        return j->s->err.rc;
    next.token = j->token;
    j->config = device_config(&next, "");
    return RC_OK;
}

/* For a token that changes an enrolled device, return this machine's side of a current forward. */
static const char *current_local(const struct join *j, const char *remote)
{
    for (struct slice rest = slice_str(j->device.text); *j->token.enrolled && rest.n > 0;) {
        struct slice to = slice_take_until(&rest, '\n');
        struct slice keyword = slice_take_until(&to, ' ');
        struct slice from = slice_take_until(&to, ' ');
        if (slice_is(keyword, "LocalForward") && slice_is(to, remote))
            return arena_string(&j->s->arena, from);
        if (slice_is(keyword, "RemoteForward") && slice_is(from, remote))
            return arena_string(&j->s->arena, to);
    }
    return NULL;
}

static enum rc parse_local(struct setup *s, const char *flag, const char *given, const char **out)
{
    *out = strchr(given, ':') ? given : setup_text(s, "localhost:%s", given);
    if (!enrol_address_parse(*out, &(struct address){0}))
        return err_set(&s->err, RC_INVALID,
                       "invalid --%s \"%s\": expected a port number or HOST:PORT", flag, given);
    return RC_OK;
}

static int try_port(const struct address *a)
{
    if (strcmp(a->name, "localhost") != 0)
        return ports_try(a->name, a->port);
    return ports_try("::1", a->port) == EADDRINUSE ? EADDRINUSE : ports_try("127.0.0.1", a->port);
}

void tunnel_warn_if_unserved(const char *address)
{
    struct address a = tunnel_address(address);
    int error = try_port(&a); /* unlike a connection, this does not disturb the service */
    if (error == 0 || (error != EADDRINUSE && !ports_accepts(a.name, a.port)))
        setup_say("Warning: nothing listens at %s yet.", address);
}

static enum rc add_local_forward(struct join *j, const char *given, const char *target)
{
    struct setup *s = j->s;
    const char *local;
    if (parse_local(s, "listen", given, &local) != RC_OK)
        return s->err.rc;
    struct address a = tunnel_address(local);
    const char *start = setup_text(s, "LocalForward %s ", local);
    int error = texts_contain(j->listen, local) ? EADDRINUSE
                : strstr(j->device.text, start) ? 0 /* this tunnel has the port */
                : a.port < FIRST_USER_PORT && j->device.account.uid != 0 ? EACCES
                                                                         : try_port(&a);
    texts_add(&j->listen, &s->arena, local);
    j->forwards = setup_text(s, "%s%s%s\n", j->forwards, start, target);
    if (error == 0)
        return RC_OK;
    const char *owner = error == EADDRINUSE ? ports_owner(s, a.port) : NULL;
    setup_advise(s, "The token is still unused. Choose another local port with --listen PORT.");
    return err_set(&s->err, RC_ADDR_IN_USE, "cannot listen on %s: %s%s%s", local,
                   strerrordesc_np(error), owner ? " by " : "", owner ? owner : "");
}

/* Only --to selects a local service, so that a token cannot expose one. */
static enum rc plan_forwards(struct join *j, const struct tunnel_join_options *opt)
{
    struct setup *s = j->s;
    const struct tunnel_token *t = &j->token;
    struct texts listen = opt->listen;
    if (j->is_repeated && *t->seed && *j->device.token.enrolled) { /* a later token has priority */
        j->token.enrolled = j->device.token.enrolled;
        j->token.reach = j->device.token.reach;
        listen.n = 0;
    }
    bool offers = t->listen > 0 && !t->shares;
    const char *to = opt->to ? opt->to : current_local(j, setup_text(s, "%d", (int)t->listen));
    if (offers && !to)
        return err_set(&s->err, RC_INVALID,
                       "this token offers a service of this machine as port %d of the hub; name "
                       "the service with --to PORT or --to HOST:PORT",
                       (int)t->listen);
    if (opt->to && !offers)
        return err_set(&s->err, RC_INVALID,
                       "--to needs a token from `moat hub invite --listen`; omit the flag");
    if (listen.n > t->reach.n)
        return err_set(&s->err, RC_INVALID,
                       "--listen has more ports than the token has addresses to reach (%zu)",
                       t->reach.n);
    enum rc rc = offers ? parse_local(s, "to", to, &j->to) : RC_OK;
    j->forwards = offers ? setup_text(s, "RemoteForward %d %s\n", (int)t->listen, j->to) : "";
    for (size_t i = 0; rc == RC_OK && i < t->reach.n; i++) {
        const char *local = i < listen.n ? listen.v[i] : current_local(j, t->reach.v[i]);
        rc = add_local_forward(
            j, local ? local : setup_text(s, "%u", tunnel_token_local_port(t, i)), t->reach.v[i]);
    }
    return rc;
}

/* ---- The enrolment ---- */

/* An earlier command may have enrolled the key with a token that can no longer log in. */
static enum rc enrol_at(struct setup *s, struct exchange *x, bool is_new)
{
    enum rc rc = exchange_run(s, x);
    if (rc != RC_PERMISSION || is_new)
        return rc;
    setup_forget(s);
    return exchange_run(s, &(struct exchange){x->config, x->hub, x->jump, x->key, x->key});
}

/* *is_new says that no hub knows the key, before and after. */
static enum rc enrol_key(struct join *j, const struct pki_key *key, bool *is_new)
{
    struct setup *s = j->s;
    const struct tunnel_token *t = &j->token;
    struct pki_key *signer = tunnel_token_key(t);
    struct enrol_request request = {ENROL_JOIN};
    struct exchange x = {j->config, &t->hub, NULL, signer, key, &request};
    enum rc rc = enrol_at(s, &x, *is_new);
    if (rc == RC_OK && *t->inviter)
        rc = enrol_at(s, &(struct exchange){j->config, &t->inner, &t->hub, signer, key, &request},
                      *is_new);
    pki_key_free(signer);
    *is_new = *is_new && !x.may_be_done;
    if (rc == RC_CLOSED || rc == RC_IO) {
        setup_advise(s, "The token stays valid. When the cause is gone, repeat the command.");
    } else if (rc != RC_OK && *t->client_dir) {
        const char *user = setup_word(s, s->token->name);
        setup_advise(s, "If a stranger has used the token, run: moat pki revoke %s", user);
        setup_advise(s, "For a new token, run this on the CA's machine, with the same rights:");
        setup_advise(s, "  moat invite --user %s --ssh", user);
    } else if (rc != RC_OK) {
        setup_advise(s, "For a new token, which also revokes whoever has used this one, run on %s:",
                     *t->inviter ? t->inviter : "the hub");
        setup_advise(s, "  moat %s %s --replace", *t->inviter ? "share --with" : "hub invite",
                     t->name);
    }
    return rc;
}

/* A mistyped address must not cut off a device that is reachable only through its tunnel. */
static enum rc try_login(struct join *j, const struct pki_key *key)
{
    const struct tunnel_token *old = &j->device.token;
    bool is_same = strcmp(old->hub.address, j->token.hub.address) == 0 &&
                   strcmp(old->proxy, j->token.proxy) == 0;
    enum rc rc = exchange_run(j->s, &(struct exchange){j->config, &j->token.hub, .signer = key});
    if (rc == RC_CLOSED && is_same) { /* the tunnel waits for the hub */
        setup_forget(j->s);
        return RC_OK;
    }
    if (rc != RC_OK && is_same)
        setup_advise(j->s, "Ask for a new token.");
    else if (rc != RC_OK)
        setup_advise(j->s, "This machine keeps its route to %s.", old->hub.address);
    return rc;
}

/* Create the key unless it exists, and update its .pub file. With `from`, first move that key. */
static enum rc put_key(const struct device *d, const char *from, const char *path)
{
    AUTO(buf_fini) struct buf line = {0};
    account_enter(&d->account);
    enum rc rc =
        from && !atomic_file_commit(AT_FDCWD, from, path)
            ? err_set(&d->s->err, RC_IO, "cannot write %s: %s", path, strerrordesc_np(errno))
            : hub_keygen(path, &line, &d->s->err);
    account_leave(&d->account);
    return rc;
}

static enum rc store_files(struct join *j)
{
    struct device *d = &j->device;
    if (j->is_repeated && d->token.inner_port > 0) { /* `moat share` has written the forward */
        j->token.inner_port = d->token.inner_port;
        j->forwards = NULL;
    }
    if (d->token.name && !j->is_repeated) {
        if (tunnel_service_stop(d) != RC_OK)
            return j->s->err.rc;
        path_remove_tree(d->share); /* the hub has revoked the former key's guests */
    }
    d->token = j->token;
    return device_write(d, j->forwards);
}

static enum rc enrol(struct join *j)
{
    struct setup *s = j->s;
    const struct device *d = &j->device;
    const char *dir = setup_text(s, "%s/.ssh/%s", d->home, j->token.id);
    const char *pending = setup_text(s, "%s/key", dir);
    struct pki_key *key = NULL;
    AUTO(fd_close_at) int lock = -1;
    enum rc rc = lock_take_dir(d->home, LOCK_NO_WAIT, &lock, &s->err);
    if (rc == RC_LOCKED)
        return err_set(&s->err, RC_LOCKED, "another `moat join` is setting up %s; let it finish",
                       d->name);
    if (rc != RC_OK)
        return rc;
    bool is_new = access(pending, F_OK) != 0 && !j->is_repeated;
    bool is_pending = is_new || access(pending, F_OK) == 0;
    rc = is_new ? put_key(d, NULL, pending) : RC_OK;
    if (rc == RC_OK && is_pending && j->key.n > 0) {
        account_enter(&d->account);
        rc = atomic_file_write(pending, j->key, ATOMIC_FILE_SECRET, &s->err);
        account_leave(&d->account);
        is_new = false;
    }
    if (rc == RC_OK)
        rc = device_read_key(d, is_pending ? pending : d->key, &key);
    if (rc == RC_OK)
        rc = j->is_repeated ? try_login(j, key) : enrol_key(j, key, &is_new);
    if (rc == RC_OK)
        rc = store_files(j);
    if (rc == RC_OK && is_pending)
        rc = put_key(d, pending, d->key);
    s->changed |= is_pending;
    account_enter(&d->account);
    if (rc == RC_OK || is_new)
        path_remove_tree(dir);
    (void)rmdir(setup_text(s, "%s/.ssh", d->home)); /* only if they are empty */
    account_leave(&d->account);
    (void)rmdir(d->home);
    pki_key_free(key);
    return rc;
}

/* ---- The commands ---- */

static void report(void *arg)
{
    AUTO(buf_fini) struct buf json = {0};
    const struct join *j = arg;
    const struct device *d = &j->device;
    const struct tunnel_token *t = &d->token;
    setup_say("%s is enrolled at the hub %s. Its configuration is %s.", t->name, t->hub.address,
              d->config);
    if (j->to) {
        setup_say("Port %d of the hub now leads to %s.", (int)t->listen, j->to);
        setup_say("Unless it was published, only invited machines can reach that port. To invite "
                  "one, run on the hub: moat hub invite NAME --reach %s",
                  setup_word(j->s, t->name));
        tunnel_warn_if_unserved(j->to);
    }
    for (size_t i = 0; i < j->listen.n && i < t->reach.n; i++) {
        struct address a = tunnel_address(t->reach.v[i]);
        setup_say("%s now leads to port %u of %s%s. Every user of this machine can connect to it.",
                  j->listen.v[i], a.port,
                  address_host_is_localhost(a.name) ? "" : setup_text(j->s, "%s, through ", a.name),
                  *t->inviter ? t->inviter : "the hub");
    }
    if (t->shares && t->inner_port == 0)
        setup_say("Nothing is shared yet. To invite a guest, run: moat share PORT --with NAME%s%s",
                  *j->s->options.dir ? " --dir " : "",
                  *j->s->options.dir ? setup_word(j->s, d->dir) : "");
    struct json_writer w = json_begin(&json, JSON_PROTO);
    JSON_PUT(&w, "changed", BOOL(j->s->changed), "name", STR(d->name), "state", STR("tunnel"),
             "hub", STR(t->hub.address), "config", STR(d->config), "key_file", STR(d->key));
    json_put_strings(&w, "endpoints", arena_slices(&j->s->arena, j->listen.v, j->listen.n),
                     j->listen.n);
    output_finish(&w);
}

/* Point the forwards of an etcd client that lead to removed members at current ones. */
static enum rc follow_members(struct join *j)
{
    AUTO(profile_fini) struct profile p = {0};
    struct device *d = &j->device;
    struct setup *s = j->s;
    struct texts reach = {0};
    const char *before = d->text;
    if (!*d->token.client_dir || profile_read(&p, d->token.client_dir, NULL) != RC_OK)
        return RC_OK;
    const struct profile_settings *now = &p.settings;
    for (size_t i = 0; i < d->token.reach.n; i++) {
        const char *target = d->token.reach.v[i];
        const char *at = strstr(d->text, setup_text(s, " %s\n", target));
        bool is_gone = !endpoints_contain(now->endpoints, now->endpoints_n, slice_str(target)) &&
                       !profile_knows_learner(now, slice_str(target));
        for (size_t k = 0; at && is_gone && k < now->endpoints_n; k++) {
            const char *next = (const char *)now->endpoints[k].p + strlen("https://");
            if (!enrol_address_parse(next, &(struct address){0}) ||
                strstr(d->text, setup_text(s, " %s\n", next)))
                continue;
            d->text =
                setup_text(s, "%.*s %s%s", (int)(at - d->text), d->text, next, strchr(at, '\n'));
            target = next;
            s->changed = true;
            break;
        }
        texts_add(&reach, &s->arena, target);
    }
    d->token.reach = reach;
    if (d->text == before)
        return RC_OK;
    /* After an interruption, a repeated command would not know that a restart is needed. */
    return tunnel_service_stop(d) == RC_OK ? device_write(d, NULL) : s->err.rc;
}

static enum rc start(struct join *j)
{
    if (follow_members(j) != RC_OK)
        return j->s->err.rc;
    bool offers_server = j->device.token.listen > 0 && strstr(j->device.text, ":2379\n");
    if (!offers_server)
        unused_server_retire(j->s);
    if (strstr(j->device.text, "Forward "))
        return tunnel_service_run(&j->device, tunnel_service_choose(&j->device), report, j);
    report(j);
    return RC_OK;
}

enum rc tunnel_join(struct setup *s, const struct tunnel_token *token,
                    const struct tunnel_join_options *opt)
{
    struct join j = {s, *token, .key = opt->key};
    s->changed |= *token->enrolled != 0; /* an interrupted command may owe a restart */
    if (!*token->enrolled)
        j.token.id =
            setup_text(s, "%016" PRIx64,
                       fnv_hash(FNV_SEED, slice_str(tunnel_token_public_key(token, &s->arena))));
    if ((install_is_needed(s) && install_services(s) != RC_OK) || open_device(&j) != RC_OK ||
        (*token->enrolled && check_enrolled(&j) != RC_OK) || choose_route(&j) != RC_OK ||
        plan_forwards(&j, opt) != RC_OK || device_make_dirs(&j.device) != RC_OK ||
        enrol(&j) != RC_OK)
        return s->err.rc;
    return start(&j);
}

enum rc tunnel_check(struct setup *s, const struct tunnel_token *token,
                     const struct tunnel_join_options *opt, const char **config,
                     struct texts *listen)
{
    struct join j = {s, *token};
    if (open_device(&j) != RC_OK || plan_forwards(&j, opt) != RC_OK)
        return s->err.rc;
    *config = j.device.config;
    *listen = j.listen;
    return RC_OK;
}

enum rc tunnel_enrol(struct setup *s, const struct tunnel_token *token, const char *file)
{
    struct join j = {s, *token, {s}, .config = hub_path_config(s, token)};
    struct pki_key *key = NULL;
    bool is_new = access(file, F_OK) != 0;
    if (put_key(&j.device, NULL, file) == RC_OK &&
        device_read_key(&j.device, file, &key) == RC_OK && enrol_key(&j, key, &is_new) != RC_OK &&
        is_new)
        (void)unlink(file);
    (void)unlink(setup_text(s, "%s.pub", file));
    pki_key_free(key);
    return s->err.rc;
}

enum rc tunnel_join_again(struct setup *s)
{
    struct join j = {s};
    enum rc rc = device_choose(s, false, &j.device);
    if (rc == RC_OK && access(j.device.key, F_OK) != 0)
        return err_set(&s->err, RC_INVALID, "%s is missing; repeat `moat join` with the token",
                       j.device.key);
    if (rc == RC_OK && check_owner(&j.device) != RC_OK)
        return s->err.rc;
    j.token = j.device.token;
    j.is_repeated = true;
    s->changed |= s->options.address != NULL; /* an interrupted command may owe a restart */
    if (rc == RC_OK && s->options.address && (choose_route(&j) != RC_OK || enrol(&j) != RC_OK))
        return s->err.rc;
    return rc == RC_OK ? start(&j) : rc;
}

enum rc tunnel_remove(struct setup *s, const char *name)
{
    struct device d;
    if (device_open(s, name, &d) != RC_OK)
        return s->err.rc;
    if (!d.token.name && access(d.home, F_OK) != 0)
        return err_set(&s->err, RC_NOT_FOUND, "there is no tunnel \"%s\" in %s", name, d.dir);
    if (tunnel_service_stop(&d) != RC_OK || device_delete(&d) != RC_OK)
        return s->err.rc;
    s->changed = true;
    setup_say("Removed the tunnel %s, its files and its key.", name);
    if (d.token.name)
        setup_say("Unless another device has replaced this one, free its name on %s: moat %s %s",
                  *d.token.inviter ? d.token.inviter : "the hub",
                  *d.token.inviter ? "share --revoke" : "hub revoke", d.token.name);
    return RC_OK;
}
