#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/crypto/system.h"
#include "net/tls/inner.h"
#include "net/tls/published.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A server's default TLS 1.2 cipher suites. They are limited to those that security scanners
 * accept. */
#define SUITES_12 "ECDHE+AESGCM:ECDHE+CHACHA20"

static enum rc load_trusted(SSL_CTX *ctx, const struct tls_options *opt, struct err *err)
{
    if (opt->server && !opt->clients.ask && !text_is_set(opt->cacert))
        return RC_OK; /* the server does not verify clients, so it needs no CAs */
    if (!text_is_set(opt->cacert) && opt->skip_verify)
        return RC_OK; /* the system's CAs take long to load, and would not be used */
    if (!text_is_set(opt->cacert)) {
        system_load_cas(SSL_CTX_get_cert_store(ctx));
        return RC_OK;
    }
    return files_load_cas(opt->cacert, opt->server, ctx, err);
}

/* Encode the ALPN protocol list, with a length byte before each name (RFC 7301 3.1). */
static void encode_protocols(struct tls *t)
{
    const char *list = t->opt.protocols;
    while (*list) {
        size_t n = strcspn(list, ",");
        must(n > 0 && t->protocols_n + 1 + n <= sizeof(t->protocols));
        t->protocols[t->protocols_n++] = (unsigned char)n;
        memcpy(t->protocols + t->protocols_n, list, n);
        t->protocols_n += (unsigned)n;
        list += n + (list[n] == ',');
    }
}

/* The server's ALPN callback. Selects the first of the server's protocols that the client
 * offers. */
static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *n,
                           const unsigned char *in, unsigned in_n, void *arg)
{
    const struct tls *t = arg;
    unsigned char *chosen;
    (void)ssl;
    if (SSL_select_next_proto(&chosen, n, t->protocols, t->protocols_n, in, in_n) !=
        OPENSSL_NPN_NEGOTIATED)
        return SSL_TLSEXT_ERR_ALERT_FATAL; /* RFC 7301 3.2 */
    *out = chosen;
    return SSL_TLSEXT_ERR_OK;
}

/* ---- Loading the settings ---- */

static enum rc set_versions(SSL_CTX *ctx, const struct tls_options *opt, struct err *err)
{
    static const int numbers[] = {[TLS_VERSION_ANY] = 0,
                                  [TLS_VERSION_12] = TLS1_2_VERSION,
                                  [TLS_VERSION_13] = TLS1_3_VERSION};
    struct buf list = {0};
    enum tls_version min = opt->min ? opt->min : TLS_VERSION_12;
    enum rc rc = ciphers_list(opt->ciphers, opt->cipher_count, &list, err);
    const char *allowed = opt->cipher_count > 0 ? (const char *)list.p
                          : opt->server         ? SUITES_12
                                                : NULL;
    if (rc == RC_OK && allowed && SSL_CTX_set_cipher_list(ctx, allowed) != 1) {
        min = TLS_VERSION_13; /* none of the allowed suites is a TLS 1.2 suite */
        ERR_clear_error();    /* a leftover error would be blamed for a later failure */
    }
    buf_fini(&list);
    SSL_CTX_set_min_proto_version(ctx, numbers[min]);
    SSL_CTX_set_max_proto_version(ctx, numbers[opt->max]);
    return rc;
}

static void set_server(struct tls *t, struct credentials *to)
{
    SSL_CTX *ctx = to->ctx;
    hello_listen(ctx);
    if (t->protocols_n > 0)
        SSL_CTX_set_alpn_select_cb(ctx, choose_protocol, t);
    SSL_CTX_set_options(ctx, SSL_OP_CIPHER_SERVER_PREFERENCE);
    ciphers_order(ctx);
    sessions_install(to);
}

bool tls_is_stale(const struct tls *t)
{
    return !t->reading && files_stamp(t) != t->stamp;
}

void credentials_unref(struct credentials *l)
{
    must(l->refs > 0);
    if (--l->refs > 0)
        return;
    pairs_fini(&l->pairs);
    sessions_fini(&l->issuers);
    SSL_CTX_free(l->ctx);
    X509_STORE_free(l->revoked);
    free(l);
}

static enum rc load(struct tls *t, struct credentials *to, struct err *err)
{
    SSL_CTX *ctx = to->ctx;
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION); /* as HTTP/2 requires (RFC 9113 9.2.1) */
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS);   /* idle connections keep no buffers */
    /* Send only the chain from the file. Otherwise OpenSSL would build a chain in every
     * handshake. */
    SSL_CTX_set_mode(ctx, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_session_id_context(ctx, (const unsigned char *)"moat", 4);
    verify_install(ctx, &t->opt);
    if (t->opt.server)
        set_server(t, to);
    else if (t->protocols_n > 0)
        must(SSL_CTX_set_alpn_protos(ctx, t->protocols, t->protocols_n) == 0);
    enum rc rc = set_versions(ctx, &t->opt, err);
    if (rc == RC_OK)
        rc = load_trusted(ctx, &t->opt, err);
    if (rc == RC_OK)
        rc = pairs_load(t, to, err);
    if (rc == RC_OK && *t->opt.clients.crl && !lost_crl_load(t, to))
        rc = files_load_crls(t->opt.clients.crl, &to->revoked, err);
    return rc;
}

struct tls_reading tls_reading_begin(struct tls *t, bool forced)
{
    must(!t->reading);
    t->reading = true;
    return (struct tls_reading){.tls = t, .forced = forced};
}

void tls_reading_run(struct tls_reading *r)
{
    struct tls *t = r->tls;
    /* files_stamp hashes the metadata of the TLS files. Compute it before reading them, so that a
     * change during the read causes another reload. */
    r->stamp = files_stamp(t);
    r->tried = r->forced || r->stamp != t->stamp;
    if (!r->tried)
        return;
    ERR_clear_error();
    SSL_CTX *ctx = SSL_CTX_new(t->opt.server ? TLS_server_method() : TLS_client_method());
    if (!ctx) {
        r->rc = err_set(&r->err, RC_INVALID, "cannot initialize OpenSSL (check openssl.cnf): %s",
                        tls_reason());
        return;
    }
    r->credentials = mem_zalloc(sizeof(*r->credentials));
    r->credentials->ctx = ctx;
    r->credentials->refs = 1;
    r->credentials->published = &t->published;
    r->credentials->generation = t->credentials ? t->credentials->generation + 1 : 1;
    r->rc = load(t, r->credentials, &r->err);
}

void tls_reading_end(struct tls_reading *r)
{
    struct tls *t = r->tls;
    struct credentials *left = r->credentials;
    t->reading = false;
    t->stamp = r->stamp;
    if (r->tried && r->rc == RC_OK) {
        left = t->credentials;
        t->credentials = r->credentials;
    }
    if (left)
        credentials_unref(left);
    r->credentials = NULL;
}

enum rc tls_reload(struct tls *t, struct err *err)
{
    if (t->reading)
        return RC_OK;
    struct tls_reading r = tls_reading_begin(t, true);
    tls_reading_run(&r);
    tls_reading_end(&r);
    return r.rc == RC_OK ? RC_OK : err_set(err, r.rc, "%s", r.err.text);
}

struct tls *tls_new(const struct tls_options *opt, struct err *err)
{
    struct tls *t = mem_zalloc(sizeof(*t));
    const char *const words[] = {opt->cacert,      opt->cert,      opt->key,
                                 opt->clients.crl, opt->protocols, opt->domain};
    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        t->words[i] = mem_strdup(words[i] ? words[i] : "");
    t->opt = *opt;
    t->opt.cacert = t->words[0];
    t->opt.cert = t->words[1];
    t->opt.key = t->words[2];
    t->opt.clients.crl = t->words[3];
    t->opt.protocols = t->words[4];
    t->opt.domain = t->words[5];
    size_t n = strlen(t->opt.domain);
    if (n > 1 && t->opt.domain[n - 1] == '.') /* names in certificates have no trailing dot */
        t->words[5][n - 1] = '\0';
    encode_protocols(t);
    t->method = tls_bio_method();
    t->published.lock = CRYPTO_THREAD_lock_new();
    must(t->published.lock); /* fails only if out of memory */
    t->refs = 1;
    list_init(&t->layers);
    if (tls_reload(t, err) == RC_OK)
        return t;
    tls_destroy(t);
    return NULL;
}

void tls_unref(struct tls *t)
{
    must(t->refs > 0);
    if (--t->refs > 0)
        return;
    if (t->credentials)
        credentials_unref(t->credentials);
    published_free(t->published.set);
    CRYPTO_THREAD_lock_free(t->published.lock);
    BIO_meth_free(t->method);
    secret_buf_fini(&t->plain);
    for (size_t i = 0; i < ARRAY_LEN(t->words); i++)
        free(t->words[i]);
    free(t);
}

void tls_destroy(struct tls *t)
{
    if (t)
        tls_unref(t);
}
