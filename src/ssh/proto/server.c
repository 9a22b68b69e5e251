#include "ssh/proto/server.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "ssh/proto/algorithms.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/inner.h"
#include "ssh/proto/sign.h"

#include <stdlib.h>

/* Messages allowed per authentication attempt: a service request, a "none" request, a key offer and
 * a signed request. */
#define MESSAGES_PER_TRY 4u

struct ssh_server {
    struct ssh_session session;
    const struct ssh_server_ops *ops;
    char *user; /* NULL before the first authentication request */
    /* the first authentication request, kept while the application looks up the user */
    struct buf first;
    unsigned tries_left;
    bool has_tried;
    uint64_t messages_left;
    bool proved;         /* the key passed to the `login` callback came with a valid signature */
    struct buf offer;    /* algorithm and blob of an offered key, echoed in PK_OK */
    bool awaits_proof;   /* PK_OK was sent, but no signature has followed */
    uint64_t service_ns; /* when the service request was accepted */
    struct err failure;
};

static struct ssh_server *server_of(struct ssh_session *s)
{
    return CONTAINER_OF(s, struct ssh_server, session);
}

/* ---- Host authentication ---- */

/* Return the index of the first host key for this algorithm, or the number of keys if there is
 * none. */
static size_t key_for(struct ssh_session *s, const char *algorithm)
{
    for (size_t i = 0;; i++) {
        struct slice blob = server_of(s)->ops->key(s->arg, i);
        if (blob.n == 0 || ssh_algorithm_fits(algorithm, blob))
            return i;
    }
}

static struct slice host_key(struct ssh_session *s, const char *algorithm)
{
    return server_of(s)->ops->key(s->arg, key_for(s, algorithm));
}

static void on_hashed(struct ssh_session *s, struct slice key, struct slice hash)
{
    (void)key;
    server_of(s)->ops->sign(s->arg, key_for(s, s->facts.host_key),
                            ssh_algorithm_plain(s->facts.host_key), hash);
}

void ssh_server_signed(struct ssh_session *s, struct slice signature)
{
    exchange_prove(s, signature);
}

/* ---- User authentication ---- */

static enum rc too_many(struct ssh_session *s)
{
    return ssh_fail(s, RC_PERMISSION, SSH_REASON_PROTOCOL, "Too many authentication failures");
}

static enum rc refuse_attempt(struct ssh_session *s, bool counts)
{
    if (counts && server_of(s)->tries_left-- <= 1)
        return too_many(s);
    ssh_send(s, MSG_USERAUTH_FAILURE, "tb", "publickey", false);
    return RC_OK;
}

void ssh_server_admit(struct ssh_session *s, bool yes)
{
    struct ssh_server *server = server_of(s);
    must(!s->exchange);
    ssh_resume(s);
    if (!yes || server->tries_left == 0) {
        (void)refuse_attempt(s, true);
    } else if (!server->proved) {
        server->awaits_proof = true;
        ssh_send(s, MSG_USERAUTH_PK_OK, "r", buf_slice(&server->offer));
    } else {
        ssh_send(s, MSG_USERAUTH_SUCCESS, "");
        ssh_set_phase(s, PHASE_ADMITTED);
    }
    buf_fini(&server->offer);
}

const char *ssh_server_failure(struct ssh_session *s)
{
    if (server_of(s)->awaits_proof)
        return "the client offered an authorized key, but did not sign with it; check its private "
               "key, passphrase or agent";
    return server_of(s)->failure.rc != RC_OK ? server_of(s)->failure.text : NULL;
}

/* Refuse an attempt without asking the application, and record why. `name` is untrusted text from
 * the client, and may be empty. */
static enum rc refuse_because(struct ssh_session *s, const char *why, struct slice name)
{
    char quoted[TEXT_QUOTED_MAX];
    server_of(s)->failure = (struct err){0};
    (void)err_set(&server_of(s)->failure, RC_PERMISSION, "%s%s%s", why, name.n > 0 ? ": " : "",
                  name.n > 0 ? text_quote(name, quoted) : "");
    return refuse_attempt(s, true);
}

/* Verify the signature of a login request. `request` is the request without its signature field. */
static bool is_proof(const struct ssh_session *s, const struct ssh_key *key, const char *algorithm,
                     struct slice request, struct slice signature)
{
    AUTO(buf_fini) struct buf data = {0};
    ssh_pack(&data, "sbr", s->facts.id, MSG_USERAUTH_REQUEST, request);
    return ssh_signature_is_by(signature, ssh_algorithm_plain(algorithm)) &&
           ssh_verify(key, buf_slice(&data), signature) == RC_OK;
}

static enum rc refuse_proof(struct ssh_session *s, const struct ssh_key *key,
                            struct slice algorithm)
{
    struct pki_key *loaded = NULL;
    struct err why = {0};
    enum rc rc = ssh_key_load(key, &loaded, &why);
    pki_key_free(loaded);
    if (rc != RC_OK)
        return refuse_because(s, why.text, (struct slice){0});
    return refuse_because(
        s, "the signature is incorrect, or does not use the algorithm named in the request",
        algorithm);
}

static enum rc take_key(struct ssh_session *s, struct slice request, bool bound, struct rd *r)
{
    struct ssh_server *server = server_of(s);
    struct ssh_login login = {.user = server->user, .proved = rd_u8(r)};
    struct slice offer = r->in;
    struct ssh_key key;
    struct err why = {0};
    struct slice algorithm = ssh_rd_string(r);
    login.algorithm = ssh_algorithm_find(SSH_FOR_USERS, algorithm);
    login.blob = ssh_rd_string(r);
    offer.n -= r->in.n;
    bool is_for_us = !bound || slice_eq(ssh_rd_string(r), host_key(s, s->facts.host_key));
    request.n -= r->in.n;
    struct slice signature = login.proved ? ssh_rd_string(r) : (struct slice){0};
    if (rd_done(r) != RC_OK)
        return RC_MALFORMED;
    server->awaits_proof = server->awaits_proof && !login.proved;
    if (!is_for_us)
        return refuse_because(s, "the authentication request is bound to a different host key",
                              (struct slice){0});
    if (!login.algorithm)
        return refuse_because(s, "the signature algorithm is not supported", algorithm);
    if (!ssh_algorithm_fits(login.algorithm, login.blob))
        return refuse_because(s, "the key's type does not match the signature algorithm",
                              algorithm);
    if (ssh_key_claimed(login.blob, &key, &why) != RC_OK)
        return refuse_because(s, why.text, (struct slice){0});
    if (login.proved && !is_proof(s, &key, login.algorithm, request, signature))
        return refuse_proof(s, &key, algorithm);
    login.token_flags = ssh_signature_flags(signature);
    server->proved = login.proved;
    if (!login.proved)
        buf_append_slice(&server->offer, offer);
    s->asking = true;
    server->ops->login(s->arg, &login);
    return RC_OK;
}

static enum rc take_request(struct ssh_session *s, struct rd *r)
{
    struct ssh_server *server = server_of(s);
    struct slice request = r->in;
    struct slice user = ssh_rd_string(r);
    struct slice service = ssh_rd_string(r);
    struct slice method = ssh_rd_string(r);
    if (r->failed || user.n == 0 || user.n >= SSH_USER_MAX || text_hidden(user) ||
        memchr(user.p, 0, user.n))
        return RC_MALFORMED;
    bool is_first = !server->user;
    if (is_first)
        server->user = mem_printf("%.*s", (int)user.n, (const char *)user.p);
    if (is_first && server->ops->user) {
        buf_append_slice(&server->first, request);
        s->asking = true;
        server->ops->user(s->arg, server->user);
        return RC_OK;
    }
    if (!slice_eq(user, slice_str(server->user)) || !slice_eq(service, SLICE_LIT("ssh-connection")))
        return ssh_fail(s, RC_PROTOCOL, SSH_REASON_PROTOCOL,
                        "Change of username or service not allowed");
    /* As in sshd, every attempt counts towards the limit, except an initial "none" request, which
     * only asks for the list of methods. */
    bool counts = server->has_tried || !slice_eq(method, SLICE_LIT("none"));
    server->has_tried = true;
    bool bound = slice_eq(method, SLICE_LIT(HOSTBOUND_METHOD));
    if (bound || slice_eq(method, SLICE_LIT("publickey")))
        return take_key(s, request, bound, r);
    if (slice_eq(method, SLICE_LIT("none")))
        return refuse_attempt(s, counts);
    return refuse_because(s, "only public keys are accepted, and the client tried another method",
                          method);
}

static void allow_tries(struct ssh_session *s, unsigned tries_max)
{
    server_of(s)->tries_left = tries_max;
    server_of(s)->messages_left = (tries_max + 1ull) * MESSAGES_PER_TRY;
}

void ssh_server_continue(struct ssh_session *s, unsigned tries_max)
{
    struct rd r = {.in = buf_slice(&server_of(s)->first)};
    ssh_resume(s);
    allow_tries(s, tries_max);
    if (!ssh_is_over(s) && take_request(s, &r) != RC_OK)
        ssh_fail(s, RC_PROTOCOL, SSH_REASON_PROTOCOL,
                 "protocol error: malformed authentication request");
    buf_fini(&server_of(s)->first);
}

static enum rc handle_message(struct ssh_session *s, unsigned type, struct rd *r)
{
    if (server_of(s)->messages_left-- == 0)
        return too_many(s);
    /* OpenSSH's ssh answers SERVICE_ACCEPT at once, which gives a more exact round-trip time than
     * the key exchange. Other clients may send their request without waiting. */
    if (s->phase == PHASE_LOGIN && ssh_peer_is_openssh(s))
        s->rtt_ns = min_u64(s->rtt_ns, env_now_ns(s->env) - server_of(s)->service_ns);
    if (type == MSG_USERAUTH_REQUEST && s->phase == PHASE_LOGIN)
        return take_request(s, r);
    if (type != MSG_SERVICE_REQUEST || !slice_eq(ssh_rd_string(r), SLICE_LIT("ssh-userauth")))
        return RC_PROTOCOL;
    /* The phase may already be PHASE_LOGIN, because paramiko repeats the service request before
     * each attempt. */
    if (s->phase == PHASE_SERVICE)
        ssh_set_phase(s, PHASE_LOGIN);
    server_of(s)->service_ns = env_now_ns(s->env);
    ssh_send(s, MSG_SERVICE_ACCEPT, "t", "ssh-userauth");
    return rd_done(r);
}

static void fini(struct ssh_session *s)
{
    free(server_of(s)->user);
    buf_fini(&server_of(s)->first);
    buf_fini(&server_of(s)->offer);
}

struct ssh_session *ssh_server_new(const struct ssh_session_options *opt,
                                   const struct ssh_server_ops *ops, unsigned tries_max)
{
    static const struct ssh_role role = {true, on_hashed, host_key, handle_message, fini};
    struct ssh_session *s = session_new(opt, &role, sizeof(struct ssh_server));
    server_of(s)->ops = ops;
    allow_tries(s, tries_max);
    exchange_init(s, &opt->offer);
    return s;
}
