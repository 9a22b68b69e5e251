/* peer_transport - a server's side towards the other members of its cluster: the connections, and
 * the peer URLs, where members and HTTP clients come to the same ports. */
#ifndef MOAT_SERVER_RUN_PEER_TRANSPORT_H
#define MOAT_SERVER_RUN_PEER_TRANSPORT_H

#include "daemon/listen/tls_config.h"
#include "etcd/conf/conf.h"
#include "net/http/http.h"
#include "server/datadir/datadir.h"
#include "server/datadir/identity.h"
#include "server/peer/peers.h"

struct others {
    struct io_loop *loop;
    const struct conf *conf;
    const struct identity *id;
    const struct datadir *dir;
    struct storage *storage;
    struct member *member;
    struct tls *tls; /* towards other members; NULL: none */
    struct peers *peers;
    void *arg;
    /* HTTP on a peer URL. */
    struct layer *(*serve)(void *arg, const struct http_peer *peer);
    void (*on_removed)(void *arg); /* as in struct peers_options */
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
    void (*on_foreign)(void *arg, uint64_t cluster, uint64_t to, struct slice urls);
    void *foreign_arg; /* for on_foreign, which may be NULL */
    /* When the leader's state is here, the loop is stopped, for the server to begin anew with it.
     */
    char *received;          /* its file, for the server to free; NULL: none */
    uint64_t received_index; /* its last entry */
};

/* Once, at the start: sets loop and conf, and the loop's route. */
MUST_USE enum rc others_init(struct others *o, struct io_loop *loop, const struct conf *conf,
                             struct err *err);
/* Make the member's certificate if none was given, and set tls. May be repeated. */
MUST_USE enum rc others_secure(struct others *o, struct tls_config *peers, struct err *err);
/* Everything but peers and received is set. It stays where it is while peers is there. */
void others_open(struct others *o);
/* A connection to a peer URL: the layer above TLS. */
struct layer *others_accept(struct others *o, const struct http_peer *peer);

#endif
