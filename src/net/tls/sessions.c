/* TLS session resumption. The client's ticket holds the session, encrypted with keys that are
 * replaced at each reload.
 *
 * On resumption, the client's whole chain must be checked for revocation and expiry, but OpenSSL
 * stores only the leaf certificate in the ticket. The server therefore keeps a table of the issuer
 * chains that it has seen, and stores the table index in the ticket. The issuers themselves are not
 * put in the ticket, because parsing them would cost as much time as resumption saves. */
#include "core/base/must.h"
#include "net/tls/inner.h"

#include <string.h>

void sessions_fini(struct issuers *known)
{
    for (uint32_t i = 0; i < known->n; i++)
        sk_X509_pop_free(known->paths[i], X509_free);
    CRYPTO_THREAD_lock_free(known->lock);
}

static bool has_same_issuers(const STACK_OF(X509) *a, const STACK_OF(X509) *b)
{
    if (sk_X509_num(a) != sk_X509_num(b))
        return false;
    for (int i = 1; i < sk_X509_num(a); i++)
        if (X509_cmp(sk_X509_value(a, i), sk_X509_value(b, i)) != 0)
            return false;
    return true;
}

/* Store the chain unless its issuers are already known, and return its index. Returns
 * TLS_ISSUERS_MAX if the table is full; the session then cannot be resumed. */
static uint32_t remember(struct issuers *known, STACK_OF(X509) *path)
{
    uint32_t i = 0;
    must(CRYPTO_THREAD_write_lock(known->lock) == 1);
    while (i < known->n && !has_same_issuers(known->paths[i], path))
        i++;
    if (i == known->n && i < TLS_ISSUERS_MAX) {
        known->paths[known->n++] = X509_chain_up_ref(path);
        must(known->paths[i]); /* fails only if out of memory */
    }
    CRYPTO_THREAD_unlock(known->lock);
    return i;
}

/* Return the certificate chain of a session, or NULL if it is unknown. The returned stack does not
 * own the certificates. */
static STACK_OF(X509) *recall(struct issuers *known, SSL_SESSION *session)
{
    void *data;
    size_t n;
    uint32_t i;
    if (SSL_SESSION_get0_ticket_appdata(session, &data, &n) != 1 || n != sizeof(i))
        return NULL;
    memcpy(&i, data, sizeof(i));
    must(CRYPTO_THREAD_read_lock(known->lock) == 1);
    STACK_OF(X509) *path = i < known->n ? sk_X509_dup(known->paths[i]) : NULL;
    CRYPTO_THREAD_unlock(known->lock);
    if (path)
        (void)sk_X509_set(path, 0, SSL_SESSION_get0_peer(session));
    return path;
}

static int on_new_ticket(SSL *ssl, void *arg)
{
    struct handshake *s = SSL_get_app_data(ssl);
    SSL_SESSION *session = SSL_get_session(ssl);
    (void)arg;
    if (!s || !s->verdict.path)
        return 1;
    int64_t left_s = s->verdict.expires_s - time(NULL);
    if (left_s < SSL_SESSION_get_timeout(session))
        SSL_SESSION_set_timeout(session, left_s > 0 ? (long)left_s : 0);
    uint32_t i = remember(&s->credentials->issuers, s->verdict.path);
    return SSL_SESSION_set1_ticket_appdata(session, &i, sizeof(i));
}

/* Decide whether a session ticket may be used. If the client's certificate chain is no longer
 * valid, ignore the ticket. That causes a full handshake, which reports the exact error to the
 * client. */
static SSL_TICKET_RETURN on_ticket(SSL *ssl, SSL_SESSION *session, const unsigned char *key_name,
                                   size_t key_name_n, SSL_TICKET_STATUS status, void *arg)
{
    struct handshake *s = SSL_get_app_data(ssl);
    (void)key_name;
    (void)key_name_n;
    (void)arg;
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW)
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    if (SSL_SESSION_get0_peer(session)) {
        STACK_OF(X509) *path = recall(&s->credentials->issuers, session);
        bool valid = path && verify_resumed(s, path);
        sk_X509_free(path);
        if (!valid)
            return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

void sessions_install(struct credentials *l)
{
    l->issuers.lock = CRYPTO_THREAD_lock_new();
    must(l->issuers.lock); /* fails only if out of memory */
    SSL_CTX_set_session_cache_mode(l->ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(l->ctx, 1); /* each ticket costs as much CPU time as a small request */
    SSL_CTX_set_session_ticket_cb(l->ctx, on_new_ticket, on_ticket, NULL);
}
