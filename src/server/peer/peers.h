/* peers - the connections to the other members, and from them.
 *
 * To each other member there is one outgoing connection, on which only this member speaks
 * (outlet.h); so each pair has two. Who is there, and where, is what the state says, or, before it
 * says anything, the configuration, or whoever has connected. A connection that is lost is made
 * again, for ever. */
#ifndef MOAT_SERVER_PEER_PEERS_H
#define MOAT_SERVER_PEER_PEERS_H

#include "db/member/member.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"

struct peers;
struct image;
struct layer;
struct x509_st;

/* What binds a certificate to its member (identity.h): nothing, its hosts, or its first key. */
enum peers_identity { PEERS_IDENTITY_OFF, PEERS_IDENTITY_FIRST_KEY, PEERS_IDENTITY_HOSTS };

/* A storage as the bytes of a file, which do not change: as in db/lmdb/image.h. */
struct peers_images {
    enum rc (*open)(struct storage *storage, struct image **out, uint64_t *size);
    enum rc (*read)(struct image *image, uint64_t at, size_t n, uint8_t *out);
    void (*close)(struct image *image);
};

struct peers_options {
    struct io_loop *loop;
    struct member *member;
    uint64_t cluster;
    uint64_t self;
    const char *urls; /* our own peer URLs, with commas between, until the state has them */
    struct tls *tls;  /* for https; NULL: there is none */
    bool tls_only;    /* never dial a URL without TLS */
    enum peers_identity identity;
    const char *keys; /* file for the first keys */
    /* The state on its way to a member that lacks too much of the log. */
    const char *spool; /* prefix for temporary files, on the data's file system */
    uint64_t rate;     /* bytes a second; 0: any */
    struct storage *storage;
    const struct peers_images *images;
    void *arg;
    /* The leader's is in this file: make it this member's, and tell its last entry. In a worker. */
    enum rc (*adopt)(void *arg, const char *path, uint64_t *index, struct err *err);
    /* That is done. The file is the callee's, and no other is fetched, unless peers_decline. */
    void (*on_state)(void *arg, const char *path, uint64_t index);
    /* Other members have confirmed that this one was removed from the cluster (removal.h). */
    void (*on_removed)(void *arg);
    /* The member must stop with an error. */
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
    /* A member of another cluster has looked for its member `to` here, and was refused. urls are
     * its own peer URLs, as it reports them. May be NULL. */
    void (*on_foreign)(void *arg, uint64_t cluster, uint64_t to, struct slice urls);
};

struct peers *peers_new(const struct peers_options *opt);
/* Closes all connections. Before the member is freed. NULL is fine. */
void peers_free(struct peers *p);

/* Call at the end of each turn of the loop: the members may have changed. */
void peers_turn(struct peers *p);
/* The leader has more of the log than this member can catch up with (member_options.on_snapshot):
 * get its state. */
void peers_fetch(struct peers *p, uint64_t leader, uint64_t index);

/* The state that on_state has told of is not wanted: remove its file. */
void peers_decline(struct peers *p);

bool peers_is_fetching(const struct peers *p); /* is it on its way? */

/* There is something to send to that member (member_options.wake). */
void peers_wake(struct peers *p, uint64_t to);

/* The top layer for a connection from another member, behind its preface. address is its own, for
 * the log; that and the certificate (NULL: none was shown) live as long as the layer. */
struct layer *peers_accept(struct peers *p, struct slice address, struct x509_st *certificate);

void peers_metrics(const struct peers *p, struct buf *out);

/* The time that a message and its answer take, as last measured; 0: not connected. */
uint64_t peers_rtt_ns(const struct peers *p, uint64_t id);
/* Why that member is not connected; "": it is, or was not tried yet. */
const char *peers_last_error(const struct peers *p, uint64_t id);

#endif
