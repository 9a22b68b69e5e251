#include "ssh/client/bastion.h"

#include "core/base/mem.h"
#include "core/text/host_pattern.h"
#include "net/io/address.h"
#include "net/io/child.h"
#include "ssh/client/bastion_inner.h"
#include "ssh/client/host_list.h"
#include "ssh/client/pause.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* ---- Connections that need no SSH session ---- */

static struct layer *on_started(void *arg, struct io_conn *c)
{
    (void)c;
    return bastion_dial_attach(arg);
}

/* Run --ssh-command to make one outgoing connection. The command does not report whether its SSH
 * channel was opened, so there is no fallback to a second target address. */
static void run_command(struct bastion *b, struct bastion_dial *d)
{
    char text[ADDRESS_TEXT_MAX];
    struct address addr = d->addr;
    struct err err = {0};
    AUTO(mem_free_at) const char **argv = mem_calloc(b->command.n + 3, sizeof(*argv));
    if (b->per_host && !address_host_is_localhost(addr.name))
        snprintf(addr.name, sizeof(addr.name), "localhost");
    memcpy(argv, b->command.at, b->command.n * sizeof(*argv));
    argv[b->command.n] = addr.is_path ? addr.name : address_format(&addr, text);
    argv[b->command.n + 1] = d->ssh_host;
    if (io_child_start(b->loop, argv, on_started, d, &err) != RC_OK)
        bastion_dial_fail(d, err.rc, err.text);
}

static void on_soon(struct timer *t)
{
    struct bastion *b = CONTAINER_OF(t, struct bastion, soon);
    struct list all;
    if (b->draining) {
        list_each (item, &b->hosts)
            if (CONTAINER_OF(item, struct bastion_host, item)->link)
                link_close(CONTAINER_OF(item, struct bastion_host, item)->link);
        return;
    }
    list_init(&all);
    list_move_all(&all, &b->deferred);
    for (struct list *item; (item = list_pop(&all));) {
        struct bastion_dial *d = CONTAINER_OF(item, struct bastion_dial, item);
        if (d->failure.rc != RC_OK)
            bastion_dial_fail(d, d->failure.rc, d->failure.text);
        else
            run_command(b, d);
    }
}

/* ---- The io_route callbacks ---- */

static struct bastion *bastion_of(struct io_route *r)
{
    return CONTAINER_OF(r, struct bastion, route);
}

static bool address_from(const struct io_dial_options *opt, struct address *out)
{
    char *end;
    if (opt->path)
        return address_set(slice_str(opt->path), 0, true, out);
    unsigned long port = strtoul(opt->port, &end, 10);
    return !*end && port > 0 && port <= UINT16_MAX &&
           address_set(slice_str(*opt->host ? opt->host : "localhost"), (uint32_t)port, false, out);
}

static enum rc choose_ssh_host(const struct bastion *b, struct bastion_dial *d)
{
    if (!address_from(&d->opt, &d->addr))
        return err_set(&d->failure, RC_INVALID,
                       "an address reached through SSH needs a host and a numeric port");
    if (!b->per_host) {
        memcpy(d->ssh_host, b->parts.addr.name, sizeof(d->ssh_host));
        return RC_OK;
    }
    if (d->addr.is_path)
        return err_set(&d->failure, RC_INVALID,
                       "a Unix socket has no host to replace %%h: name the SSH host in --ssh-url");
    return host_pattern_expand(b->parts.addr.name, d->addr.name, d->ssh_host, &d->failure);
}

static struct bastion_host *find_host(struct bastion *b, struct bastion_dial *d)
{
    list_each (item, &b->hosts) {
        struct bastion_host *h = CONTAINER_OF(item, struct bastion_host, item);
        if (strcasecmp(h->name, d->ssh_host) == 0)
            return h;
    }
    if (b->host_count < BASTION_HOSTS_MAX)
        return bastion_host_new(b, d->ssh_host);
    err_set(&d->failure, RC_LIMIT, "cannot log in at %s: %u SSH hosts are already in use",
            d->ssh_host, BASTION_HOSTS_MAX);
    return NULL;
}

/* Return NULL, and set d->failure, if the dial's SSH host must not be contacted. An untrusted host
 * key is no final failure, because the list of hosts may be renewed. */
static struct bastion_host *admit_host(struct bastion *b, struct bastion_dial *d)
{
    const char *why = b->avoid ? b->avoid(b->avoid_arg, d->ssh_host) : NULL;
    if (why) {
        err_set(&d->failure, RC_CLOSED, "%s", why);
        return NULL;
    }
    struct bastion_host *h = find_host(b, d);
    if (!h || !b->one_attempt || h->failure.rc == RC_OK || h->failure.rc == RC_FOREIGN)
        return h;
    d->failure = h->failure;
    return NULL;
}

static void *route_dial(struct io_route *r, const struct io_dial_options *opt)
{
    struct bastion *b = bastion_of(r);
    struct bastion_dial *d = mem_alloc(sizeof(*d));
    *d = (struct bastion_dial){.opt = *opt};
    if (opt->address && !b->has_list) /* only a list of hosts has the key for the name */
        d->opt.host = opt->address;
    bool needs_session = choose_ssh_host(b, d) == RC_OK && b->command.n == 0;
    struct bastion_host *h = needs_session ? admit_host(b, d) : NULL;
    if (h) {
        snprintf(h->address, sizeof(h->address), "%s", opt->address ? opt->address : "");
        bastion_host_dial(h, d);
    } else {
        list_add_tail(&b->deferred, &d->item);
        env_after(b->env, &b->soon, 0);
    }
    return d;
}

static bool is_this_machine(const char *host)
{
    return io_host_is_localhost(host) || io_ip_is_own(host);
}

static void route_cancel(void *attempt)
{
    bastion_dial_cancel(attempt);
}

static const char *route_delay(const void *attempt)
{
    const struct bastion_dial *d = attempt;
    if (!d->host)
        return NULL;
    if (d->opening)
        return "the SSH server has not connected to the port yet";
    return d->host->resolving
               ? "ssh_config is still being read (Match exec, CanonicalizeHostname)"
               : "the SSH server has not answered, or the SSH login has not finished";
}

static void route_note_return(struct io_route *r, const char *host, bool restarted)
{
    struct bastion *b = bastion_of(r);
    char name[ADDRESS_NAME_MAX];
    if (!b->per_host || host_pattern_expand(b->parts.addr.name, host, name, NULL) != RC_OK)
        return;
    pause_wake(b->env, name, restarted ? SSH_SIGN_CHANGED : SSH_SIGN_RUNNING);
    list_each (item, &b->hosts)
        if (strcasecmp(CONTAINER_OF(item, struct bastion_host, item)->name, name) == 0)
            bastion_host_hurry(CONTAINER_OF(item, struct bastion_host, item));
}

/* Close the sessions after this loop iteration, so that the channels can send their remaining data
 * first. */
static void route_drain(struct io_route *r)
{
    bastion_of(r)->draining = true;
    env_after(bastion_of(r)->env, &bastion_of(r)->soon, 0);
}

static void route_free(struct io_route *r)
{
    struct bastion *b = bastion_of(r);
    timer_stop(b->env->timers, &b->soon);
    bastion_refresh_fini(b);
    while (!list_empty(&b->hosts))
        bastion_host_free(CONTAINER_OF(b->hosts.next, struct bastion_host, item));
    keyring_free(b->keyring);
    arena_fini(&b->arena);
    free(b);
}

/* ---- Public functions ---- */

struct bastion_options bastion_options_of(const struct flag_values *flags)
{
    const char *url = flag_string(flags, "ssh-url");
    /* A user who passes any of these flags expects SSH, so never fall back to a direct
     * connection. */
    bool wanted = *url || flag_changed(flags, "ssh-url") || flag_changed(flags, "ssh-hostkey") ||
                  flag_changed(flags, "ssh-id") || flag_changed(flags, "ssh-command");
    return (struct bastion_options){.url = {wanted ? url : NULL, flag_string(flags, "ssh-hostkey"),
                                            flag_string(flags, "ssh-id")},
                                    .command = flag_string(flags, "ssh-command"),
                                    .try_names = flag_bool(flags, "ssh-try-loopback-names")};
}

static void add_pair(struct bastion *b, const char *name, const char *value)
{
    if (!value || !*value)
        return;
    sshconf_texts_add(&b->command, &b->arena, name);
    sshconf_texts_add(&b->command, &b->arena, value);
}

/* Build the argument list for --ssh-command. The shell interprets only the command, not the
 * appended arguments. Settings that the URL omits come from ssh's own configuration. */
static enum rc prepare_command(struct bastion *b, const char *command, const char *hostkey,
                               struct err *err)
{
    AUTO(mem_free_at) char *line = mem_printf("exec %s \"$@\"", command);
    char port[8];
    if (hostkey)
        return err_set(err, RC_INVALID,
                       "--ssh-command cannot verify a host key given with --ssh-hostkey or "
                       "?hostkey=; add the key to that program's known_hosts file instead");
    snprintf(port, sizeof(port), "%u", b->parts.addr.port);
    add_pair(b, "/bin/sh", "-c");
    add_pair(b, line, "--ssh-command");
    add_pair(b, "-l", b->parts.user);
    add_pair(b, "-p", b->parts.addr.port ? port : NULL);
    add_pair(b, "-i", b->url.id);
    sshconf_texts_add(&b->command, &b->arena, "-W");
    return RC_OK;
}

/* Fail early, without contacting a server, if no usable key exists. */
static enum rc check_keys(struct bastion *b, struct sshconf_host *host, struct err *err)
{
    AUTO(buf_fini) struct buf why = {0};
    if (b->unattended)
        bastion_settings_unattend(host);
    struct keyring_offer *offer =
        keyring_offer_new(b->keyring, &(struct keyring_options){.host = host});
    /* Ask for the key's passphrase now. If the prompt appeared during a login, the user's typing
     * time would count against an RPC's deadline. */
    if (b->per_host && !b->unattended)
        keyring_offer_unlock_first(offer);
    if (keyring_offer_key(offer, 0).n == 0)
        keyring_offer_explain(offer, NULL, false, &why);
    keyring_offer_free(offer);
    return why.n == 0 ? RC_OK : bastion_join_lines(err, RC_PERMISSION, buf_slice(&why));
}

/* Prepare for an SSH URL with %h, where each dialed host is its own SSH host. The user's key can be
 * checked in advance only if --ssh-id names it. Otherwise ssh_config may choose a different key for
 * each host, and the hosts are not known yet. */
static enum rc prepare_per_host(struct bastion *b, struct err *err)
{
    const struct tunnel_url any = {.url = "localhost", .id = b->url.id};
    struct sshconf_host *host;
    if (!*any.id || b->has_list)
        return RC_OK;
    if (tunnel_url_resolve(&any, NULL, &b->arena, &host, err) != RC_OK)
        return RC_INVALID;
    return check_keys(b, host, err);
}

static enum rc prepare_one_host(struct bastion *b, struct err *err)
{
    struct bastion_host *h = bastion_host_new(b, b->parts.addr.name);
    if (tunnel_url_resolve(&b->url, NULL, &h->settings.arena, &h->settings.host, err) != RC_OK)
        return RC_INVALID;
    enum rc rc = check_keys(b, h->settings.host, err);
    if (rc != RC_OK || b->unattended)
        return rc;
    /* Log in now, before any RPC starts, so that a passphrase prompt does not count against an
     * RPC's deadline. */
    bastion_host_log_in(h);
    while (h->link && !link_session(h->link))
        (void)io_loop_wait(b->loop, TIMERS_NEVER, -1);
    /* During a pause after successful logins, the first dial logs in. */
    return h->link || h->failure.rc == RC_OK ? RC_OK
                                             : err_set(err, h->failure.rc, "%s", h->failure.text);
}

enum rc bastion_open(struct io_loop *loop, const struct bastion_options *opt, struct err *err)
{
    const char *hostkey;
    if (!opt->url.url)
        return RC_OK;
    if (!*opt->url.url)
        return err_set(err, RC_INVALID,
                       "SSH options were given without an SSH host; add --ssh-url=USER@HOST");
    struct bastion *b = mem_alloc(sizeof(*b));
    *b = (struct bastion){.route = {route_dial, route_cancel, route_drain, route_free, route_delay,
                                    .note_return = route_note_return},
                          .loop = loop,
                          .env = io_loop_env(loop),
                          .try_names = opt->try_names,
                          .unattended = opt->unattended,
                          .keyring = keyring_new(),
                          .soon.fire = on_soon};
    b->url = tunnel_url_copy(&opt->url, &b->arena);
    list_init(&b->hosts);
    list_init(&b->deferred);
    io_dial_set_route(loop, &b->route);
    if (tunnel_url_parse(&b->url, &b->arena, &b->parts, &hostkey, err) != RC_OK)
        return RC_INVALID;
    b->per_host = host_pattern_has_host(b->parts.addr.name);
    b->has_list = host_list_is_named(&b->url);
    b->accepts_unlisted = opt->accepts_unlisted;
    b->is_member = opt->is_member;
    b->fails_over = opt->fails_over;
    b->one_attempt = opt->one_attempt;
    b->avoid = opt->avoid;
    b->avoid_arg = opt->avoid_arg;
    b->notes = opt->notes;
    b->notes.dir = opt->notes.dir ? arena_string(&b->arena, slice_str(opt->notes.dir)) : NULL;
    if (opt->refresh)
        bastion_refresh_init(b, opt);
    if (b->has_list && !opt->also_local)
        b->route.skips = is_this_machine;
    if (opt->command && *opt->command)
        return prepare_command(b, opt->command, hostkey, err);
    return b->per_host ? prepare_per_host(b, err) : prepare_one_host(b, err);
}
