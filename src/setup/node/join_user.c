/* join_user - `moat join` with a user's token: writes a client directory.
 *
 * The new key waits in the file .invitation-ID until its certificate has come. Afterwards that file
 * only records that the token was used here, so that a repeated command succeeds. */
#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/os/nss.h"
#include "core/text/json_write.h"
#include "core/text/outbound.h"
#include "core/text/url_split.h"
#include "core/x509/pkcs8.h"
#include "core/x509/template.h"
#include "setup/node/client_ports.h"
#include "setup/node/install.h"
#include "setup/node/jobs.h"
#include "setup/node/joining.h"
#include "setup/node/renew_timer.h"
#include "setup/node/unused_server.h"
#include "setup/profile/local_ports.h"
#include "setup/profile/places.h"
#include "setup/profile/profile.h"
#include "setup/profile/renew.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define USED_MARK "used\n"

struct user_join {
    struct joining *j;
    struct setup *s;
    const char *dir;
    bool is_default; /* `moat ctl` of the owner finds dir without a variable */
    struct account owner;
    struct account runs_as; /* for the forwarder and the trial; also set without --owner */
    const char *pending_dir;
    const char *pending; /* the file .invitation-ID */
    struct joining_hub *hub;
    const char *pending_ssh; /* the SSH key, until the client directory has it */
    bool has_outbound;       /* the member list has URLs that other programs cannot use */
    int lock;
    struct pki_key *key;
    struct profile_contents contents;
};

/* ---- The directory ---- */

static enum rc find_owner(struct user_join *c, const char *name)
{
    struct setup *s = c->s;
    struct account found;
    struct err why = {0};
    if (!name)
        return RC_OK;
    enum rc rc = account_look_up(s, name, &found, &why);
    if (rc != RC_OK && rc != RC_NOT_FOUND)
        return err_set(&s->err, rc, "--owner %s: %s; repeat the command when `getent passwd` works",
                       name, why.text);
    if (rc == RC_NOT_FOUND) {
        if (strncmp(name, "moat", 4) == 0 && install_is_needed(s))
            setup_advise(s, "To create moat's accounts, run: %s init --install-only",
                         setup_word(s, setup_program(s)));
        return err_set(
            &s->err, RC_NOT_FOUND,
            "there is no account \"%s\" on this machine%s; create it, or correct --owner", name,
            nss_account_hint());
    }
    if (found.uid == geteuid())
        return RC_OK;
    if (geteuid() != 0) {
        setup_advise(s, "  sudo %s", setup_command(s, NULL, NULL));
        return err_set(&s->err, RC_PERMISSION, "only root can write files for the account %s",
                       name);
    }
    c->owner = found;
    return RC_OK;
}

static enum rc choose_dir(struct user_join *c)
{
    struct setup *s = c->s;
    const char *given = s->options.dir;
    AUTO(mem_free_at) char *own = places_client_dir();
    AUTO(mem_free_at) char *state = places_state_dir();
    const char *usual = c->owner.name ? setup_text(s, "%s/.config/moat", c->owner.home) : own;
    struct err why = {0};
    if (*given && text_check(slice_str(given), &why) != RC_OK)
        return err_set(&s->err, RC_INVALID, "invalid --dir: %s", why.text);
    if (!*given && (!usual || (c->owner.name && access(c->owner.home, F_OK) != 0))) {
        setup_advise(s, "Choose a directory for the files:");
        setup_advise(s, "  %s",
                     setup_command(s, "dir", setup_text(s, "%s-client", c->j->token.name)));
        return err_set(&s->err, RC_NOT_FOUND, "the account has no home directory");
    }
    AUTO(mem_free_at) char *dir = places_absolute(*given ? given : usual);
    c->dir = setup_text(s, "%s", dir);
    c->is_default = usual && strcmp(dir, usual) == 0;
    /* Root keeps nothing in a directory of another account. */
    c->pending_dir = c->owner.name ? setup_text(s, "%s", state ? state : "/root") : c->dir;
    c->pending = setup_text(s, "%s/.invitation-%s", c->pending_dir, c->j->token.id);
    c->pending_ssh = setup_text(s, "%s.ssh", c->pending);
    const char *ssh_id =
        c->hub ? setup_text(s, "%s/" PROFILE_SSH_KEY_FILE, dir) : s->options.ssh_id;
    AUTO(mem_free_at) char *key = *ssh_id ? places_absolute(ssh_id) : NULL;
    c->contents =
        (struct profile_contents){.settings = {.cluster = c->j->token.cluster,
                                               .user = c->j->token.name,
                                               .ssh_route = joining_uses_route(c->j),
                                               .ssh_url = s->options.ssh_url,
                                               .ssh_hostkey = s->options.ssh_hostkey,
                                               .ssh_id = key ? setup_text(s, "%s", key) : ""},
                                  .owned = c->owner.name,
                                  .uid = c->owner.uid,
                                  .gid = c->owner.gid};
    return RC_OK;
}

static enum rc check_dir(struct user_join *c)
{
    struct setup *s = c->s;
    AUTO(profile_fini) struct profile old = {0};
    enum rc rc = RC_OK;
    if (access(setup_text(s, "%s/moat.yaml", c->dir), F_OK) == 0)
        rc = err_set(&s->err, RC_EXISTS,
                     "%s is a server's directory, but this token enrols the client \"%s\"", c->dir,
                     c->j->token.name);
    if (rc == RC_OK)
        rc = profile_check(c->dir, &c->contents, &s->err);
    if (rc == RC_OK && profile_read(&old, c->dir, NULL) == RC_OK) { /* enrolled again */
        c->contents.settings.ca_dir = setup_text(s, "%s", old.settings.ca_dir);
        c->contents.settings.tunnel = setup_text(s, "%s", old.settings.tunnel);
    }
    if (rc == RC_OK)
        return RC_OK;
    setup_advise(s, "The token is still unused. To write the files to another directory, run:");
    setup_advise(
        s, "  %s",
        setup_command(s, "dir", setup_new_dir(s, setup_text(s, "moat-%s", c->j->token.name))));
    return rc;
}

/* ---- The key ---- */

static enum rc pending_failed(struct user_join *c)
{
    enum rc rc = rc_of_errno(errno);
    return err_set(&c->s->err, rc, "cannot write %s: %s", c->pending, rc_text(rc));
}

static enum rc overwrite_pending(struct user_join *c, struct slice text)
{
    bool done = lseek(c->lock, 0, SEEK_SET) == 0 && fd_write_all(c->lock, text) == RC_OK &&
                ftruncate(c->lock, (off_t)text.n) == 0 && fsync(c->lock) == 0;
    return done ? RC_OK : pending_failed(c);
}

static enum rc make_key(struct user_join *c)
{
    struct err *err = &c->s->err;
    AUTO(secret_buf_fini) struct buf pem = {0};
    enum rc rc = atomic_file_make_dir(c->pending_dir, err);
    if (rc != RC_OK)
        return rc;
    c->lock = open(c->pending, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (c->lock < 0)
        return pending_failed(c);
    rc = lock_take(c->lock, c->pending, LOCK_EXCLUSIVE, LOCK_NO_WAIT, err);
    if (rc == RC_LOCKED)
        return err_set(err, RC_LOCKED,
                       "another `moat join` is already using this token for %s; let it finish",
                       c->dir);
    if (rc != RC_OK)
        return rc;
    if (atomic_file_read(c->pending, &pem, NULL) == RC_OK &&
        pki_key_read(buf_slice(&pem), NULL, &c->key, NULL) == RC_OK)
        return RC_OK;
    rc = pki_key_new(PKI_ECDSA, 256, &c->key, err);
    if (rc != RC_OK)
        return rc;
    buf_clear(&pem);
    pki_key_write_pkcs8(c->key, &pem); /* is_enrolled compares it with key.pem */
    return overwrite_pending(c, buf_slice(&pem));
}

/* With `marked`, an earlier command has finished. Otherwise it has at least stored the files. */
static bool is_enrolled(struct user_join *c, bool marked)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(secret_buf_fini) struct buf pending = {0};
    AUTO(secret_buf_fini) struct buf key = {0};
    if (atomic_file_read(c->pending, &pending, NULL) != RC_OK ||
        profile_read(&p, c->dir, NULL) != RC_OK || strcmp(p.settings.user, c->j->token.name) != 0)
        return false;
    if (marked)
        return slice_has_prefix(buf_slice(&pending), SLICE_LIT(USED_MARK));
    return (p.routed || !p.settings.ssh_route) && atomic_file_read(p.key, &key, NULL) == RC_OK &&
           slice_eq(buf_slice(&key), buf_slice(&pending));
}

/* ---- The enrolment ---- */

static bool read_key(struct profile *p, const char *dir, struct buf *key)
{
    return profile_read(p, dir, NULL) == RC_OK && atomic_file_read(p->key, key, NULL) == RC_OK;
}

/* A member has the same key in its own client directory and in the default one. The copies are
 * replaced first, so that an interrupted command finds them again. */
static enum rc replace_copies(struct user_join *c, struct profile_contents contents)
{
    AUTO(pki_list_fini) struct pki_list dirs = {0};
    AUTO(profile_fini) struct profile old = {0};
    AUTO(secret_buf_fini) struct buf old_key = {0};
    enum rc rc = RC_OK;
    if (!c->owner.name && read_key(&old, c->dir, &old_key))
        (void)!renew_list_dirs(&dirs, &(struct err){0});
    for (size_t i = 0; i < dirs.n && rc == RC_OK; i++) {
        AUTO(profile_fini) struct profile p = {0};
        AUTO(secret_buf_fini) struct buf key = {0};
        if (!read_key(&p, dirs.v[i].text, &key) || strcmp(p.dir, c->dir) == 0 ||
            !slice_eq(buf_slice(&key), buf_slice(&old_key)))
            continue;
        setup_say("Also replacing the copy of the former key in %s.", p.dir);
        contents.settings = p.settings;
        rc = profile_write(p.dir, &contents, &c->s->err);
    }
    return rc;
}

static enum rc store_answer(struct user_join *c, const struct message_answer *a)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    struct profile_contents contents = c->contents;
    struct slice *endpoints = arena_alloc(&c->s->arena, a->endpoints.n * sizeof(*endpoints));
    for (size_t i = 0; i < a->endpoints.n; i++)
        endpoints[i] = slice_str(a->endpoints.v[i]);
    pki_key_write_pkcs8(c->key, &key);
    contents.settings.endpoints = endpoints;
    contents.settings.endpoints_n = a->endpoints.n;
    contents.cert = slice_str(a->client_cert);
    contents.key = buf_slice(&key);
    contents.servers = slice_str(a->servers);
    contents.trust = slice_str(a->trust);
    contents.route = slice_str(a->route);
    c->s->changed = true;
    enum rc rc = replace_copies(c, contents);
    return rc == RC_OK ? profile_write(c->dir, &contents, &c->s->err) : rc;
}

static enum rc enrol_at_hub(struct user_join *c)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    struct setup *s = c->s;
    if (check_dir(c) != RC_OK || c->hub->enrol(c->hub, c->pending_ssh) != RC_OK ||
        atomic_file_read(c->pending_ssh, &key, &s->err) != RC_OK)
        return s->err.rc;
    c->contents.ssh_key = arena_copy(&s->arena, buf_slice(&key));
    c->contents.settings.ssh_url = s->options.ssh_url;
    s->options.ssh_id = c->pending_ssh;
    return RC_OK;
}

static bool has_outbound_member(struct user_join *c)
{
    struct pb_member_list_response list;
    if (newcomer_list_members(c->j->newcomer, &c->s->arena, &list, &(struct err){0}) != RC_OK)
        return false;
    for (size_t i = 0; i < list.members_n; i++)
        if (outbound_in_urls(list.members[i].peer_urls, list.members[i].peer_urls_n))
            return true;
    return false;
}

static enum rc enrol(struct user_join *c)
{
    struct joining *j = c->j;
    struct message_answer a;
    if (c->hub && enrol_at_hub(c) != RC_OK)
        return c->s->err.rc;
    enum rc rc =
        joining_connect(j, c->s->options.ssh_url, c->s->options.ssh_id, c->s->options.ssh_hostkey);
    if (rc == RC_OK)
        rc = check_dir(c);
    if (rc == RC_OK)
        rc = make_key(c);
    if (rc == RC_OK)
        rc = newcomer_send_request(j->newcomer, &(struct newcomer_request){.client_key = c->key},
                                   &c->s->err);
    if (rc == RC_OK)
        while ((rc = joining_await(j, &a)) == RC_AGAIN)
            ;
    if (rc == RC_OK)
        rc = store_answer(c, &a);
    c->has_outbound = rc == RC_OK && has_outbound_member(c);
    if (rc == RC_OK) /* without the receipt, the token is withdrawn when it expires */
        (void)!newcomer_send_receipt(j->newcomer, &(struct err){0});
    if (rc == RC_PERMISSION && is_enrolled(c, false)) {
        setup_forget(c->s);
        rc = c->lock < 0 ? make_key(c) : RC_OK;
    }
    return rc == RC_OK ? overwrite_pending(c, SLICE_LIT(USED_MARK)) : rc;
}

/* The list of directories to renew is in the owner's home directory. */
static void keep_renewed(struct user_join *c)
{
    if (c->owner.name) {
        /* NOLINTBEGIN(concurrency-mt-unsafe): the connection and its threads have ended */
        (void)setenv("HOME", c->owner.home, 1);
        (void)unsetenv("XDG_STATE_HOME");
        (void)unsetenv("XDG_CONFIG_HOME");
        (void)unsetenv("MOAT_CLIENT_DIR");
        /* NOLINTEND(concurrency-mt-unsafe) */
    }
    account_enter(&c->owner);
    renew_timer_add_dir(c->dir);
    account_leave(&c->owner);
    if (install_is_needed(c->s) && install_services(c->s) != RC_OK)
        setup_say("Warning: %s", c->s->err.text);
    renew_timer_enable(c->s, c->owner.name ? &c->owner : NULL, c->dir);
}

static const char *yaml_text(struct setup *s, const char *text)
{
    AUTO(buf_fini) struct buf quoted = {0};
    json_quote(&quoted, JSON_GO, slice_str(text));
    return arena_string(&s->arena, buf_slice(&quoted));
}

static enum rc print_usage(struct user_join *c, const char *old_id)
{
    struct setup *s = c->s;
    AUTO(profile_fini) struct profile p = {0};
    const char *hosts = "";
    enum rc rc = profile_read(&p, c->dir, &s->err);
    if (rc != RC_OK)
        return rc;
    const struct url_list local = local_ports_urls(&p, &s->arena);
    bool is_local = p.routed || local.n > 0;
    const struct slice *urls = is_local ? local.v : p.settings.endpoints;
    size_t urls_n = is_local ? local.n : p.settings.endpoints_n;
    for (size_t i = 0; i < (c->hub ? c->hub->listen.n : urls_n); i++) {
        struct slice url = c->hub ? slice_str(c->hub->listen.v[i]) : urls[i];
        (void)url_take_scheme(&url);
        hosts = setup_text(s, "%s%s%s", hosts, i > 0 ? ", " : "",
                           yaml_text(s, arena_string(&s->arena, url)));
    }
    const char *variable =
        c->is_default ? "" : setup_text(s, "MOAT_CLIENT_DIR=%s ", setup_word(s, c->dir));
    setup_say("The user %s is enrolled. %s has cert.pem, key.pem, servers.pem and client.yaml.",
              p.settings.user, c->dir);
    const char *id = output_machine_id(c->dir, &s->arena);
    setup_say("Its machine ID is %s.", id);
    if (*old_id && strcmp(old_id, id) != 0) {
        s->result.replaced = old_id;
        setup_say("This command has replaced an earlier key, without revoking it. If that key is "
                  "not revoked yet, and no member or other client uses it, an administrator should "
                  "run: moat pki revoke --machine %s",
                  old_id);
    }
    setup_say("Try it%s%s:  %smoat ctl member list", c->owner.name ? " as " : "",
              c->owner.name ? c->owner.name : "", variable);
    if (p.routed && !*p.listen)
        setup_say("To use etcdctl or other programs, run: moat join --ssh --listen 12379%s",
                  c->is_default && !c->owner.name
                      ? ""
                      : setup_text(s, " --dir %s", setup_word(s, c->dir)));
    if (!*hosts) {
        if (!p.routed)
            setup_say("Other programs need a tunnel: repeat this command with --listen 12379.");
        return RC_OK;
    }
    setup_say("For etcdctl:  eval \"$(%smoat ctl env)\"", variable);
    setup_say("For Patroni:");
    setup_say("  etcd3:");
    setup_say("    protocol: https");
    setup_say("    hosts: [%s]", hosts);
    if (c->hub || is_local || c->has_outbound)
        setup_say("    use_proxies: true");
    setup_say("    cacert: %s", yaml_text(s, p.servers));
    setup_say("    cert: %s", yaml_text(s, p.cert));
    setup_say("    key: %s", yaml_text(s, p.key));
    return RC_OK;
}

static enum rc open_ports(struct user_join *c, const char *old_id)
{
    setup_forget(c->s);
    if (client_ports_start(c->s, c->dir, &c->runs_as) != RC_OK || print_usage(c, old_id) != RC_OK)
        return c->s->err.rc;
    return client_ports_stay(c->s, c->dir);
}

int join_user(struct joining *j, const char *owner, struct joining_hub *hub)
{
    struct user_join c = {.j = j, .hub = hub, .s = &j->s, .lock = -1};
    enum rc rc = find_owner(&c, owner);
    if (rc == RC_OK)
        rc = choose_dir(&c);
    if (rc == RC_OK && hub)
        rc = hub->check(hub, c.dir, &c.owner);
    if (rc == RC_OK && c.s->options.listen)
        rc = client_ports_find_owner(c.s, c.dir, owner ? &c.owner : NULL, &c.runs_as);
    if (rc == RC_OK && c.s->options.listen)
        rc = client_ports_check(c.s, c.dir, &c.runs_as);
    if (rc != RC_OK || !c.pending)
        return setup_end(c.s, rc);
    const char *old_id = output_machine_id(c.dir, &c.s->arena);
    if (!is_enrolled(&c, true))
        rc = enrol(&c);
    else if (hub && hub->resume)
        rc = hub->resume(hub, c.dir);
    joining_disconnect(j);
    if (rc == RC_OK)
        (void)unlink(c.pending_ssh);
    c.s->result = (struct output){.state = "client", .client_dir = c.dir};
    if (rc == RC_OK && !c.s->options.listen)
        rc = print_usage(&c, old_id);
    if (rc == RC_OK)
        keep_renewed(&c);
    if (c.lock >= 0)
        close(c.lock);
    pki_key_free(c.key);
    if (rc == RC_OK && hub && hub->listen.n > 0)
        rc = hub->start_tunnel(hub, c.dir, &c.owner);
    else if (rc == RC_OK)
        unused_server_retire(c.s);
    if (rc == RC_OK && c.s->options.listen)
        rc = open_ports(&c, old_id);
    return setup_end(c.s, rc);
}

/* ---- Without a token ---- */

static void try_route(const char *const *args, struct buf *failure)
{
    struct err why = {0};
    enum rc rc = renew_switch_route(args[0], strcmp(args[1], "ssh") == 0, &why);
    buf_printf(failure, "%s\n", rc == RC_OK ? "" : why.text);
}

const struct account_job job_try_route = {"try-route", 2, try_route};

/* The trial runs as the owner, whose ssh_config applies from now on. */
static enum rc switch_route(struct user_join *c)
{
    AUTO(buf_fini) struct buf failure = {0};
    if (geteuid() == 0 && account_check_path(&c->runs_as, c->dir, &c->s->err) != RC_OK)
        return c->s->err.rc;
    const char *const args[] = {c->dir, c->s->options.ssh ? "ssh" : "direct"};
    if (!account_job_call(&c->runs_as, &job_try_route, args, &failure))
        return err_set(&c->s->err, RC_IO, "cannot run a process as the owner of %s", c->dir);
    failure.n--; /* the line break */
    c->s->changed = failure.n == 0;
    if (failure.n == 0)
        return RC_OK;
    setup_advise(c->s, "This client still connects as before.");
    return err_set(&c->s->err, RC_CLOSED, "%.*s", (int)failure.n, (const char *)failure.p);
}

int join_user_again(struct joining *j, const char *owner)
{
    AUTO(profile_fini) struct profile p = {0};
    struct user_join c = {.j = j, .s = &j->s};
    const struct setup_options *o = &j->s.options;
    j->token.name = "moat"; /* only for a suggested directory */
    if (find_owner(&c, owner) != RC_OK || choose_dir(&c) != RC_OK)
        return setup_end(c.s, c.s->err.rc);
    enum rc rc = profile_read(&p, c.dir, &c.s->err);
    if (rc == RC_NOT_FOUND)
        setup_advise(c.s,
                     "Nothing has joined here. Give a token from `moat invite`, or the --dir "
                     "of the earlier command. If another account has joined, use that account. "
                     "On a member, use sudo.");
    if (rc == RC_OK)
        rc = client_ports_find_owner(c.s, c.dir, owner ? &c.owner : NULL, &c.runs_as);
    if (rc == RC_OK && o->listen)
        rc = client_ports_check(c.s, c.dir, &c.runs_as);
    if (rc == RC_OK && p.routed != o->ssh)
        rc = switch_route(&c);
    if (rc != RC_OK)
        return setup_end(c.s, rc);
    setup_say("This client %s through the members' sshd.",
              o->ssh ? "connects" : "does not connect");
    if (c.s->changed)
        setup_say("Restart the running moat programs that use %s, such as a backup or a proxy.",
                  c.dir);
    c.s->result = (struct output){.state = "client", .client_dir = c.dir};
    return setup_end(c.s, o->listen ? open_ports(&c, "") : print_usage(&c, ""));
}
