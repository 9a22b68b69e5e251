/* peer_transport - connects the server to the peer protocol (server/peer/peers.h). It sets up the
 * connections to other members, and serves the peer URLs, where members and HTTP clients share the
 * same ports. */
#ifndef MOAT_SERVER_RUN_PEER_TRANSPORT_H
#define MOAT_SERVER_RUN_PEER_TRANSPORT_H

#include "daemon/listen/listeners.h"
#include "etcd/conf/conf.h"
#include "net/http/http.h"
#include "server/datadir/datadir.h"
#include "server/datadir/identity.h"
#include "server/peer/peers.h"
#include "server/run/events.h"

struct peer_transport {
    struct io_loop *loop;
    struct events *events; /* the server's */
    const struct conf *conf;
    const struct identity *id;
    const struct datadir *dir;
    const struct listeners *listeners;
    struct buf first_contacts; /* see struct peers_options; the server frees it when it stops */
    struct storage *storage;
    struct member *member;
    bool repairs;     /* see struct peers_options */
    bool has_route;   /* the loop dials through the published SSH route */
    bool has_started; /* see struct peers_options */
    struct tls *tls;  /* TLS settings for connections to other members; NULL means no TLS */
    struct peers *peers;
    void *arg;
    /* Return the protocol layer that serves an HTTP client on a peer URL. */
    struct layer *(*serve)(void *arg, const struct http_peer *peer);
    /* Return the layer for moat's protocol while `peers` is NULL, or NULL to close. */
    struct layer *(*serve_probe)(void *arg);
    /* on_removed, on_stop and on_foreign are described in struct peers_options. */
    void (*on_removed)(void *arg);
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
    void (*on_foreign)(void *arg, uint64_t cluster, uint64_t to, struct slice urls);
    void *foreign_arg; /* first argument of on_foreign; on_foreign may be NULL */
    /* These two describe the last LIFE_SNAPSHOT. */
    char *received;          /* path of the snapshot; the server frees it when it stops */
    uint64_t received_index; /* index of the snapshot's last entry */
};

/* Set o->loop and o->conf, and configure how the loop dials other members. Call it once at
 * startup. */
MUST_USE enum rc peer_transport_init(struct peer_transport *o, struct io_loop *loop,
                                     const struct conf *conf, struct err *err);
/* Load the peer TLS configuration, generating a certificate if none was given, and set o->tls. It
 * is safe to call this again. */
MUST_USE enum rc peer_transport_load_tls(struct peer_transport *o, struct tls_config *peers,
                                         struct err *err);
/* Refuse settings that etcd's peer protocol cannot enforce. Call this before a switch from etcd. */
MUST_USE enum rc peer_transport_check_switch(const struct conf *conf, struct err *err);
/* Start the connections to the other members. First set all fields of o except `peers` and
 * `received`. o must not move while o->peers exists. */
void peer_transport_open(struct peer_transport *o);
/* Move the connections to SSH if the published route has become active. */
void peer_transport_follow_route(struct peer_transport *o);
/* Return the protocol layer above TLS for a new connection to a peer URL. */
struct layer *peer_transport_accept(struct peer_transport *o, const struct http_peer *peer);

#endif
