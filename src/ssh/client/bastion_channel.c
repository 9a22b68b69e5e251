/* Opens the SSH channel for one outgoing connection (a "dial").
 *
 * If the SSH URL contains %h, moat logs in to the dialed machine itself. The server there may
 * listen on loopback or only on the dialed address, so the channel has two possible targets.
 * Loopback is tried first, because it needs no name lookup and no firewall or NAT drops it
 * silently. The target that works is remembered, because sshd logs every refusal. */
#include "core/base/mem.h"
#include "ssh/client/bastion_inner.h"
#include "ssh/client/direct.h"

#include <stdio.h>
#include <stdlib.h>

void bastion_notice(const struct bastion *b, const char *host, const char *text)
{
    if (b->env->log)
        log_warn(b->env->log, "ssh.notice", "host", STR(host), "what", STR(text));
    else
        fprintf(stderr, "%s\n", text);
}

void bastion_dial_fail(struct bastion_dial *d, enum rc rc, const char *why)
{
    d->opt.on_fail(d->opt.arg, rc, why);
    free(d);
}

struct layer *bastion_dial_attach(struct bastion_dial *d)
{
    struct layer *layer = d->opt.on_connect(d->opt.arg, NULL, SLICE_LIT("ssh"));
    free(d);
    return layer;
}

/* ---- Choosing the target address ---- */

static bool has_two_targets(const struct bastion_dial *d)
{
    return d->host->bastion->per_host && !d->host->bastion->has_list &&
           !address_host_is_localhost(d->addr.name);
}

/* Find a port in own_name_ports, the ports that were last reached by the host's own name instead of
 * loopback. Return NULL if it is not there. Port 0 finds a free entry. */
static uint16_t *find_port(struct bastion_host *h, uint16_t port)
{
    for (size_t i = 0; i < ARRAY_LEN(h->own_name_ports); i++)
        if (h->own_name_ports[i] == port)
            return &h->own_name_ports[i];
    return NULL;
}

static void remember_target(struct bastion_dial *d, enum bastion_target target)
{
    uint16_t *entry = find_port(d->host, d->addr.port);
    if (!entry)
        entry = find_port(d->host, 0);
    if (entry)
        *entry = target == BASTION_OWN_NAME ? d->addr.port : 0;
}

/* ---- The channel ---- */

static struct layer *on_opened(void *arg, struct ssh_channel *c, const struct address *accepted,
                               const char *note)
{
    struct bastion_dial *d = arg;
    struct bastion *b = d->host->bastion;
    (void)accepted;
    if (b->has_list)
        bastion_listed_note_channel(d->host, NULL);
    if (d->opt.stall_ms != IO_STALL_NEVER)
        ssh_channel_limit_drain(c, d->opt.stall_ms ? d->opt.stall_ms : IO_WRITE_STALL_MS_MAX);
    if (has_two_targets(d)) {
        /* `note` would tell the user that another name for loopback was used. Do not show it here,
         * because moat chose the loopback target, not the user. */
        remember_target(d, d->target);
    } else if (note && !b->noted) {
        AUTO(mem_free_at) char *line = mem_printf("note: %s", note);
        bastion_notice(b, d->host->settings.host->hostname, line);
        b->noted = true;
    }
    return bastion_dial_attach(d);
}

static void open_target(struct bastion_dial *d);

/* Fail a connection after sshd refused both targets: loopback and the dialed address. If sshd
 * prohibited one target and could not connect to the other, report the failure to connect. sshd's
 * rules are then probably right, and the usual cause is that no server is running on that port. */
static void fail_both(struct bastion_dial *d, enum rc rc, const char *why)
{
    char addr[ADDRESS_TEXT_MAX];
    bool is_loopback = d->target == BASTION_LOOPBACK;
    bool reports_last = rc == d->failure.rc ? is_loopback : rc != RC_PERMISSION;
    bool reports_loopback = reports_last == is_loopback;
    AUTO(buf_fini) struct buf text = {0};
    buf_printf(&text, "on %s: %s", d->host->name, reports_last ? why : d->failure.text);
    address_format(&d->addr, addr);
    if (rc != d->failure.rc && reports_loopback)
        buf_printf(&text,
                   "; if the server is running and listens only on %s, add permitopen=\"%s\" to "
                   "this key's line in authorized_keys",
                   addr, addr);
    else if (rc == d->failure.rc && rc != RC_PERMISSION)
        buf_printf(&text, " or %s", addr);
    buf_append_u8(&text, '\0');
    bastion_dial_fail(d, reports_last ? rc : d->failure.rc, (const char *)text.p);
}

/* Fail a connection to a host from the cluster's host list (ssh/client/host_list.h). Whether sshd
 * answered "prohibited" or "connect failed", the usual cause is that the member's server is
 * stopped. */
static void fail_listed(struct bastion_dial *d, bool permitted)
{
    AUTO(mem_free_at)
    char *why =
        mem_printf("Connection refused: sshd on %s %s port %u", d->host->name,
                   permitted ? "finds no server on" : "finds no server that this key may use on",
                   d->addr.port);
    bastion_listed_note_channel(d->host, permitted ? NULL : why);
    bastion_dial_fail(d, RC_CLOSED, why);
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text, const char *why)
{
    struct bastion_dial *d = arg;
    enum rc rc = refusal == SSH_REFUSAL_PROHIBITED ? RC_PERMISSION : RC_CLOSED;
    (void)text;
    d->opening = NULL;
    if (d->host->bastion->has_list && refusal != SSH_REFUSAL_LOST) {
        fail_listed(d, refusal != SSH_REFUSAL_PROHIBITED);
    } else if (!has_two_targets(d) || refusal == SSH_REFUSAL_LOST) {
        bastion_dial_fail(d, rc, why);
    } else if (d->failure.rc != RC_OK) {
        fail_both(d, rc, why);
    } else {
        err_set(&d->failure, rc, "%s", why);
        d->target = d->target == BASTION_LOOPBACK ? BASTION_OWN_NAME : BASTION_LOOPBACK;
        open_target(d);
    }
}

static void open_target(struct bastion_dial *d)
{
    struct address addr = d->addr;
    const struct bastion *b = d->host->bastion;
    if (b->has_list)
        snprintf(addr.name, sizeof(addr.name), "127.0.0.1");
    else if (d->target == BASTION_LOOPBACK)
        snprintf(addr.name, sizeof(addr.name), "localhost");
    d->opening = direct_open(link_session(d->host->link),
                             &(struct direct_options){.addr = addr,
                                                      .names = b->has_list    ? DIRECT_LITERAL
                                                               : b->try_names ? DIRECT_TRY
                                                                              : DIRECT_EXPLAIN,
                                                      .arg = d,
                                                      .opened = on_opened,
                                                      .refused = on_refused});
}

void bastion_dial_open(struct bastion_dial *d)
{
    bool loopback_first = has_two_targets(d) && !find_port(d->host, d->addr.port);
    d->target = loopback_first ? BASTION_LOOPBACK : BASTION_OWN_NAME;
    open_target(d);
}

void bastion_dial_cancel(struct bastion_dial *d)
{
    if (d->opening) {
        direct_cancel(d->opening);
        /* Try loopback first next time: a firewall may be silently dropping connections to the
         * host's own address. */
        remember_target(d, BASTION_LOOPBACK);
    }
    list_remove(&d->item);
    free(d);
}
