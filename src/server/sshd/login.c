#include "server/sshd/login.h"

#include "core/base/arena.h"
#include "pki/trust/route_names.h"
#include "ssh/proto/channel.h"
#include "ssh/proto/client.h"
#include "ssh/proto/request.h"
#include "ssh/proto/sign.h"

#define CONNECT_MS 5000u
#define RSA_KEYS   "rsa-sha2-512,rsa-sha2-256"
#define PLAIN_HOST_KEYS                                                                            \
    "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521," RSA_KEYS

static void leave(struct own_login *l, const char *why)
{
    l->why = l->why ? l->why : why;
    ssh_session_end(l->session, SSH_REASON_APPLICATION, "end of moat's trial login");
}

/* ---- After the login ---- */

static void forward_next(struct own_login *l);

static struct layer *on_opened(void *arg, struct ssh_channel *c)
{
    struct own_login *l = arg;
    (void)c;
    l->forwarded++;
    forward_next(l);
    return NULL;
}

static void on_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    struct own_login *l = arg;
    (void)text;
    if (refusal == SSH_REFUSAL_LOST)
        return;
    l->outcome = OWN_SSHD_NO_FORWARDING;
    leave(l, arena_printf(l->arena, "127.0.0.1:%u: %s", l->forwards[l->forwarded],
                          ssh_refusal_text(refusal)));
}

static void forward_next(struct own_login *l)
{
    static const struct ssh_opener opener = {on_opened, on_refused};
    if (l->forwarded == OWN_LOGIN_PORTS || l->forwards[l->forwarded] == 0) {
        l->outcome = OWN_SSHD_OK;
        leave(l, "");
        return;
    }
    const struct ssh_open open = {SSH_CHANNEL_DIRECT,
                                  {.name = "127.0.0.1", .port = l->forwards[l->forwarded]}};
    ssh_channel_open(l->session, &open, &opener, l);
}

static void on_answer(void *arg, enum rc rc, struct slice body)
{
    (void)body;
    if (rc != RC_CLOSED)
        forward_next(arg);
}

/* sshd can still fail after it has accepted the key, so wait for one more answer. */
static void on_ready(void *arg)
{
    struct own_login *l = arg;
    ssh_request_send(l->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_answer, l);
}

/* ---- The login ---- */

static void on_host_key(void *arg, struct slice blob)
{
    struct own_login *l = arg;
    l->host_key = arena_copy(l->arena, blob);
    l->outcome = OWN_SSHD_CLOSED;
    ssh_client_trust(l->session);
}

static struct slice on_key(void *arg, size_t number)
{
    return number == 0 ? ((struct own_login *)arg)->certificate : (struct slice){0};
}

static bool on_sign(void *arg, size_t number, const char *algorithm, struct slice data,
                    struct buf *out)
{
    (void)number;
    return ssh_sign_by(((struct own_login *)arg)->key, algorithm, data, out);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct own_login *l = arg;
    if (l->session && rc == RC_PERMISSION)
        l->outcome = OWN_SSHD_DENIED;
    if (l->session && rc == RC_UNSUPPORTED)
        l->outcome = OWN_SSHD_NO_ALGORITHM;
    l->dial = NULL;
    l->session = NULL;
    if (l->canceled)
        return;
    timer_stop(l->env->timers, &l->timeout);
    l->why = l->why ? l->why : arena_string(l->arena, slice_str(why));
    l->state = l->outcome;
    if (l->done)
        l->done(l);
}

static void on_timeout(struct timer *t)
{
    leave(CONTAINER_OF(t, struct own_login, timeout), "timed out");
}

static const char *host_key_algorithms(const struct own_login *l)
{
    if (!l->host_key_type)
        return PLAIN_HOST_KEYS;
    return arena_printf(l->arena, "%s," PLAIN_HOST_KEYS,
                        strcmp(l->host_key_type, "ssh-rsa") == 0 ? RSA_KEYS : l->host_key_type);
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct ssh_session_ops session_ops = {on_ready, on_closed};
    static const struct ssh_client_ops client_ops = {on_host_key, on_key, on_sign};
    struct own_login *l = arg;
    const struct ssh_session_options opt = {l->env, &session_ops, l,
                                            .offer.host_keys = host_key_algorithms(l)};
    (void)c;
    (void)peer;
    l->dial = NULL;
    l->outcome = OWN_SSHD_DROPPED;
    l->session = ssh_client_new(&opt, &client_ops, ROUTE_ACCOUNT);
    env_after(l->env, &l->timeout, (uint64_t)OWN_LOGIN_MS * NS_PER_MS);
    return ssh_session_layer(l->session);
}

void own_login_start(struct own_login *l, struct io_loop *loop)
{
    l->env = io_loop_env(loop);
    l->state = OWN_SSHD_UNKNOWN;
    l->outcome = OWN_SSHD_UNREACHABLE;
    l->why = NULL;
    l->timeout.fire = on_timeout;
    l->dial = io_dial(loop, &(struct io_dial_options){.host = l->host,
                                                      .port = arena_printf(l->arena, "%u", l->port),
                                                      .timeout_ms = CONNECT_MS,
                                                      .direct = true,
                                                      .arg = l,
                                                      .on_connect = on_connect,
                                                      .on_fail = on_closed});
}

void own_login_cancel(struct own_login *l)
{
    l->canceled = true;
    if (l->dial)
        io_dial_cancel(l->dial);
    l->dial = NULL;
    if (l->session) {
        timer_stop(l->env->timers, &l->timeout);
        leave(l, "");
    }
}
