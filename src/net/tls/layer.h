/* layer - TLS on one connection, as a layer (core/env/layer.h): the bottom one, on a socket.
 *
 * The layer above is made when the handshake is through, and told who is there; no byte of the
 * peer's gets anywhere before. Its last words go out before ours (close_notify). */
#ifndef MOAT_NET_TLS_LAYER_H
#define MOAT_NET_TLS_LAYER_H

#include "core/env/env.h"
#include "core/env/layer.h"
#include "net/tls/failure.h"
#include "net/tls/tls.h"

/* Bytes of TLS's own that a peer may leave unread; more than any certificates take. */
#define TLS_UNREAD_MAX (256u << 10)

/* Of a client that does not wait for the answer to its hello, until that is there. */
#define TLS_EARLY_MAX (64u << 10)

/* Key updates of a peer's in a row, with no data between them. Each costs us new keys. */
#define TLS_KEY_UPDATES_MAX 32u

#define TLS_HANDSHAKE_MS 10000u /* with a server's clients; etcd's */

/* The other end, a server as well as a client; borrows for the call. */
struct tls_peer {
    struct slice protocol; /* what was agreed on: "h2"; empty: nothing */
    struct slice name;     /* that its certificate has for a user; empty: none that was checked */
    const struct x509_st *certificate; /* NULL: none that was checked */
};

/* The hosts that a certificate is for. */
struct tls_sans {
    char **dns;
    size_t dns_n;
    char **ip;
    size_t ip_n;
};
void tls_peer_sans(const struct tls_peer *peer, struct tls_sans *out);
void tls_sans_fini(struct tls_sans *sans);

/* One of the two functions is called, once, within feed, emit or close. */
struct tls_layer_options {
    struct tls *tls;
    /* A client's: the certificate is to be for this host, a name or an address: a subject
     * alternative name says so (a wildcard needs two labels behind it), a common name counts for
     * nothing. "": this machine. NULL: it need only be trusted. */
    const char *host;
    void *arg;
    /* The stack goes on with this layer; NULL: hang up. */
    struct layer *(*on_ready)(void *arg, const struct tls_peer *peer);
    /* No handshake. The connection ends by itself. */
    void (*on_fail)(void *arg, const struct tls_failure *failure);
    struct env *env; /* a server's, for the deadline */
};

/* A reason for the close of the layer above, such as an alert, is in its below->why. */
struct layer *tls_layer_new(const struct tls_layer_options *opt);

#endif
