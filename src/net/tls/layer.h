/* layer - TLS for one connection, as the layer (core/env/layer.h) directly above the socket.
 *
 * The next layer is created only after the handshake, and is given the peer's identity. No data
 * from the peer is passed on before that. When the connection closes, the upper layer's remaining
 * output is sent before close_notify. */
#ifndef MOAT_NET_TLS_LAYER_H
#define MOAT_NET_TLS_LAYER_H

#include "core/env/env.h"
#include "core/env/layer.h"
#include "net/tls/failure.h"
#include "net/tls/tls.h"

/* Maximum bytes of outgoing TLS protocol messages that may be queued for a peer that does not read
 * them. This is enough for any certificate chain. */
#define TLS_UNREAD_MAX (256u << 10)

/* Maximum bytes buffered from a client that keeps sending while its ClientHello is being
 * processed. */
#define TLS_EARLY_MAX (64u << 10)

/* Maximum consecutive key updates from a peer without data between them. Each one costs CPU
 * time. */
#define TLS_KEY_UPDATES_MAX 32u

#define TLS_HANDSHAKE_MS 10000u /* a server's handshake timeout, as in etcd */

/* The peer of a connection, client or server. The fields are valid only during the callback. */
struct tls_peer {
    struct slice protocol; /* the ALPN result, such as "h2"; empty if none */
    struct slice name;     /* the user name in the verified certificate; empty if none */
    const struct x509_st *certificate; /* NULL if no certificate was verified */
};

/* The DNS names and IP addresses among a certificate's subject alternative names. */
struct tls_sans {
    char **dns;
    size_t dns_n;
    char **ip;
    size_t ip_n;
};
void tls_peer_sans(const struct tls_peer *peer, struct tls_sans *out);
void tls_sans_fini(struct tls_sans *sans);

/* Exactly one of on_ready and on_fail is called, once, from within feed, emit or close. */
struct tls_layer_options {
    struct tls *tls;
    /* For a client: the host name or IP address that the server's certificate must be valid for.
     * Only subject alternative names count, not the common name, and a wildcard must be followed by
     * two labels. "" means localhost. NULL accepts any trusted certificate. */
    const char *host;
    void *arg;
    /* Called after the TLS handshake. Returns the protocol layer to run over TLS, or NULL to close
     * the connection. */
    struct layer *(*on_ready)(void *arg, const struct tls_peer *peer);
    /* Called if the handshake fails. The connection then closes by itself. */
    void (*on_fail)(void *arg, const struct tls_failure *failure);
    struct env *env;      /* for a server's handshake timeout */
    struct slice address; /* for tls_list_peers; valid until the connection closes */
};

/* Create the TLS protocol layer for a connection. When the protocol above TLS is closed, its
 * below->why may give the reason, such as a TLS alert. */
struct layer *tls_layer_new(const struct tls_layer_options *opt);

#define TLS_DRAIN_MS 3000u

/* Enable graceful closing. If a client's certificate fails only because its CA was removed,
 * tls_close_untrusted calls `drain` and closes the connection TLS_DRAIN_MS later. The client can
 * finish its requests, and reconnect with a renewed certificate. */
void tls_set_drain(struct tls *tls, void (*drain)(struct layer *above));

#define TLS_FOLLOW_MS 2000u

/* Make a client connection check its TLS files every TLS_FOLLOW_MS. When the client's certificate
 * has been replaced by one from another CA, the connection is drained and closed, so that the old
 * CA can be removed. Call this from on_ready. It does nothing unless tls_set_drain was called. */
void tls_layer_follow_ca(struct layer *l, struct env *env);

/* tls_list_peers returns the number of open connections whose peer certificate was issued by the CA
 * with this key identifier, and calls `visit` for the first `max` of them. The slices are valid
 * only during that call. */
typedef void tls_visit_fn(void *arg, struct slice address, struct slice certificate_pem);
size_t tls_list_peers(struct tls *tls, struct slice ca_key_id, size_t max, tls_visit_fn *visit,
                      void *arg);

#endif
