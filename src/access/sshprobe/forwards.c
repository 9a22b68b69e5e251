/* Each kind of server needs its own harmless form of a forward.
 *
 * A hub answers questions (ssh/proto/rights.h). sshd checks its rules before it connects or binds,
 * and reports a refusal differently from a failure, so a request that must fail shows the rule. */
#include "access/sshprobe/forwards.h"

#include "net/io/listener.h"
#include "ssh/proto/wire.h"

#include <inttypes.h>
#include <stdio.h>

/* Below the ports that the kernel and the hub assign, and above the well-known services. */
#define SPARE_PORT_FIRST 20000u
#define SPARE_PORT_LAST  29999u

/* sshd's debug messages (serverloop.c, channels.c) */
#define SSHD_DISABLED   "Server has disabled"
#define SSHD_REFUSED    "port forwarding refused"
#define SSHD_OVERRIDDEN "overridden by server GatewayPorts"

static uint64_t random_between(struct connection *c, uint64_t first, uint64_t last)
{
    return rng_between(io_loop_env(c->loop)->rng, first, last);
}

/* ---- Questions to a hub ---- */

/* The answer borrows c->reply. */
static enum rc ask_hub(struct connection *c, bool listens, const struct address *addr,
                       struct ssh_forward_answer *out)
{
    AUTO(buf_fini) struct buf body = {0};
    ssh_forward_write(&body, &(struct ssh_forward){listens, *addr});
    enum rc rc = connection_request(
        c, &(struct ssh_request){SSH_REQUEST_CHECK, .body = buf_slice(&body)}, NULL);
    return rc == RC_OK ? ssh_forward_answer_read(buf_slice(&c->reply), out) : rc;
}

static struct outcome check(struct connection *c, bool listens, const struct address *addr,
                            struct ssh_forward_answer *a)
{
    if (ask_hub(c, listens, addr, a) != RC_OK)
        return c->lost ? connection_lost(c)
                       : (struct outcome){OUTCOME_UNKNOWN, "the hub's answer is not valid"};
    if (!a->allowed)
        return (struct outcome){OUTCOME_DENIED};
    struct outcome o = {OUTCOME_ALLOWED, .rule = arena_string(&c->report->arena, a->rule),
                        .dials = a->dials, .is_virtual = listens && !a->published && !a->strict};
    if (a->taken)
        o.detail = "another key owns the tunnel endpoint at present";
    else if (o.is_virtual)
        o.detail = "as a virtual tunnel endpoint";
    else if (listens && !a->strict)
        o.detail = "as a real port or socket";
    return o;
}

void forwards_detect_hub(struct connection *c)
{
    struct ssh_forward_answer a;
    if (c->kind == SERVER_OLD_HUB &&
        ask_hub(c, false, &(struct address){FORWARDS_NO_HOST}, &a) == RC_OK) {
        c->kind = SERVER_HUB;
        c->strict = a.strict;
    }
}

bool forwards_hub_rules(struct connection *c, struct buf *out)
{
    for (uint32_t n = 0; n < FORWARDS_RULES_MAX;) {
        uint8_t skip[4];
        uint32_t before = n;
        store_u32_big(skip, n);
        struct ssh_request request = {SSH_REQUEST_RULES, .body = slice_of(skip, sizeof(skip))};
        if (connection_request(c, &request, NULL) != RC_OK)
            return false;
        for (struct rd r = {.in = buf_slice(&c->reply)}; r.in.n > 0; n++) {
            struct ssh_forward f = ssh_forward_read(&r);
            if (r.failed)
                return false;
            buf_append(out, &f, sizeof(f));
        }
        if (n - before < SSH_RULES_PAGE_MAX)
            return true;
    }
    return false;
}

/* ---- Local forwards ---- */

static struct outcome open_channel(struct connection *c, const struct address *addr,
                                   bool *connected)
{
    struct opening o = {0};
    bool known =
        c->kind != SERVER_OTHER; /* known servers refuse before they answer anything else */
    bool is_real = (addr->port || addr->is_path) && strcmp(addr->name, FORWARDS_NO_HOST) != 0;
    uint32_t wait_ms = !known ? c->opt->timeout_ms : is_real ? FORWARDS_CONNECT_MS : 0;
    connection_channel(c, &(struct ssh_open){SSH_CHANNEL_DIRECT, *addr}, wait_ms, &o);
    *connected = o.accepted;
    if (o.accepted)
        return (struct outcome){OUTCOME_ALLOWED, "connected"};
    if (c->lost)
        return connection_lost(c);
    if (!o.answered && !known)
        return (struct outcome){OUTCOME_UNKNOWN, "the server neither refused nor connected"};
    if (!o.answered)
        return (struct outcome){OUTCOME_ALLOWED, is_real ? "the address does not answer" : NULL};
    if (o.refusal == SSH_REFUSAL_PROHIBITED || o.refusal == SSH_REFUSAL_UNKNOWN_TYPE)
        return (struct outcome){OUTCOME_DENIED, ssh_refusal_text(o.refusal)};
    if (o.refusal == SSH_REFUSAL_SHORTAGE)
        return (struct outcome){OUTCOME_UNKNOWN, probe_report_printf(c->report, "%s", o.text)};
    /* A hub repeats the address, and appends advice in parentheses. */
    const char *refused = strstr(o.text, "Connection refused") ? "Connection refused" : o.text;
    return (struct outcome){OUTCOME_ALLOWED,
                            is_real ? probe_report_printf(c->report, "connect failed (%s)", refused)
                                    : NULL};
}

/* sshd reports "connect failed" for a socket that is prohibited, too. But it matches a path against
 * permitopen as if the path were a host, and only a wildcard matches its port. */
static struct outcome reach_socket_of_sshd(struct connection *c, const struct address *path)
{
    bool connected;
    struct address as_host = *path;
    as_host.is_path = false;
    struct outcome o = open_channel(c, &as_host, &connected);
    if (o.is != OUTCOME_ALLOWED)
        return o;
    o = open_channel(c, path, &connected);
    if (connected || o.is != OUTCOME_ALLOWED)
        return o;
    return (struct outcome){OUTCOME_UNKNOWN,
                            "the server gives the same answer for a socket that is prohibited and "
                            "for a socket that does not exist; name an existing one with --reach"};
}

struct outcome forwards_reach(struct connection *c, const struct address *addr, bool connects)
{
    bool connected;
    struct ssh_forward_answer a;
    if (addr->is_path && (c->kind == SERVER_OPENSSH || c->kind == SERVER_OTHER))
        return reach_socket_of_sshd(c, addr);
    if (c->kind != SERVER_HUB)
        return open_channel(c, addr, &connected);
    struct outcome asked = check(c, false, addr, &a);
    if (!connects)
        return asked;
    struct outcome tried = open_channel(c, addr, &connected);
    tried.rule = asked.rule;
    tried.dials = asked.dials;
    return tried.is == OUTCOME_UNKNOWN ? asked : tried;
}

static struct layer *on_accept(void *arg, struct io_conn *conn, struct slice peer)
{
    (void)arg;
    (void)conn;
    (void)peer;
    return NULL;
}

static struct io_listener *listen_here(struct connection *c, const struct io_address *address)
{
    struct io_listener *l;
    struct io_listener_options opt = {.address = *address, .mode = 0666, .on_accept = on_accept};
    struct err err = {0};
    if (io_listener_bind(c->loop, &opt, &l, &err) != RC_OK)
        return NULL;
    if (io_listener_begin(l, &err) == RC_OK)
        return l;
    io_listener_close(l);
    return NULL;
}

bool forwards_reach_own(struct connection *c, struct address *addr, struct outcome *out)
{
    struct io_address own = {IO_ADDRESS_TCP};
    struct io_sockaddr local = c->lost ? (struct io_sockaddr){0} : link_local_address(c->link);
    if (local.len == 0)
        return false;
    io_sockaddr_host(&local, own.host);
    struct io_listener *l = listen_here(c, &own);
    bool listens = l && address_set(slice_str(own.host), io_listener_port(l), false, addr);
    if (listens)
        *out = forwards_reach(c, addr, true);
    if (l)
        io_listener_close(l);
    return listens;
}

struct outcome forwards_reach_sockets(struct connection *c)
{
    struct address addr = {FORWARDS_NO_PATH, .is_path = true};
    struct io_address own = {IO_ADDRESS_UNIX};
    struct outcome o = forwards_reach(c, &addr, false);
    if (o.is != OUTCOME_UNKNOWN || c->lost)
        return o;
    /* Only a connection is proof. The server finds this socket if it runs on the same machine. */
    snprintf(own.path, sizeof(own.path), "/tmp/moat-probe-%016" PRIx64 ".sock",
             rng_u64(io_loop_env(c->loop)->rng));
    snprintf(addr.name, sizeof(addr.name), "%s", own.path);
    struct io_listener *l = listen_here(c, &own);
    if (!l)
        return o;
    o = forwards_reach(c, &addr, true);
    io_listener_close(l);
    if (o.is == OUTCOME_ALLOWED)
        o.detail = "connected to a socket of the probe";
    return o;
}

/* ---- Remote forwards ---- */

enum binding { BINDING_REFUSED, BINDING_FAILED, BINDING_DONE, BINDING_LOST };

/* The cancellation travels with the request, so sshd closes the listener before it accepts any
 * connection. Port 0 can be canceled only after the reply, but no tunnel's clients know the port
 * that the server picks. */
static enum binding bind_briefly(struct connection *c, const struct address *addr)
{
    struct ssh_request cancel = {SSH_REQUEST_CANCEL, *addr};
    bool picks = !addr->is_path && addr->port == 0;
    enum rc rc = connection_request(c, &(struct ssh_request){SSH_REQUEST_LISTEN, *addr},
                                    picks ? NULL : &cancel);
    if (rc == RC_CLOSED)
        return BINDING_LOST;
    if (rc == RC_OK && picks) {
        cancel.addr.port = (uint16_t)rd_u32_big(&(struct rd){.in = buf_slice(&c->reply)});
        ssh_request_send(link_session(c->link), &cancel, NULL, NULL);
    }
    if (rc == RC_OK)
        return BINDING_DONE;
    bool refused = connection_noticed(c, SSHD_DISABLED) || connection_noticed(c, SSHD_REFUSED);
    return refused ? BINDING_REFUSED : BINDING_FAILED;
}

/* Canceling a forward releases its name, so only names that no tunnel has may be tried. */
static struct outcome listen_at_old_hub(struct connection *c, struct address addr)
{
    if (addr.is_path ? strcmp(addr.name, FORWARDS_NO_PATH) != 0 : addr.port != 0)
        return (struct outcome){OUTCOME_UNKNOWN, "this hub cannot be asked without disturbing the "
                                                 "address's tunnel; upgrade the hub"};
    if (!addr.is_path)
        addr.port = (uint16_t)random_between(c, SPARE_PORT_FIRST, SPARE_PORT_LAST);
    enum binding b = bind_briefly(c, &addr);
    if (b == BINDING_LOST)
        return connection_lost(c);
    return (struct outcome){b == BINDING_DONE ? OUTCOME_ALLOWED : OUTCOME_DENIED,
                            .is_virtual = connection_noticed(c, " is virtual ")};
}

struct outcome forwards_listen(struct connection *c, const struct address *addr)
{
    /* sshd has no rules for single paths, and would leave a socket file behind or replace one. */
    static const struct address no_path = {FORWARDS_NO_PATH, .is_path = true};
    struct ssh_forward_answer a;
    if (c->kind == SERVER_HUB)
        return check(c, true, addr, &a);
    if (c->kind == SERVER_OLD_HUB)
        return listen_at_old_hub(c, *addr);
    enum binding b = bind_briefly(c, addr->is_path ? &no_path : addr);
    if (b == BINDING_LOST)
        return connection_lost(c);
    if (b != BINDING_FAILED)
        return (struct outcome){b == BINDING_DONE ? OUTCOME_ALLOWED : OUTCOME_DENIED,
                                .is_disabled = connection_noticed(c, SSHD_DISABLED)};
    if (c->kind == SERVER_OPENSSH)
        return (struct outcome){OUTCOME_ALLOWED,
                                addr->port ? "the address is in use, or cannot be bound" : NULL};
    if (!addr->is_path && addr->port == 0) /* some port is always free */
        return (struct outcome){OUTCOME_DENIED};
    return (struct outcome){OUTCOME_UNKNOWN,
                            "this server does not say whether a rule or a failure is the cause"};
}

static struct outcome expose_at_hub(struct connection *c, const struct address *addr)
{
    const struct address tries[] = {*addr, {"0.0.0.0", addr->port}, {"::", addr->port}};
    for (size_t i = 0; i < ARRAY_LEN(tries); i++) {
        struct ssh_forward_answer a = {0};
        struct outcome o = check(c, true, &tries[i], &a);
        if (o.is == OUTCOME_UNKNOWN || (o.is == OUTCOME_ALLOWED && a.exposed))
            return (struct outcome){o.is, o.detail};
    }
    return (struct outcome){OUTCOME_DENIED};
}

/* With "GatewayPorts no", sshd accepts any host and binds loopback instead. A host that does not
 * exist shows that: it fails only if sshd really uses the host. */
static struct outcome expose_by_host(struct connection *c, const struct address *wildcard)
{
    enum binding asked = bind_briefly(c, wildcard);
    if (asked == BINDING_REFUSED)
        return (struct outcome){OUTCOME_DENIED};
    enum binding absent = bind_briefly(c, &(struct address){FORWARDS_NO_HOST, wildcard->port});
    if (c->lost)
        return connection_lost(c);
    if (absent == BINDING_DONE)
        return (struct outcome){OUTCOME_DENIED, "the server binds loopback instead"};
    if (absent == BINDING_REFUSED)
        return (struct outcome){OUTCOME_ALLOWED, "a rule names this address, and GatewayPorts "
                                                 "decides whether the server binds it"};
    if (asked == BINDING_DONE)
        return (struct outcome){OUTCOME_ALLOWED, "the server has GatewayPorts clientspecified"};
    return (struct outcome){
        OUTCOME_UNKNOWN,
        probe_report_printf(c->report,
                            "the key may ask for any host, and the port is in use; write "
                            "permitlisten=\"localhost:%u\", or probe while the port is free",
                            wildcard->port)};
}

struct outcome forwards_expose(struct connection *c, const struct address *addr)
{
    if (c->kind == SERVER_HUB)
        return expose_at_hub(c, addr);
    if (c->kind != SERVER_OPENSSH)
        return (struct outcome){OUTCOME_UNKNOWN, "this server does not say which address it binds"};
    if (bind_briefly(c, addr) == BINDING_LOST)
        return connection_lost(c);
    if (connection_noticed(c, SSHD_OVERRIDDEN))
        return (struct outcome){OUTCOME_ALLOWED, "the server has GatewayPorts yes"};
    struct outcome o = expose_by_host(c, &(struct address){"0.0.0.0", addr->port});
    if (o.is == OUTCOME_DENIED && !o.detail)
        return expose_by_host(c, &(struct address){"::", addr->port});
    return o;
}
