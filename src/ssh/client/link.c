/* A link is one connection to an SSH host. It first opens a stream to the host and then logs in
 * over that stream. At any time it waits for exactly one operation: a TCP connect, a proxy
 * handshake, the login to a jump host, a channel through the jump host, or its own SSH session.
 * Giving up cancels that operation, and the link closes when the operation has ended. */
#include "ssh/client/link.h"

#include "core/base/mem.h"
#include "core/text/url_split.h"
#include "net/io/child.h"
#include "net/io/dial.h"
#include "net/io/transit.h"
#include "net/stream/proxy_connect.h"
#include "ssh/client/direct.h"
#include "ssh/client/hostkey.h"
#include "ssh/client/link_end.h"
#include "ssh/config/shell.h"
#include "ssh/proto/client.h"
#include "ssh/proto/request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define LOOK_S 5u /* seconds between checks whether a connection step has timed out */

struct link {
    /* If this link connects to a jump host, another link uses it. When that other link ends, it
     * sets this link's opt.ops to NULL. */
    struct link_options opt;
    struct env *env;
    struct address addr;
    struct proxy_connect_url proxy;
    char from[ADDRESS_NAME_MAX]; /* the address of BindInterface */
    char peer[ADDRESS_TEXT_MAX]; /* the server's address and port; "" through a proxy */
    struct io_dial *dial;
    struct link *jump;
    struct direct *opening;
    struct io_conn *conn; /* NULL if the stream is a jump host's channel */
    struct ssh_session *session;
    struct hostkey_verifier *hostkey_verifier;
    struct keyring_offer *offer; /* set from host key verification until the login completes */
    struct buf user_key;         /* the user key of the latest signing attempt */
    struct timer timer;          /* checks for a timeout, or closes the link once `why` is set */
    uint64_t step_ns;            /* when the current step of connecting or logging in began */
    bool greeted;                /* the server's version string had arrived at the last check */
    bool ready;
    bool is_booting; /* the host has said that it is booting or shutting down */
    struct link_outcome outcome;
    enum rc rc; /* the first error that ended the link */
    char *why;  /* text for `rc`; NULL while the link has not failed */
};

static uint32_t ms_of(uint32_t s)
{
    return s < UINT32_MAX / 1000 ? s * 1000 : UINT32_MAX;
}

static void on_notice(void *arg, const char *line, bool show)
{
    struct link *l = arg;
    l->is_booting |= show && link_end_is_boot_notice(line);
    if (l->opt.ops && l->opt.ops->notice)
        l->opt.ops->notice(l->opt.arg, line, show);
}

/* debug(), give_up() and finish() take ownership of the text passed to them. */
static void debug(struct link *l, char *line)
{
    on_notice(l, line, false);
    free(line);
}

/* ---- Closing the link ---- */

static void give_up(struct link *l, enum rc rc, char *why)
{
    if (l->why) {
        free(why);
        return;
    }
    l->rc = rc;
    l->why = why;
    env_after(l->env, &l->timer, 0);
}

/* Notify the owner and free the link. Call this only when the pending operation has ended. */
static void finish(struct link *l, enum rc rc, char *why)
{
    give_up(l, rc, why);
    if (l->jump) {
        l->jump->opt.ops = NULL;
        give_up(l->jump, RC_CANCELED,
                mem_strdup("the connection to the jump host is not needed any more"));
    }
    hostkey_free(l->hostkey_verifier);
    keyring_offer_free(l->offer);
    if (l->opt.ops)
        l->opt.ops->closed(l->opt.arg, l->rc, l->why);
    timer_stop(l->env->timers, &l->timer);
    buf_fini(&l->user_key);
    free(l->why);
    free(l);
}

static char *connect_error(const struct link *l, const char *why)
{
    char proxy[ADDRESS_TEXT_MAX];
    if (l->opt.host->proxy_url)
        return mem_printf("ssh: connect to host %s port %u: proxy %s: %s", l->addr.name,
                          l->addr.port, address_format(&l->proxy.addr, proxy), why);
    return mem_printf("ssh: connect to host %s port %u: %s", l->addr.name, l->addr.port, why);
}

static char *too_late(const struct link *l)
{
    if (!l->session)
        return connect_error(l, "Connection timed out");
    bool greeted = *ssh_session_facts(l->session)->version;
    return mem_printf("%sConnection to %s port %u timed out",
                      greeted ? "" : "Connection timed out during banner exchange\n", l->addr.name,
                      l->addr.port);
}

static struct transit on_transit(void *arg)
{
    const struct link *l = arg;
    if (l->conn)
        return io_conn_transit(l->conn);
    return l->jump && l->jump->ready ? ssh_session_transit(l->jump->session) : (struct transit){0};
}

static void on_acknowledge(void *arg)
{
    const struct link *l = arg;
    if (l->conn)
        io_conn_acknowledge(l->conn);
}

static uint32_t step_limit_s(struct link *l)
{
    const struct sshconf_host *host = l->opt.host;
    if (l->offer) /* The key exchange is over. As in ssh, ConnectTimeout no longer applies. */
        return on_transit(l).failing ? LINK_STEP_S : LINK_ANSWER_S;
    if (host->connect_timeout_s > 0)
        return host->connect_timeout_s;
    if (!l->session && l->opt.dial_timeout_s > 0)
        return l->opt.dial_timeout_s;
    if (l->opening && address_needs_lookup(&l->addr))
        return LINK_ANSWER_S;
    return l->session && host->proxy_command && !host->jump && !l->greeted ? LINK_SIGN_ON_S
                                                                           : LINK_STEP_S;
}

static void check_step_timeout(struct link *l)
{
    uint64_t now_ns = env_now_ns(l->env);
    const struct ssh_facts *facts = l->session ? ssh_session_facts(l->session) : NULL;
    if (facts && *facts->version && !l->greeted && l->opt.host->connect_timeout_s == 0) {
        /* The server's version string has arrived. Restart the timeout for the key exchange. */
        l->greeted = true;
        l->step_ns = now_ns;
    }
    uint64_t until_ns = l->step_ns + (uint64_t)step_limit_s(l) * NS_PER_S;
    uint64_t look_ns = now_ns + (uint64_t)LOOK_S * NS_PER_S;
    if (now_ns >= until_ns) {
        if (l->dial)
            l->outcome.result = SSH_ATTEMPT_UNANSWERED;
        give_up(l, RC_TIMEOUT, too_late(l));
        return;
    }
    timer_start(l->env->timers, &l->timer, look_ns < until_ns ? look_ns : until_ns);
}

static void on_timer(struct timer *t)
{
    struct link *l = CONTAINER_OF(t, struct link, timer);
    if (!l->why) {
        if (l->offer)
            ssh_session_send_ignore(l->session);
        check_step_timeout(l);
    } else if (l->session) {
        link_close(l);
    } else if (l->conn) {
        io_conn_abort(l->conn);
    } else if (l->jump && !l->jump->ready) {
        link_close(l->jump);
    } else {
        if (l->dial)
            io_dial_cancel(l->dial);
        if (l->opening)
            direct_cancel(l->opening);
        finish(l, l->rc, NULL);
    }
}

static void begin_step(struct link *l)
{
    l->step_ns = env_now_ns(l->env);
    if (!l->why)
        check_step_timeout(l);
}

/* ---- The session ---- */

static void note_greeting(struct link *l)
{
    char ip[ADDRESS_TEXT_MAX];
    struct slice host = url_split_host(slice_str(l->peer)).name;
    if (!*ssh_session_facts(l->session)->version)
        return;
    snprintf(ip, sizeof(ip), "%.*s", (int)host.n, (const char *)host.p);
    l->outcome.is_greeted = true;
    /* ufw and fail2ban ignore a machine's connections to itself. */
    if (io_ip_is_own(ip))
        l->outcome.host = SSH_HOST_EXEMPT;
    else if (ssh_client_denial(l->session).is_hub)
        l->outcome.host = SSH_HOST_HUB;
}

static void on_ordered(void *arg, const char *algorithms)
{
    struct link *l = arg;
    struct ssh_offer offer = l->opt.host->offer;
    if (l->why)
        return;
    offer.host_keys = algorithms;
    ssh_client_offer(l->session, &offer);
    begin_step(l);
}

static void on_verdict(void *arg, const char *refusal)
{
    struct link *l = arg;
    if (refusal)
        give_up(l, RC_FOREIGN, mem_strdup(refusal));
    if (l->why)
        return;
    const struct ssh_binding binding = ssh_client_binding(l->session);
    l->offer = keyring_offer_new(l->opt.keyring,
                                 &(struct keyring_options){l->opt.host, on_notice, l, &binding});
    begin_step(l);
    ssh_client_trust(l->session);
}

static void on_host_key(void *arg, struct slice blob)
{
    struct link *l = arg;
    const struct ssh_facts *facts = ssh_session_facts(l->session);
    note_greeting(l);
    debug(l, mem_printf("Remote version %s", facts->version));
    debug(l, mem_printf("kex: algorithm: %s", facts->kex));
    debug(l, mem_printf("kex: host key algorithm: %s", facts->host_key));
    if (l->why)
        return;
    /* Stop the link's timeout during the host key check. The check's DNS lookups and commands have
     * their own timeouts. */
    timer_stop(l->env->timers, &l->timer);
    hostkey_check(l->hostkey_verifier, blob, ssh_client_denial(l->session).is_hub);
}

static struct slice on_key(void *arg, size_t number)
{
    struct link *l = arg;
    struct slice blob = keyring_offer_key(l->offer, number);
    begin_step(l);
    return blob;
}

static bool on_sign(void *arg, size_t number, const char *algorithm, struct slice data,
                    struct buf *out)
{
    struct link *l = arg;
    buf_clear(&l->user_key);
    buf_append_slice(&l->user_key, keyring_offer_key(l->offer, number));
    bool done = keyring_offer_sign(l->offer, number, algorithm, data, out);
    begin_step(l);
    return done;
}

static void on_ready(void *arg)
{
    struct link *l = arg;
    const struct sshconf_host *host = l->opt.host;
    if (l->why)
        return;
    l->ready = true;
    l->outcome.result = SSH_ATTEMPT_WORKED;
    timer_stop(l->env->timers, &l->timer);
    keyring_offer_free(l->offer);
    l->offer = NULL;
    ssh_session_keep_alive(l->session, ms_of(host->alive_interval_s), host->alive_count_max);
    ssh_session_rekey_after(l->session, host->rekey_bytes, host->rekey_s);
    debug(l, mem_printf("kex: client->server cipher: %s", ssh_session_facts(l->session)->cipher));
    debug(l, mem_printf("Authenticated to %s ([%s]:%u) using \"publickey\".", host->alias,
                        l->addr.name, l->addr.port));
    l->opt.ops->ready(l->opt.arg);
}

static void on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    const struct link *l = arg;
    if (!l->why && l->opt.ops->channel)
        l->opt.ops->channel(l->opt.arg, c, open);
    else
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, "open failed");
}

static void on_request(void *arg, const struct ssh_request *request)
{
    struct link *l = arg;
    if (!l->why && request->kind == SSH_REQUEST_HOST_KEYS)
        hostkey_update(l->hostkey_verifier, l->session, request->keys);
    ssh_request_answer(l->session, false, (struct slice){0});
}

static char *with_keys(const struct link *l, enum rc rc, char *why)
{
    const struct ssh_denial denial = ssh_client_denial(l->session);
    struct buf text = {0};
    buf_printf(&text, "%s\n", why);
    free(why);
    keyring_offer_explain(l->offer, &denial, rc == RC_END, &text);
    buf_append_u8(&text, '\0');
    return (char *)text.p;
}

static char *in_words(const struct link *l, enum rc rc, const char *why)
{
    const struct link_end end = {l->opt.host, &l->addr,
                                 *ssh_session_facts(l->session)->version != '\0', l->ready};
    return link_end_describe(&end, rc, why);
}

/* Report whether sshd has closed the connection instead of answering a signed login request. sshd
 * does so if PAM refuses the account. */
static bool is_closed_on_login(const struct link *l, enum rc rc)
{
    return rc == RC_CLOSED && !l->why && l->user_key.n > 0 && !l->is_booting &&
           !ssh_client_denial(l->session).is_hub;
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct link *l = arg;
    /* do not wait to flush to a dead peer */
    if (l->conn && (rc == RC_TIMEOUT || l->rc == RC_TIMEOUT))
        io_conn_abort(l->conn);
    note_greeting(l);
    bool is_refused = l->offer && (link_end_is_denial(rc, why) || is_closed_on_login(l, rc));
    if (is_refused)
        l->outcome.result = rc == RC_CLOSED ? SSH_ATTEMPT_CLOSED : SSH_ATTEMPT_REFUSED;
    /* A jump host may be lenient, but the sshd behind it would ban that host's address. */
    if (is_refused && l->jump && !ssh_client_denial(l->session).is_hub)
        l->outcome.host = SSH_HOST_DEFENDED;
    if (is_refused && rc == RC_CLOSED)
        finish(l, RC_PERMISSION,
               mem_printf("Connection closed by %s port %u\n"
                          "sshd " LINK_CLOSED_ON_LOGIN " as %s; its log has the cause, such as a "
                          "PAM rule or an expired account.",
                          l->addr.name, l->addr.port, l->opt.host->user));
    else if (is_refused)
        finish(l, RC_PERMISSION, with_keys(l, rc, in_words(l, rc, why)));
    else
        finish(l, rc, l->why ? NULL : in_words(l, rc, why));
}

static struct layer *log_in(void *arg)
{
    static const struct ssh_session_ops ops = {on_ready,  on_closed,  on_channel,    on_request,
                                               on_notice, on_transit, on_acknowledge};
    static const struct ssh_client_ops client = {on_host_key, on_key, on_sign};
    struct link *l = arg;
    const struct sshconf_host *host = l->opt.host;
    struct ssh_session_options opt = {.env = l->env, .ops = &ops, .arg = l};
    debug(l, mem_strdup("Connection established."));
    l->hostkey_verifier = hostkey_new(&(struct hostkey_options){.loop = l->opt.loop,
                                                                .host = host,
                                                                .peer = *l->peer ? l->peer : NULL,
                                                                .ordered = on_ordered,
                                                                .verdict = on_verdict,
                                                                .notice = on_notice,
                                                                .arg = l});
    l->session = ssh_client_new_waiting(&opt, &client, host->user);
    ssh_client_sign_with(l->session, host->user_algorithms,
                         host->pubkey_authentication != SSHCONF_PUBKEY_UNBOUND);
    if (!l->why)
        /* hostkey_order may run KnownHostsCommand, which has its own timeout. */
        timer_stop(l->env->timers, &l->timer);
    hostkey_order(l->hostkey_verifier);
    return ssh_session_layer(l->session);
}

/* ---- Connecting through a socket, to the host or a proxy ---- */

static void on_no_way_out(void *arg, enum rc rc, const char *why)
{
    finish(arg, rc, connect_error(arg, why));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct link *l = arg;
    if (!l->opt.host->proxy_url)
        snprintf(l->peer, sizeof(l->peer), "%.*s", (int)peer.n, (const char *)peer.p);
    l->dial = NULL;
    l->conn = c;
    io_conn_read_in_bulk(c, IO_BULK_READ_MAX);
    if (l->opt.unsent_max)
        io_conn_limit_unsent(c, l->opt.unsent_max);
    if (!l->opt.host->proxy_url)
        return log_in(l);
    return proxy_connect_new(&l->proxy, &l->addr,
                             (struct proxy_connect_callbacks){l, log_in, on_no_way_out});
}

static void on_no_connection(void *arg, enum rc rc, const char *why)
{
    struct link *l = arg;
    if (strcasecmp(why, strerrordesc_np(ECONNREFUSED)) != 0)
        l->outcome.result = SSH_ATTEMPT_UNANSWERED;
    if (rc == RC_NOT_FOUND && !l->opt.host->proxy_url)
        finish(l, rc, mem_printf("ssh: Could not resolve hostname %s: %s", l->addr.name, why));
    else
        on_no_way_out(l, RC_CLOSED, why);
}

static void dial(struct link *l, const struct address *to)
{
    static const int families[] = {
        [SSHCONF_FAMILY_INET] = AF_INET, [SSHCONF_FAMILY_INET6] = AF_INET6};
    const struct sshconf_host *host = l->opt.host;
    const char *name = host->dial_name && !host->proxy_url ? host->dial_name : to->name;
    bool by_interface = host->bind_interface && !host->bind_address;
    const char *from = by_interface ? l->from : host->bind_address;
    if (by_interface && !sshconf_interface_address(host, to->name, l->from)) {
        AUTO(mem_free_at)
        char *why = mem_printf("BindInterface %s has no suitable address", host->bind_interface);
        give_up(l, RC_CLOSED, connect_error(l, why));
        return;
    }
    char port[8];
    snprintf(port, sizeof(port), "%u", to->port);
    begin_step(l);
    l->dial =
        io_dial(l->opt.loop, &(struct io_dial_options){.host = name,
                                                       .port = port,
                                                       .stall_ms = IO_STALL_NEVER,
                                                       .family = families[l->opt.host->family],
                                                       .pin_localhost = true,
                                                       .keepalive = host->tcp_keep_alive,
                                                       .from = from,
                                                       .direct = true,
                                                       .arg = l,
                                                       .on_connect = on_connect,
                                                       .on_fail = on_no_connection});
}

/* ---- Connecting through a jump host ---- */

static struct layer *on_jumped(void *arg, struct ssh_channel *c, const struct address *accepted,
                               const char *note)
{
    struct link *l = arg;
    (void)c;
    (void)accepted;
    (void)note;
    l->opening = NULL;
    return log_in(l);
}

static void on_jump_refused(void *arg, enum ssh_refusal refusal, const char *text, const char *why)
{
    struct link *l = arg;
    finish(l, refusal == SSH_REFUSAL_PROHIBITED ? RC_PERMISSION : RC_CLOSED,
           mem_printf(
               "channel 0: open failed: %s: %s\nstdio forwarding failed\nAt the jump host %s: %s",
               ssh_refusal_text(refusal), text, l->jump->addr.name, why));
}

static void on_jump_ready(void *arg)
{
    struct link *l = arg;
    l->outcome = l->jump->outcome;
    l->outcome.result = SSH_ATTEMPT_FAILED;
    l->opening = direct_open(
        l->jump->session,
        &(struct direct_options){
            .addr = l->addr, .arg = l, .opened = on_jumped, .refused = on_jump_refused});
    begin_step(l);
}

/* Called only if the connection to the jump host fails before its login completes. After that
 * login, a failure first closes the channel through the jump host, and that ends this link. */
static void on_jump_closed(void *arg, enum rc rc, const char *why)
{
    struct link *l = arg;
    l->outcome = l->jump->outcome;
    l->jump = NULL;
    finish(l, rc, mem_strdup(why));
}

static void jump(struct link *l)
{
    static const struct ssh_session_ops ops = {on_jump_ready, on_jump_closed, .notice = on_notice};
    l->jump = link_open(&(struct link_options){l->opt.loop, l->opt.host->jump, l->opt.keyring, &ops,
                                               l, l->opt.unsent_max});
}

/* ---- Connecting through a ProxyCommand ---- */

static struct layer *on_started(void *arg, struct io_conn *c)
{
    ((struct link *)arg)->conn = c;
    return log_in(arg);
}

static void run_command(struct link *l)
{
    AUTO(mem_free_at) char *line = mem_printf("exec %s", l->opt.host->proxy_command);
    const char *const argv[] = {sshconf_shell(), "-c", line, NULL};
    struct err err = {0};
    if (io_child_start(l->opt.loop, argv, on_started, l, &err) != RC_OK)
        give_up(l, RC_CLOSED, connect_error(l, err.text));
}

/* ---- Public functions ---- */

struct link *link_open(const struct link_options *opt)
{
    struct link *l = mem_alloc(sizeof(*l));
    const struct sshconf_host *host = opt->host;
    struct err err = {0};
    *l = (struct link){.opt = *opt,
                       .env = io_loop_env(opt->loop),
                       .timer.fire = on_timer,
                       .outcome.result = SSH_ATTEMPT_FAILED};
    debug(l, mem_printf("Connecting to %s port %u.", host->hostname, host->port));
    if (!address_set(slice_str(host->hostname), host->port, false, &l->addr))
        give_up(l, RC_INVALID, mem_strdup("hostname contains invalid characters"));
    else if (host->jump)
        jump(l);
    else if (host->proxy_command)
        run_command(l);
    else if (!host->proxy_url)
        dial(l, &l->addr);
    else if (proxy_connect_parse(host->proxy_url, &l->proxy, &err) == RC_OK)
        dial(l, &l->proxy.addr);
    else
        give_up(l, RC_INVALID, mem_printf("Bad ProxyURL: %s", err.text));
    return l;
}

struct ssh_session *link_session(const struct link *l)
{
    return l->ready ? l->session : NULL;
}

struct slice link_user_key(const struct link *l)
{
    return buf_slice(&l->user_key);
}

struct io_sockaddr link_local_address(const struct link *l)
{
    return l->conn && *l->peer ? io_conn_local(l->conn) : (struct io_sockaddr){0};
}

struct link_outcome link_outcome(const struct link *l)
{
    return l->outcome;
}

void link_close(struct link *l)
{
    give_up(l, RC_CANCELED, mem_printf("Connection to %s closed.", l->addr.name));
    if (l->session)
        ssh_session_end(l->session, SSH_REASON_APPLICATION, "disconnected by user");
}
