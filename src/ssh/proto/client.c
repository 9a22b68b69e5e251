#include "ssh/proto/client.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/inner.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/revoked.h"

#include <stdlib.h>

struct ssh_client {
    struct ssh_session session;
    const struct ssh_client_ops *ops;
    char *user;
    struct buf host_key;
    struct buf signatures;  /* the server's server-sig-algs (RFC 8308 3.1) */
    size_t tried;           /* number of keys tried so far */
    const char *offered;    /* algorithm of the key whose offer awaits a reply, or NULL */
    bool proving;           /* a signed request awaits its reply */
    bool querying;          /* the query of ssh/proto/revoked.h awaits its reply */
    const char *algorithms; /* PubkeyAcceptedAlgorithms */
    bool unbound;           /* the user has disabled host-bound authentication */
    bool has_hostbound;     /* the server supports host-bound authentication */
    char *methods;
    struct ssh_denial denial;
    uint64_t service_ns; /* when the service request was sent */
};

static struct ssh_client *client_of(struct ssh_session *s)
{
    return CONTAINER_OF(s, struct ssh_client, session);
}

static void on_hashed(struct ssh_session *s, struct slice host_key, struct slice hash)
{
    struct ssh_client *c = client_of(s);
    (void)hash;
    if (s->phase == PHASE_KEYS) {
        buf_append_slice(&c->host_key, host_key);
        c->ops->host_key(s->arg, host_key);
    } else if (slice_eq(host_key, buf_slice(&c->host_key))) {
        exchange_trust(s);
    } else {
        ssh_fail(s, RC_PROTOCOL, SSH_REASON_HOST_KEY,
                 "the server's host key changed during the session");
    }
}

void ssh_client_trust(struct ssh_session *s)
{
    exchange_trust(s);
    client_of(s)->service_ns = env_now_ns(s->env);
    ssh_send(s, MSG_SERVICE_REQUEST, "t", "ssh-userauth");
}

void ssh_client_sign_with(struct ssh_session *s, const char *algorithms, bool hostbound)
{
    client_of(s)->algorithms = algorithms;
    client_of(s)->unbound = !hostbound;
}

struct ssh_binding ssh_client_binding(struct ssh_session *s)
{
    return (struct ssh_binding){buf_slice(&client_of(s)->host_key), s->facts.id,
                                buf_slice(&s->proof)};
}

struct ssh_denial ssh_client_denial(struct ssh_session *s)
{
    struct ssh_denial denial = client_of(s)->denial;
    struct slice announced = buf_slice(&client_of(s)->signatures);
    denial.methods = client_of(s)->methods ? client_of(s)->methods : "";
    denial.no_rsa_sha2 =
        !ssh_names_have(announced, "rsa-sha2-512") && !ssh_names_have(announced, "rsa-sha2-256");
    denial.is_hub = slice_has_prefix(slice_str(s->facts.version), SLICE_LIT(SSH_PRODUCT));
    return denial;
}

/* Choose the signature algorithm for a key, preferring one in server-sig-algs. If that list has
 * none for this key, return one anyway, because servers do not announce every algorithm that they
 * accept. */
static const char *algorithm_for(const struct ssh_client *c, struct slice blob)
{
    AUTO(mem_free_at) char *allowed = ssh_algorithms_select(SSH_FOR_USERS, c->algorithms);
    const char *first = NULL;
    for (struct slice list = slice_str(allowed), one; ssh_names_next(&list, &one);) {
        const char *name = ssh_algorithm_find(SSH_FOR_USERS, one);
        if (!ssh_algorithm_fits(name, blob))
            continue;
        if (ssh_names_have(buf_slice(&c->signatures), ssh_algorithm_plain(name)))
            return name;
        first = first ? first : name;
    }
    return first;
}

/* Offer the next key without a signature. The user is then asked for a passphrase or a touch only
 * for a key that the server would accept. */
static bool offer_next(struct ssh_client *c)
{
    struct ssh_session *s = &c->session;
    struct slice blob;
    c->offered = NULL;
    while (!c->offered && (blob = c->ops->key(s->arg, c->tried)).n > 0) {
        /* The query replaces the attempt with the plain key, which that account never accepts.
         * fail2ban counts a connection that reaches MaxAuthTries. */
        c->offered = c->querying && !ssh_is_cert(blob) ? NULL : algorithm_for(c, blob);
        c->tried++;
    }
    if (c->offered)
        ssh_send(s, MSG_USERAUTH_REQUEST, "tttbts", c->user, "ssh-connection", "publickey", false,
                 c->offered, blob);
    return c->offered != NULL;
}

static enum rc continue_login(struct ssh_client *c, struct slice methods)
{
    char shown[SSH_TEXT_MAX];
    if (ssh_names_have(methods, "publickey") && offer_next(c))
        return RC_OK;
    return ssh_fail(&c->session, RC_PERMISSION, SSH_REASON_NO_MORE_KEYS,
                    "Permission denied (%.200s)", ssh_escape_text(methods, shown));
}

/* Call this when the server has refused the offer of a key. */
static bool ask_if_revoked(struct ssh_client *c)
{
    AUTO(buf_fini) struct buf query = {0};
    if (!c->offered || !c->denial.wants_keys || strcmp(c->user, SSH_REVOKED_ACCOUNT) != 0 ||
        !ssh_revoked_query(c->ops->key(c->session.arg, c->tried - 1), &query))
        return false;
    c->offered = NULL;
    ssh_send(&c->session, MSG_USERAUTH_REQUEST, "tttbts", c->user, "ssh-connection", "publickey",
             false, "ssh-ed25519", buf_slice(&query));
    return true;
}

static enum rc take_failure(struct ssh_client *c, struct rd *r)
{
    char shown[SSH_TEXT_MAX];
    struct slice methods = ssh_rd_string(r);
    bool partial = rd_u8(r);
    free(c->methods);
    c->methods = mem_printf("%.200s", ssh_escape_text(methods, shown));
    c->denial.wants_keys = ssh_names_have(methods, "publickey");
    if (c->proving && partial) {
        c->denial.partial = true;
        c->denial.accepted = c->tried - 1;
    }
    c->denial.proof_refused |= c->proving && !partial;
    c->proving = false;
    const bool asks = ask_if_revoked(c);
    enum rc rc = asks ? RC_OK : continue_login(c, methods);
    c->querying = asks;
    return rc;
}

static enum rc prove(struct ssh_client *c)
{
    struct ssh_session *s = &c->session;
    AUTO(buf_fini) struct buf data = {0};
    AUTO(buf_fini) struct buf signature = {0};
    const char *algorithm = c->offered;
    bool bound = c->has_hostbound && !c->unbound;
    c->offered = NULL;
    ssh_pack(&data, "sb", s->facts.id, MSG_USERAUTH_REQUEST);
    size_t request = data.n;
    ssh_pack(&data, "tttbts", c->user, "ssh-connection", bound ? HOSTBOUND_METHOD : "publickey",
             true, algorithm, c->ops->key(s->arg, c->tried - 1));
    if (bound)
        ssh_wr_string(&data, buf_slice(&c->host_key));
    if (!c->ops->sign(s->arg, c->tried - 1, ssh_algorithm_plain(algorithm), buf_slice(&data),
                      &signature))
        return continue_login(c, SLICE_LIT("publickey"));
    c->proving = true;
    ssh_send(s, MSG_USERAUTH_REQUEST, "rs", slice_skip(buf_slice(&data), request),
             buf_slice(&signature));
    return RC_OK;
}

static enum rc take_extensions(struct ssh_client *c, struct rd *r)
{
    for (uint32_t n = rd_u32_big(r); n > 0 && !r->failed; n--) {
        struct slice name = ssh_rd_string(r);
        struct slice value = ssh_rd_string(r);
        if (slice_eq(name, SLICE_LIT("server-sig-algs"))) {
            buf_clear(&c->signatures);
            buf_append_slice(&c->signatures, value);
        }
        if (slice_eq(name, SLICE_LIT(HOSTBOUND_EXTENSION)))
            c->has_hostbound = slice_eq(value, SLICE_LIT("0"));
    }
    return rd_done(r);
}

static enum rc take_banner(struct ssh_session *s, struct rd *r)
{
    char shown[SSH_TEXT_MAX];
    for (struct slice text = ssh_rd_string(r); text.n > 0 && s->ops->notice;) {
        struct slice line = slice_take_until(&text, '\n');
        line.n -= line.n > 0 && line.p[line.n - 1] == '\r';
        s->ops->notice(s->arg, ssh_escape_text(line, shown), true);
    }
    return r->failed ? RC_MALFORMED : RC_OK;
}

static enum rc handle_message(struct ssh_session *s, unsigned type, struct rd *r)
{
    struct ssh_client *c = client_of(s);
    if (type == MSG_EXT_INFO)
        return take_extensions(c, r);
    if ((type == MSG_SERVICE_ACCEPT) != (s->phase == PHASE_SERVICE))
        return RC_PROTOCOL;
    switch (type) {
    case MSG_SERVICE_ACCEPT:
        s->rtt_ns = min_u64(s->rtt_ns, env_now_ns(s->env) - c->service_ns);
        ssh_set_phase(s, PHASE_LOGIN);
        if (!offer_next(c)) /* no keys: ask which methods the server supports */
            ssh_send(s, MSG_USERAUTH_REQUEST, "ttt", c->user, "ssh-connection", "none");
        return RC_OK;
    case MSG_USERAUTH_BANNER:
        return take_banner(s, r);
    case MSG_USERAUTH_PK_OK:
        if (c->querying)
            return ssh_fail(s, RC_PERMISSION, SSH_REASON_NO_MORE_KEYS,
                            "Permission denied (publickey)" SSH_REVOKED_TEXT);
        return c->offered ? prove(c) : RC_PROTOCOL;
    case MSG_USERAUTH_FAILURE:
        return take_failure(c, r);
    case MSG_USERAUTH_SUCCESS:
        ssh_set_phase(s, PHASE_ADMITTED);
        return rd_done(r);
    default:
        return RC_PROTOCOL;
    }
}

static void fini(struct ssh_session *s)
{
    free(client_of(s)->user);
    free(client_of(s)->methods);
    buf_fini(&client_of(s)->host_key);
    buf_fini(&client_of(s)->signatures);
}

static struct ssh_session *client_new(const struct ssh_session_options *opt,
                                      const struct ssh_client_ops *ops, const char *user)
{
    static const struct ssh_role role = {
        .hashed = on_hashed, .handle_message = handle_message, .fini = fini};
    struct ssh_session *s = session_new(opt, &role, sizeof(struct ssh_client));
    client_of(s)->ops = ops;
    client_of(s)->user = mem_strdup(user);
    return s;
}

struct ssh_session *ssh_client_new(const struct ssh_session_options *opt,
                                   const struct ssh_client_ops *ops, const char *user)
{
    struct ssh_session *s = client_new(opt, ops, user);
    exchange_init(s, &opt->offer);
    return s;
}

struct ssh_session *ssh_client_new_waiting(const struct ssh_session_options *opt,
                                           const struct ssh_client_ops *ops, const char *user)
{
    struct ssh_session *s = client_new(opt, ops, user);
    s->asking = true;
    return s;
}

void ssh_client_offer(struct ssh_session *s, const struct ssh_offer *offer)
{
    if (ssh_is_over(s))
        return;
    exchange_init(s, offer);
    ssh_resume(s);
}
