/* Runs the event loop for the probe's blocking calls, and collects the server's debug messages,
 * which are the only place where sshd gives the reason for a refused listener. */
#include "access/sshprobe/connection.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

#define KEY_OPTIONS ": key options:" /* sshd's auth_log_authopts */

static void on_ready(void *arg)
{
    ((struct connection *)arg)->ready = true;
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct connection *c = arg;
    (void)rc;
    c->link = NULL;
    if (!c->lost)
        c->lost = mem_strdup(why);
}

static void on_notice(void *arg, const char *line, bool show)
{
    struct connection *c = arg;
    const char *options = strstr(line, KEY_OPTIONS);
    if (show && !c->ready && c->opt->notice)
        c->opt->notice(line);
    if (c->notices.n >= CONNECTION_NOTICES_MAX)
        return;
    buf_printf(&c->notices, "%s\n", line);
    if (options) {
        c->key_line = probe_report_printf(c->report, "%.*s", (int)(options - line), line);
        c->has_command = strstr(options, " command") != NULL;
    }
}

static enum server_kind kind_of(const char *version)
{
    if (slice_has_prefix(slice_str(version), SLICE_LIT("SSH-2.0-moat_")))
        return SERVER_OLD_HUB;
    return strstr(version, "-OpenSSH") ? SERVER_OPENSSH : SERVER_OTHER;
}

enum rc connection_open(struct connection *c, const struct sshprobe_options *opt,
                        struct probe_report *report)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, .notice = on_notice};
    *c = (struct connection){.opt = opt, .report = report, .loop = opt->loop};
    c->keyring = keyring_new();
    c->link = link_open(&(struct link_options){c->loop, opt->host, c->keyring, &ops, c});
    while (!c->ready && !c->lost) /* the link has its own timeouts, which spare prompts */
        (void)connection_wait(c, &c->ready, opt->timeout_ms);
    if (!connection_sync(c)) /* sshd reports the key's options after the login */
        return RC_CLOSED;
    c->kind = kind_of(ssh_session_facts(link_session(c->link))->version);
    return RC_OK;
}

static bool is_closed(void *arg)
{
    return !((struct connection *)arg)->link;
}

void connection_close(struct connection *c)
{
    if (c->link)
        link_close(c->link);
    while (c->link)
        io_loop_run_until(c->loop, IO_DRAIN_MS, is_closed, c);
    keyring_free(c->keyring);
    buf_fini(&c->notices);
    buf_fini(&c->reply);
    free(c->lost);
}

struct waiting {
    struct connection *connection;
    const bool *done;
};

/* sshd holds a small packet back until its previous one is acknowledged (Nagle's algorithm), and
 * the kernel delays that acknowledgment by 40 ms unless there is data to send. */
static void acknowledge(struct connection *c)
{
    struct ssh_session *s = link_session(c->link);
    if (s && ssh_session_facts(s)->bytes_in != c->acknowledged) {
        c->acknowledged = ssh_session_facts(s)->bytes_in;
        ssh_session_send_ignore(s);
    }
}

static bool is_over(void *arg)
{
    const struct waiting *w = arg;
    if (*w->done || w->connection->lost)
        return true;
    acknowledge(w->connection);
    return false;
}

bool connection_wait(struct connection *c, const bool *done, uint32_t ms)
{
    io_loop_run_until(c->loop, ms, is_over, &(struct waiting){c, done});
    return *done;
}

bool connection_await(struct connection *c, const bool *done)
{
    if (!connection_wait(c, done, c->opt->timeout_ms) && !c->lost)
        c->lost = mem_printf("the server did not reply within %g s; raise --command-timeout",
                             c->opt->timeout_ms / 1000.0);
    return *done;
}

static void on_reply(void *arg, enum rc rc, struct slice body)
{
    struct connection *c = arg;
    c->replied = true;
    c->reply_rc = rc;
    buf_append_slice(&c->reply, body);
}

enum rc connection_request(struct connection *c, const struct ssh_request *request,
                           const struct ssh_request *undo)
{
    if (c->lost)
        return RC_CLOSED;
    c->replied = false;
    buf_clear(&c->reply);
    buf_clear(&c->notices);
    ssh_request_send(link_session(c->link), request, on_reply, c);
    if (undo)
        ssh_request_send(link_session(c->link), undo, NULL, NULL);
    return connection_await(c, &c->replied) && !c->lost ? c->reply_rc : RC_CLOSED;
}

bool connection_sync(struct connection *c)
{
    return connection_request(c, &(struct ssh_request){SSH_REQUEST_PROBE}, NULL) != RC_CLOSED;
}

bool connection_noticed(const struct connection *c, const char *text)
{
    return c->notices.n > 0 && memmem(c->notices.p, c->notices.n, text, strlen(text));
}

static struct layer *on_opened(void *arg, struct ssh_channel *channel)
{
    struct opening *o = arg;
    o->answered = o->accepted = true;
    return o->opened ? o->opened(o->arg, channel) : NULL;
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    struct opening *o = arg;
    o->answered = true;
    o->refusal = refusal;
    snprintf(o->text, sizeof(o->text), "%s", text);
}

void connection_channel(struct connection *c, const struct ssh_open *open, uint32_t connect_ms,
                        struct opening *o)
{
    static const struct ssh_opener opener = {on_opened, on_refused};
    if (c->lost)
        return;
    struct ssh_channel *channel = ssh_channel_open(link_session(c->link), open, &opener, o);
    (void)connection_sync(c);
    if (!connection_wait(c, &o->answered, connect_ms))
        ssh_channel_cancel(channel);
}

struct outcome connection_lost(struct connection *c)
{
    return (struct outcome){OUTCOME_UNKNOWN, probe_report_printf(c->report, "%s", c->lost)};
}
