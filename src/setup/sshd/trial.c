/* trial - logs in to the account as a member would, and learns sshd's host key. */
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "net/io/blocking.h"
#include "net/io/dial.h"
#include "setup/sshd/inner.h"
#include "ssh/proto/cert.h"
#include "ssh/proto/client.h"
#include "ssh/proto/private.h"
#include "ssh/proto/request.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

#define TRIAL_MS   60000u /* sshd may wait for DNS or PAM */
#define CONNECT_MS 5000u
#define PLAIN_HOST_KEYS                                                                            \
    "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521,rsa-sha2-512,"        \
    "rsa-sha2-256"

struct trial {
    struct arena *arena;
    struct blocking_loop loop;
    struct ssh_session *session;
    struct pki_key *key;
    struct slice certificate;
    struct slice host_key;
    bool passed;
    const char *ended; /* the reason, or NULL */
};

/* The key is checked afterwards, because sshd penalizes a client that leaves without a login. */
static void on_host_key(void *arg, struct slice blob)
{
    struct trial *t = arg;
    t->host_key = arena_copy(t->arena, blob);
    ssh_client_trust(t->session);
}

static struct slice on_key(void *arg, size_t number)
{
    return number == 0 ? ((struct trial *)arg)->certificate : (struct slice){0};
}

static bool on_sign(void *arg, size_t number, const char *algorithm, struct slice data,
                    struct buf *out)
{
    (void)number;
    return ssh_sign_by(((struct trial *)arg)->key, algorithm, data, out);
}

static void on_answer(void *arg, enum rc rc, struct slice body)
{
    struct trial *t = arg;
    (void)body;
    t->passed = rc != RC_CLOSED;
    if (t->passed)
        ssh_session_end(t->session, SSH_REASON_APPLICATION, "end of moat's trial login");
}

/* sshd can still fail after it has accepted the key, so the trial waits for one more answer. */
static void on_ready(void *arg)
{
    struct trial *t = arg;
    ssh_request_send(t->session, &(struct ssh_request){SSH_REQUEST_PROBE}, on_answer, t);
}

static void on_closed(void *arg, enum rc rc, const char *why)
{
    struct trial *t = arg;
    (void)rc;
    t->ended = arena_string(t->arena, slice_str(why));
}

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct ssh_session_ops session_ops = {on_ready, on_closed};
    static const struct ssh_client_ops client_ops = {on_host_key, on_key, on_sign};
    struct trial *t = arg;
    const struct ssh_session_options opt = {io_loop_env(t->loop.io), &session_ops, t,
                                            .offer.host_keys = PLAIN_HOST_KEYS};
    (void)c;
    (void)peer;
    t->session = ssh_client_new(&opt, &client_ops, ROUTE_ACCOUNT);
    return ssh_session_layer(t->session);
}

static bool has_ended(void *arg)
{
    return ((struct trial *)arg)->ended;
}

/* The certificate has no extensions, so it permits nothing but the login. */
static enum rc certify(struct trial *t, const struct pki_key *ca, struct err *err)
{
    AUTO(buf_fini) struct buf blob = {0};
    AUTO(buf_fini) struct buf principals = {0};
    AUTO(buf_fini) struct buf out = {0};
    ssh_key_write(t->key, &blob);
    ssh_wr_string(&principals, SLICE_LIT(ROUTE_MEMBER_PRINCIPAL));
    struct ssh_cert cert = {SSH_CERT_USER, .id = SLICE_INIT("moat trial login"),
                            .principals = buf_slice(&principals), .until_s = SSH_CERT_FOREVER};
    enum rc rc = ssh_key_parse(buf_slice(&blob), &cert.key, err);
    if (rc == RC_OK)
        ssh_cert_issue(&cert, ca, &out);
    t->certificate = arena_copy(t->arena, buf_slice(&out));
    return rc;
}

static void log_in(struct sshd_job *j, struct trial *t)
{
    io_dial(t->loop.io, &(struct io_dial_options){.host = j->sshd.host,
                                                  .port = setup_text(&j->s, "%u", j->sshd.port),
                                                  .timeout_ms = CONNECT_MS,
                                                  .arg = t,
                                                  .on_connect = on_connect,
                                                  .on_fail = on_closed});
    io_loop_run_until(t->loop.io, TRIAL_MS, has_ended, t);
    if (t->passed)
        return;
    if (t->session) {
        setup_advise(&j->s, "sshd's log has the cause, such as a PAM rule or a locked account:");
        setup_advise(&j->s, "  journalctl -n 20 -t sshd -t sshd-session");
    } else {
        setup_advise(&j->s, "Check that the firewall lets this machine connect to its own sshd.");
    }
    err_set(&j->s.err, RC_PERMISSION,
            "the trial login as " ROUTE_ACCOUNT " at %s port %u failed: %s", j->sshd.host,
            j->sshd.port, t->ended ? t->ended : "timed out");
}

enum rc sshd_trial(struct sshd_job *j, const struct pki_key *ca)
{
    AUTO(buf_fini) struct buf line = {0};
    struct trial t = {&j->s.arena};
    struct err *err = &j->s.err;
    if (pki_key_new(PKI_ECDSA, 256, &t.key, err) == RC_OK && certify(&t, ca, err) == RC_OK &&
        blocking_loop_init(&t.loop, err) == RC_OK) {
        log_in(j, &t);
        blocking_loop_fini(&t.loop);
    }
    pki_key_free(t.key);
    if (err->rc != RC_OK)
        return err->rc;
    if (!sshd_has_host_key(j, t.host_key))
        return err_set(err, RC_FOREIGN,
                       "the server at %s port %u has a host key that is in none of sshd's HostKey "
                       "files; check whether a firewall redirects the port",
                       j->sshd.host, j->sshd.port);
    ssh_line_write(t.host_key, "", &line);
    j->opt->host_key = arena_string(j->opt->arena, text_trim_space(buf_slice(&line)));
    return RC_OK;
}

/* With HostKeyAgent, a HostKey file has only the public key. */
bool sshd_has_host_key(struct sshd_job *j, struct slice blob)
{
    const char *const *paths = sshd_decide_host_key_files(j->before, &j->s.arena);
    for (size_t i = 0; paths[i]; i++) {
        AUTO(secret_buf_fini) struct buf text = {0};
        AUTO(buf_fini) struct buf key = {0};
        if (atomic_file_read(paths[i], &text, NULL) == RC_OK &&
            (ssh_private_public(buf_slice(&text), &key, NULL) == RC_OK ||
             ssh_line_read(buf_slice(&text), &key, NULL) == RC_OK) &&
            slice_eq(buf_slice(&key), blob))
            return true;
    }
    return false;
}
