#include "ssh/client/bastion.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "net/io/child.h"
#include "net/io/dial.h"
#include "ssh/client/direct.h"
#include "ssh/client/link.h"
#include "ssh/proto/private.h"

#include <stdio.h>
#include <stdlib.h>

struct bastion {
    struct io_route route;
    struct bastion_options opt;
    struct io_loop *loop;
    struct env *env;
    struct arena arena;
    struct sshconf_texts command; /* its words, without the address; none: our own client */
    struct sshconf_host *host;
    struct keyring *keyring;
    struct link *link;
    struct list waiting; /* attempts, for the session */
    struct timer soon;   /* to look at them */
    struct err failure;  /* of the last link */
    uint64_t rested_ns;
    bool noted; /* that another name is used */
    bool draining;
};

/* A dial. */
struct attempt {
    struct list item;
    struct bastion *bastion;
    struct io_dial_options opt;
    struct address addr;
    bool possible;
    struct direct *opening;
};

static void log_notice(const struct bastion *b, const char *text)
{
    if (b->env->log)
        log_warn(b->env->log, "ssh.notice", "host", STR(b->host->hostname), "what", STR(text));
    else
        fprintf(stderr, "%s\n", text);
}

/* Several lines as one sentence. */
static enum rc join_lines(struct err *err, enum rc rc, struct slice lines)
{
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < lines.n; i++) {
        uint8_t last = text.n > 0 ? text.p[text.n - 1] : ' ';
        if (lines.p[i] == '\n')
            buf_append_str(&text, last == '.' || last == ':' ? " " : "; ");
        else if (lines.p[i] != ' ' || last != ' ')
            buf_append_u8(&text, lines.p[i]);
    }
    return err_set(err, rc, "%.*s", (int)text.n, (const char *)text.p);
}

/* ---- Attempts ---- */

static void fail(struct attempt *p, enum rc rc, const char *why)
{
    p->opt.on_fail(p->opt.arg, rc, why);
    free(p);
}

static struct layer *attach_attempt(struct attempt *p)
{
    struct layer *layer = p->opt.on_connect(p->opt.arg, NULL, SLICE_LIT("ssh"));
    free(p);
    return layer;
}

static struct layer *on_opened(void *arg, struct ssh_channel *c, const struct address *accepted,
                               const char *note)
{
    struct bastion *b = ((struct attempt *)arg)->bastion;
    (void)c;
    (void)accepted;
    if (note && !b->noted) {
        AUTO(mem_free_at) char *line = mem_printf("note: %s", note);
        log_notice(b, line);
        b->noted = true;
    }
    return attach_attempt(arg);
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text, const char *why)
{
    (void)text;
    fail(arg, refusal == SSH_REFUSAL_PROHIBITED ? RC_PERMISSION : RC_CLOSED, why);
}

static struct layer *on_started(void *arg, struct io_conn *c)
{
    (void)c;
    return attach_attempt(arg);
}

static void run_command(struct bastion *b, struct attempt *p)
{
    char addr[ADDRESS_TEXT_MAX];
    struct err err = {0};
    AUTO(mem_free_at) const char **argv = mem_calloc(b->command.n + 2, sizeof(*argv));
    memcpy(argv, b->command.at, b->command.n * sizeof(*argv));
    argv[b->command.n] = argv[b->command.n - 1]; /* the host stands last */
    argv[b->command.n - 1] = p->addr.is_path ? p->addr.name : address_format(&p->addr, addr);
    if (io_child_start(b->loop, argv, on_started, p, &err) != RC_OK)
        fail(p, err.rc, err.text);
}

/* Send on all that wait now, or fail them if there is no way. */
static void release(struct bastion *b)
{
    struct list all;
    list_init(&all);
    list_move_all(&all, &b->waiting);
    for (struct list *item; (item = list_pop(&all));) {
        struct attempt *p = CONTAINER_OF(item, struct attempt, item);
        if (!p->possible)
            fail(p, RC_INVALID, "an address reached through SSH needs a host and a numeric port");
        else if (b->command.n > 0)
            run_command(b, p);
        else if (!b->link)
            fail(p, b->failure.rc, b->failure.text);
        else
            p->opening = direct_open(
                link_session(b->link),
                &(struct direct_options){.addr = p->addr,
                                         .names = b->opt.try_names ? DIRECT_TRY : DIRECT_EXPLAIN,
                                         .arg = p,
                                         .opened = on_opened,
                                         .refused = on_refused});
    }
}

/* ---- The session ---- */

static void on_ready(void *arg)
{
    struct bastion *b = arg;
    b->failure = (struct err){0};
    release(b);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct bastion *b = arg;
    bool was_ready = link_session(b->link);
    if (rc == RC_FOREIGN && b->failure.rc != rc) /* a page, which is shown once */
        log_notice(b, why);
    b->link = NULL;
    b->failure = (struct err){0};
    if (rc == RC_FOREIGN)
        err_set(&b->failure, rc, "ssh: handshake failed: the key of %s is not trusted",
                b->host->hostname);
    else
        join_lines(&b->failure, rc, slice_str(why));
    if (rc == RC_FOREIGN || rc == RC_PERMISSION)
        b->rested_ns = env_now_ns(b->env) + (uint64_t)BASTION_BACKOFF_MS * NS_PER_MS;
    if (!was_ready)
        release(b);
}

static void on_notice(void *arg, const char *line, bool show)
{
    if (show)
        log_notice(arg, line);
}

static void log_in(struct bastion *b)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, .notice = on_notice};
    b->link = link_open(&(struct link_options){b->loop, b->host, b->keyring, &ops, b});
}

static void on_soon(struct timer *t)
{
    struct bastion *b = CONTAINER_OF(t, struct bastion, soon);
    if (b->draining && b->link)
        link_close(b->link);
    if (b->draining || list_empty(&b->waiting))
        return;
    if (b->host && !b->link && env_now_ns(b->env) >= b->rested_ns)
        log_in(b);
    if (!b->link || link_session(b->link))
        release(b);
}

/* ---- The route ---- */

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

static void *route_dial(struct io_route *r, const struct io_dial_options *opt)
{
    struct attempt *p = mem_alloc(sizeof(*p));
    *p = (struct attempt){.bastion = bastion_of(r), .opt = *opt};
    p->possible = address_from(opt, &p->addr);
    list_add_tail(&bastion_of(r)->waiting, &p->item);
    env_after(bastion_of(r)->env, &bastion_of(r)->soon, 0);
    return p;
}

static void route_cancel(void *attempt)
{
    struct attempt *p = attempt;
    if (p->opening)
        direct_cancel(p->opening);
    list_remove(&p->item);
    free(p);
}

/* After this turn, in which the channels send their last words. */
static void route_drain(struct io_route *r)
{
    bastion_of(r)->draining = true;
    env_after(bastion_of(r)->env, &bastion_of(r)->soon, 0);
}

static void route_free(struct io_route *r)
{
    struct bastion *b = bastion_of(r);
    timer_stop(b->env->timers, &b->soon);
    keyring_free(b->keyring);
    arena_fini(&b->arena);
    free(b);
}

/* ---- From outside ---- */

struct bastion_options bastion_options_of(const struct flag_values *flags)
{
    const char *url = flag_string(flags, "ssh-url");
    /* Who gives any of these expects SSH, and must not be connected without it. */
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

/* Only the command is read by the shell. What the URL leaves open, ssh's settings decide. */
static enum rc prepare_command(struct bastion *b, struct err *err)
{
    AUTO(mem_free_at) char *line = mem_printf("exec %s \"$@\"", b->opt.command);
    struct host_url url;
    const char *hostkey;
    char port[8];
    if (tunnel_url_parse(&b->opt.url, &b->arena, &url, &hostkey, err) != RC_OK)
        return RC_INVALID;
    if (hostkey)
        return err_set(err, RC_INVALID,
                       "--ssh-command cannot verify a host key given with --ssh-hostkey or "
                       "?hostkey=; add the key to that program's known_hosts file instead");
    snprintf(port, sizeof(port), "%u", url.addr.port);
    add_pair(b, "/bin/sh", "-c");
    add_pair(b, line, "--ssh-command");
    add_pair(b, "-l", url.user);
    add_pair(b, "-p", url.addr.port ? port : NULL);
    add_pair(b, "-i", b->opt.url.id);
    add_pair(b, "-W", url.addr.name);
    return RC_OK;
}

static bool is_unlocked(const char *path)
{
    AUTO(secret_buf_fini) struct buf text = {0};
    struct pki_key *key = NULL;
    bool usable = atomic_file_read(path, &text, NULL) == RC_OK &&
                  ssh_private_read(buf_slice(&text), NULL, &key, NULL) == RC_OK;
    pki_key_free(key);
    return usable;
}

/* Without any key no server need be troubled. */
static enum rc prepare_client(struct bastion *b, struct err *err)
{
    AUTO(buf_fini) struct buf why = {0};
    if (tunnel_url_resolve(&b->opt.url, NULL, &b->arena, &b->host, err) != RC_OK)
        return RC_INVALID;
    b->host->batch_mode = b->opt.unattended;
    /* The loop stands still while an agent is asked, so a server asks none without need. */
    if (b->opt.unattended && b->host->identities_only && is_unlocked(b->host->identity_files.at[0]))
        b->host->agent = NULL;
    b->keyring = keyring_new();
    struct keyring_offer *offer =
        keyring_offer_new(b->keyring, &(struct keyring_options){.host = b->host});
    if (keyring_offer_key(offer, 0).n == 0)
        keyring_offer_explain(offer, NULL, false, &why);
    keyring_offer_free(offer);
    return why.n == 0 ? RC_OK : join_lines(err, RC_PERMISSION, buf_slice(&why));
}

enum rc bastion_open(struct io_loop *loop, const struct bastion_options *opt, struct err *err)
{
    if (!opt->url.url)
        return RC_OK;
    if (!*opt->url.url)
        return err_set(err, RC_INVALID,
                       "SSH options were given without an SSH host; add --ssh-url=USER@HOST");
    struct bastion *b = mem_alloc(sizeof(*b));
    *b = (struct bastion){.route = {route_dial, route_cancel, route_drain, route_free},
                          .opt = *opt,
                          .loop = loop,
                          .env = io_loop_env(loop),
                          .soon.fire = on_soon};
    list_init(&b->waiting);
    io_dial_set_route(loop, &b->route);
    if (opt->command && *opt->command)
        return prepare_command(b, err);
    enum rc rc = prepare_client(b, err);
    if (rc != RC_OK || opt->unattended)
        return rc;
    log_in(b); /* now, so that a passphrase is not typed against a call's deadline */
    while (b->link && !link_session(b->link))
        (void)io_loop_wait(loop, TIMERS_NEVER, -1);
    return b->link ? RC_OK : err_set(err, b->failure.rc, "%s", b->failure.text);
}
