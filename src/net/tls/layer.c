#include "net/tls/layer.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "net/tls/layer_state.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>

static struct tls_layer *tls_layer_of(struct layer *l)
{
    return CONTAINER_OF(l, struct tls_layer, layer);
}

/* ---- The BIO between OpenSSL and the connection's buffers ---- */

static int bio_write(BIO *bio, const char *p, int n)
{
    struct tls_layer *t = BIO_get_data(bio);
    buf_append(&t->out, p, (size_t)n);
    return n;
}

static int bio_read(BIO *bio, char *p, int max)
{
    struct tls_layer *t = BIO_get_data(bio);
    size_t n = t->in.n < (size_t)max ? t->in.n : (size_t)max;
    BIO_clear_retry_flags(bio);
    if (n == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(p, t->in.p, n);
    t->in = slice_skip(t->in, n);
    return (int)n;
}

static long bio_ctrl(BIO *bio, int what, long number, void *p)
{
    (void)bio;
    (void)number;
    (void)p;
    return what == BIO_CTRL_FLUSH; /* a flush always succeeds; nothing else is supported */
}

BIO_METHOD *tls_bio_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "layer");
    must(method); /* fails only if out of memory */
    BIO_meth_set_write(method, bio_write);
    BIO_meth_set_read(method, bio_read);
    BIO_meth_set_ctrl(method, bio_ctrl);
    return method;
}

/* ---- The handshake ---- */

/* Record that on_ready or on_fail is about to be called, and stop the handshake timer. */
static void mark_reported(struct tls_layer *t)
{
    t->reported = true;
    if (t->opt.env)
        timer_stop(t->opt.env->timers, &t->deadline);
}

static void fail(struct tls_layer *t, const struct tls_failure *failure)
{
    t->in_over = t->out_over = true;
    if (t->reported)
        return;
    mark_reported(t);
    t->opt.on_fail(t->opt.arg, failure);
}

static void on_deadline(struct timer *timer)
{
    struct tls_layer *t = CONTAINER_OF(timer, struct tls_layer, deadline);
    fail(t,
         &(struct tls_failure){.why = "i/o timeout", .fault = TLS_FAULT_SLOW, .server_name = ""});
    t->layer.below->finish(t->layer.below);
}

/* If the client sent plain HTTP to this TLS port, reply with the same error as Go's servers. */
static void answer_plaintext(struct tls_layer *t)
{
    int reason = ERR_GET_REASON(ERR_peek_error());
    if (reason != SSL_R_HTTP_REQUEST)
        return;
    buf_clear(&t->out);
    buf_append_str(&t->out,
                   "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS "
                   "server.\n");
}

static enum rc handshake_failed(struct tls_layer *t)
{
    AUTO(buf_fini) struct buf why = {0};
    struct tls_cert_info shown;
    struct tls_failure failure = failure_of(t->handshake, t->ssl, &why, &shown);
    if (t->opt.tls->opt.server)
        answer_plaintext(t);
    fail(t, &failure);
    return RC_CLOSED;
}

static void on_state(const SSL *ssl, int where, int value)
{
    struct tls_layer *t = BIO_get_data(SSL_get_rbio(ssl));
    OSSL_HANDSHAKE_STATE state = SSL_get_state(ssl);
    (void)value;
    if (where & SSL_CB_LOOP && (state == TLS_ST_SR_KEY_UPDATE || state == TLS_ST_CR_KEY_UPDATE) &&
        ++t->key_updates > TLS_KEY_UPDATES_MAX)
        /* Too many KeyUpdate messages. Drop the remaining input, or OpenSSL would process all of
         * them before it returns. */
        t->in.n = 0;
}

static enum rc ready(struct tls_layer *t)
{
    const unsigned char *protocol;
    unsigned protocol_n;
    AUTO(buf_fini) struct buf name = {0};
    const X509 *x = SSL_get0_peer_certificate(t->ssl);
    if (SSL_get_verify_mode(t->ssl) == SSL_VERIFY_NONE)
        x = NULL; /* ignore a certificate that was not verified */
    if (x)
        names_user(x, t->opt.tls->opt.clients.user, &name);
    SSL_get0_alpn_selected(t->ssl, &protocol, &protocol_n);
    const struct tls_peer peer = {
        .protocol = slice_of(protocol, protocol_n), .name = buf_slice(&name), .certificate = x};
    t->verdict = t->handshake->verdict;
    t->handshake->verdict = (struct verdict){0};
    mark_reported(t);
    t->above = t->opt.on_ready(t->opt.arg, &peer);
    if (!t->above)
        return RC_CANCELED;
    t->above->below = &t->below;
    SSL_set_info_callback(t->ssl, on_state);
    list_add_tail(&t->opt.tls->layers, &t->in_tls);
    if (t->opt.tls->opt.server && t->handshake->credentials->pairs.n > 1)
        /* Release the private key, which would otherwise stay in memory until the connection
         * closes. */
        SSL_certs_clear(t->ssl);
    if (t->above->ops->pending(t->above))
        t->layer.below->wake(t->layer.below);
    return RC_OK;
}

static void expect_host(struct tls_layer *t, const char *host)
{
    size_t n = strlen(host);
    n -= n > 1 && host[n - 1] == '.'; /* names in certificates have no trailing dot */
    if (strchr(host, ':'))
        n = strcspn(host, "%"); /* addresses in certificates have no IPv6 zone */
    t->handshake->host = n ? mem_printf("%.*s", (int)n, host) : mem_strdup("localhost");
    if (!ip_is_address(t->handshake->host))
        SSL_set_tlsext_host_name(t->ssl, t->handshake->host);
}

/* Create the SSL object, using the currently loaded credentials. */
static void begin_handshake(struct tls_layer *t)
{
    struct tls *tls = t->opt.tls;
    BIO *bio = BIO_new(tls->method);
    t->handshake = mem_zalloc(sizeof(*t->handshake));
    t->handshake->opt = &tls->opt;
    t->handshake->credentials = tls->credentials;
    tls->credentials->refs++;
    t->ssl = SSL_new(tls->credentials->ctx); /* takes a reference to ctx */
    must(bio && t->ssl);                     /* fails only if out of memory */
    SSL_set_app_data(t->ssl, t->handshake);
    BIO_set_data(bio, t);
    BIO_set_init(bio, 1);
    SSL_set_bio(t->ssl, bio, bio); /* t->ssl takes ownership of bio */
    if (tls->opt.server)
        SSL_set_accept_state(t->ssl);
    else
        SSL_set_connect_state(t->ssl);
    if (t->opt.host)
        expect_host(t, t->opt.host);
}

static void end_handshake(struct tls_layer *t)
{
    struct handshake *s = t->handshake;
    if (!s)
        return;
    t->handshake = NULL;
    SSL_set_app_data(t->ssl, NULL);
    verdict_fini(&s->verdict);
    free(s->host);
    credentials_unref(s->credentials);
    free(s);
}

/* Run one step of the handshake. May run on the loop thread or on a worker. */
static void take_step(struct tls_layer *t)
{
    struct handshake *s = t->handshake;
    must(s);
    ERR_clear_error(); /* other code on this thread may have left errors */
    int rv = SSL_do_handshake(t->ssl);
    s->result = SSL_get_error(t->ssl, rv);
    s->error = ERR_peek_error();
}

/* Handle the result of a handshake step. Returns RC_AGAIN if more input from the peer is needed. */
static enum rc check_handshake_step(struct tls_layer *t)
{
    struct handshake *s = t->handshake;
    enum rc rc = RC_AGAIN;
    if (s->result == SSL_ERROR_WANT_READ)
        return rc;
    /* Verify again, because the TLS files may have been reloaded since the handshake began. */
    bool accepted = s->result == SSL_ERROR_NONE && verify_again(t->opt.tls, t->ssl, &s->verdict);
    rc = accepted ? ready(t) : handshake_failed(t);
    end_handshake(t);
    return rc;
}

static enum rc run_handshake(struct tls_layer *t)
{
    take_step(t);
    return check_handshake_step(t);
}

/* Return true for a client that has not sent its ClientHello yet. */
static bool is_to_begin(const struct tls_layer *t)
{
    return !t->reported && !t->opt.tls->opt.server && SSL_in_before(t->ssl);
}

/* ---- Operations for the layer above (struct layer_below) ---- */

static struct tls_layer *above_of(struct layer_below *b)
{
    return CONTAINER_OF(b, struct tls_layer, below);
}

static void below_wake(struct layer_below *b)
{
    struct layer_below *below = above_of(b)->layer.below;
    below->wake(below);
}

static void below_pause(struct layer_below *b, bool paused)
{
    struct layer_below *below = above_of(b)->layer.below;
    below->pause(below, paused);
}

static void below_finish(struct layer_below *b)
{
    struct tls_layer *t = above_of(b);
    t->in_over = t->ending = true;
    t->layer.below->finish(t->layer.below);
}

static void below_end(struct layer_below *b)
{
    struct tls_layer *t = above_of(b);
    t->ending = true;
    t->layer.below->end(t->layer.below);
}

/* ---- Reading ---- */

/* Clear errors that other code on this thread has left. Check first, which is much cheaper than
 * clearing. */
static void clear_errors(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

/* Decrypt one record and feed it to the layer above. Returns RC_AGAIN if more input is needed. */
static enum rc read_record(struct tls_layer *t)
{
    NOT_ZEROED uint8_t plain[SSL3_RT_MAX_PLAIN_LENGTH];
    int n = SSL_read(t->ssl, plain, sizeof(plain));
    if (t->key_updates > TLS_KEY_UPDATES_MAX) {
        t->below.why = "the remote side sent too many TLS key updates without any data";
        return RC_LIMIT;
    }
    if (n > 0) {
        t->key_updates = 0;
        enum rc rc = t->above->ops->feed(t->above, slice_of(plain, (size_t)n));
        secret_wipe(plain, (size_t)n);
        /* If no input is left, return RC_AGAIN to stop reading. Another SSL_read would return
         * nothing, but would still allocate and free OpenSSL's buffer. */
        return rc == RC_OK && t->in.n == 0 && !SSL_has_pending(t->ssl) ? RC_AGAIN : rc;
    }
    switch (SSL_get_error(t->ssl, n)) {
    case SSL_ERROR_WANT_READ:
        return RC_AGAIN;
    case SSL_ERROR_ZERO_RETURN:
        t->in_over = t->heard_end = true;
        if (!t->above->ops->ended)
            return RC_END;
        t->above->ops->ended(t->above);
        return RC_OK;
    default: /* for example an alert, which in TLS 1.3 may follow the handshake */
        t->below.why = tls_reason();
        t->out_over = true;
        return RC_CLOSED;
    }
}

/* `rc` is the result of the previous step. If it is RC_OK, process all input in t->in. If not,
 * discard the input and only handle `rc`. */
static enum rc read_on(struct tls_layer *t, enum rc rc)
{
    while (rc == RC_OK && !t->in_over) {
        clear_errors();
        rc = t->above ? read_record(t) : run_handshake(t);
    }
    t->in = (struct slice){0};
    /* OpenSSL generates some replies itself, for example to a renegotiation request. Limit how many
     * of them may be queued. */
    if (t->out.n > TLS_UNREAD_MAX) {
        t->below.why = "the remote side keeps sending TLS messages that need a reply, but does not "
                       "read the replies";
        rc = RC_LIMIT;
    }
    if (rc != RC_OK && rc != RC_AGAIN) /* the error makes the layer below close the connection */
        t->in_over = t->ending = true;
    if (t->out.n > 0)
        t->layer.below->wake(t->layer.below);
    return rc == RC_AGAIN ? RC_OK : rc;
}

static void layer_free(struct tls_layer *t)
{
    end_handshake(t);
    verdict_fini(&t->verdict);
    list_remove(&t->in_tls);
    SSL_free(t->ssl);
    tls_unref(t->opt.tls);
    buf_fini(&t->held);
    buf_fini(&t->early);
    buf_fini(&t->out);
    free(t);
}

/* ---- Handshake steps on a worker thread ---- */

static void on_worker(struct job *job)
{
    struct tls_layer *t = CONTAINER_OF(job, struct tls_layer, step);
    if (!t->gone)
        take_step(t);
}

/* Return true if this input may make OpenSSL use the private key. Such a handshake step is slow, so
 * it runs on a worker thread. All other steps cost less than the switch to a worker.
 *
 * The key is used to sign the reply to the ClientHello (which may arrive in pieces), and to decrypt
 * an RSA key exchange. Return false for alerts and non-TLS input, because their sender may
 * disconnect before a worker processes them. */
static bool takes_key(const SSL *ssl, struct slice in)
{
    uint8_t none;
    if (in.p[0] == SSL3_RT_ALERT || (SSL_in_before(ssl) && in.p[0] != SSL3_RT_HANDSHAKE))
        return false;
    if (SSL_get_state(ssl) == TLS_ST_SW_SRVR_DONE) /* TLS 1.2: the client's key exchange is next */
        return SSL_CIPHER_get_kx_nid(SSL_get_pending_cipher(ssl)) == NID_kx_rsa;
    return SSL_get_finished(ssl, &none, 0) == 0;
}

static void hand_over(struct tls_layer *t, struct slice in)
{
    struct env *env = t->opt.env;
    uint64_t now_ns = env_now_ns(env);
    buf_append_slice(&t->held, in);
    t->in = buf_slice(&t->held);
    t->left_ns = t->deadline.due_ns > now_ns ? t->deadline.due_ns - now_ns : 0;
    timer_stop(env->timers, &t->deadline);
    t->on_worker = true;
    worker_submit(env->workers, QUEUE_KEYS, &t->step);
}

static enum rc layer_feed(struct layer *l, struct slice in)
{
    struct tls_layer *t = tls_layer_of(l);
    /* A worker thread is running a handshake step. Buffer the input instead of pausing, so that a
     * disconnect of the client is still noticed. */
    if (t->on_worker) {
        buf_append_slice(&t->early, in);
        if (t->early.n > TLS_EARLY_MAX)
            t->layer.below->pause(t->layer.below, true);
        return RC_OK;
    }
    if (!t->ssl)
        begin_handshake(t);
    if (t->handshake && t->opt.env && t->opt.env->workers && takes_key(t->ssl, in)) {
        hand_over(t, in);
        return RC_OK;
    }
    t->in = in;
    return read_on(t, RC_OK);
}

static void on_back(struct job *job)
{
    struct tls_layer *t = CONTAINER_OF(job, struct tls_layer, step);
    t->on_worker = false;
    if (t->gone) {
        layer_free(t);
        return;
    }
    env_after(t->opt.env, &t->deadline, t->left_ns);
    t->layer.below->pause(t->layer.below, false);
    /* OpenSSL's error queue is thread-local, so copy the worker's error to this thread. */
    ERR_clear_error();
    if (t->handshake->error)
        ERR_raise(ERR_GET_LIB(t->handshake->error), ERR_GET_REASON(t->handshake->error));
    enum rc rc = read_on(t, check_handshake_step(t));
    buf_fini(&t->held);
    AUTO(buf_fini) struct buf early = t->early;
    t->early = (struct buf){0};
    if (rc == RC_OK && early.n > 0)
        rc = layer_feed(&t->layer, buf_slice(&early));
    t->failed = rc;
    if (t->failed != RC_OK)
        t->layer.below->finish(t->layer.below);
}

static enum rc seal(struct tls_layer *t, struct slice plain)
{
    if (plain.n == 0 || t->out_over)
        return RC_OK;
    clear_errors();
    t->out_over = SSL_write(t->ssl, plain.p, (int)plain.n) != (int)plain.n;
    return t->out_over ? RC_CLOSED : RC_OK;
}

/* Send close_notify, without waiting for the peer's. */
static void send_close_notify(struct tls_layer *t)
{
    t->out_over = true;
    ERR_clear_error();
    (void)SSL_shutdown(t->ssl);
}

static enum rc layer_emit(struct layer *l, struct buf *out, size_t max)
{
    struct tls_layer *t = tls_layer_of(l);
    struct buf *plain = &t->opt.tls->plain;
    enum rc rc = RC_OK;
    if (t->on_worker)
        return rc;
    if (is_to_begin(t)) {
        ERR_clear_error();
        rc = run_handshake(t) == RC_AGAIN ? RC_OK : RC_CLOSED;
    }
    if (t->above && t->out.n < max) {
        /* Reserve twice `max`, because the layer above may exceed `max` by one frame. */
        secret_buf_reserve(plain, 2 * max);
        /* Send no more data to a peer whose certificate is no longer accepted. Otherwise a steady
         * stream of output, such as watch events, would keep the connection open. */
        if (!t->verdict.cause)
            rc = t->above->ops->emit(t->above, plain, max - t->out.n);
        if (plain->n == 0 && t->ending && !t->out_over)
            send_close_notify(t);
    }
    if (seal(t, buf_slice(plain)) != RC_OK)
        rc = RC_CLOSED;
    buf_append_slice(out, buf_slice(&t->out));
    buf_fini(&t->out);
    secret_wipe(plain->p, plain->n);
    buf_clear(plain);
    return rc;
}

static bool layer_pending(const struct layer *l)
{
    const struct tls_layer *t = (const void *)((const char *)l - offsetof(struct tls_layer, layer));
    return !t->on_worker && (t->out.n > 0 || is_to_begin(t) ||
                             (t->above && !t->out_over && t->above->ops->pending(t->above)));
}

/* Handle the socket's EOF. Unless close_notify came first, the data may be truncated. */
static void layer_ended(struct layer *l)
{
    struct tls_layer *t = tls_layer_of(l);
    if (t->heard_end)
        return;
    t->cut = t->in_over = t->ending = true;
    l->below->finish(l->below);
}

static void layer_close(struct layer *l, enum rc why)
{
    struct tls_layer *t = tls_layer_of(l);
    if (why == RC_OK)
        why = t->failed;
    /* Without close_notify, the data may have been truncated, so do not report a clean end. */
    if (t->cut || (why == RC_END && !t->heard_end))
        why = RC_CLOSED;
    if (t->above)
        t->above->ops->close(t->above, why);
    else
        fail(t, &(struct tls_failure){
                    .why = t->opt.tls->opt.server
                               ? "EOF"
                               : "the server closed the connection during the TLS handshake",
                    .fault = TLS_FAULT_GONE,
                    .server_name = ""});
    t->gone = true;
    if (t->opt.env)
        timer_stop(t->opt.env->timers, &t->deadline);
    if (!t->on_worker)
        layer_free(t);
}

/* ---- Creating the layer ---- */

struct layer *tls_layer_new(const struct tls_layer_options *opt)
{
    static const struct layer_ops ops = {layer_feed, layer_emit, layer_pending, layer_close,
                                         layer_ended};
    struct tls_layer *t = mem_zalloc(sizeof(*t));
    t->layer.ops = &ops;
    t->below = (struct layer_below){below_wake, below_pause, below_finish, below_end};
    t->opt = *opt;
    list_init(&t->in_tls);
    t->opt.tls->refs++;
    t->deadline.fire = on_deadline;
    t->step = (struct job){on_worker, on_back};
    if (!opt->tls->opt.server)
        begin_handshake(t);
    else if (opt->env)
        env_after(opt->env, &t->deadline, (uint64_t)TLS_HANDSHAKE_MS * NS_PER_MS);
    return &t->layer;
}
