/* peers - the peer transport: manages the connections to and from the other members.
 *
 * This member has one outgoing connection to each other member and sends its messages only there
 * (sender.h), so each pair of members has two connections. The peers and their URLs come from the
 * member list. Until that list exists, they come from the Raft configuration or from the members
 * that have connected. A lost connection is retried indefinitely. */
#ifndef MOAT_SERVER_PEER_PEERS_H
#define MOAT_SERVER_PEER_PEERS_H

#include "db/member/member.h"
#include "net/io/address.h"
#include "net/io/loop.h"
#include "net/tls/tls.h"
#include "server/peer/ticket.h"

#define PEERS_CALL_BACK_BYTE ((uint8_t)TICKET_PREFACE[0])

struct peers;
struct image;
struct io_conn;
struct layer;
struct x509_st;

/* How a peer certificate is matched to a member (identity.h): not at all, by the first key seen for
 * that member, or by the host name of the member's peer URL. */
enum peers_identity { PEERS_IDENTITY_OFF, PEERS_IDENTITY_FIRST_KEY, PEERS_IDENTITY_HOSTS };

/* Functions that read an unchanging image of the database file; see db/lmdb/image.h. */
struct peers_images {
    enum rc (*open)(struct storage *storage, struct image **out, uint64_t *size);
    enum rc (*read)(struct image *image, uint64_t at, size_t n, uint8_t *out);
    void (*close)(struct image *image);
    enum rc (*verify)(struct image *image, size_t bytes);
};

struct peers_options {
    struct io_loop *loop;
    struct member *member;
    uint64_t cluster;
    uint64_t self;
    const char *name; /* announced while this member is joining; may be NULL */
    /* This member's peer URLs, comma-separated. Used until the member list has them. */
    const char *urls;
    struct tls *tls; /* for https URLs; NULL if TLS is not configured */
    bool tls_only;   /* never connect to a URL without TLS */
    enum peers_identity identity;
    const char *keys;    /* path of the file of pinned keys (pins.h) */
    const char *sources; /* path of the file of source addresses, or NULL */
    bool through_ssh;    /* the loop dials through SSH, which hides source addresses */
    /* A random number of this process, or 0. SSH hides source addresses, so the other members use
     * it to tell this server from one on a copy of its machine. */
    uint64_t instance;
    bool has_started; /* this process reopens its member, and does not call clone_begin again */

    /* ---- Outbound members (core/text/outbound.h) ---- */

    const char *contacts;        /* path of the file of reachable members (contacts.h) */
    struct slice first_contacts; /* after a join, the lines from peers_append_contact */
    /* Return the lowest protocol layer for a call-back, as the listener on `port` would for an
     * accepted connection, or NULL. c is NULL for an SSH channel. `address` outlives the layer. */
    struct layer *(*serve_call_back)(void *arg, uint16_t port, struct io_conn *c,
                                     struct slice address);
    /* Reports the number of outbound members, or 0 if this member is not one of them. */
    void (*on_outbound_members)(void *arg, unsigned count);

    /* ---- Snapshots, for a member that is too far behind to catch up from the log ---- */

    /* Path prefix for temporary files, on the same file system as the database. */
    const char *spool;
    uint64_t rate; /* in bytes per second; 0 means no limit */
    struct storage *storage;
    const struct peers_images *images;
    bool repairs; /* the member has no database (db/member/repair.h) */
    void *arg;
    /* Convert the leader's snapshot at path into a database for this member, and store its last
     * applied index in *index. Runs in a worker thread. */
    enum rc (*adopt)(void *arg, const char *path, uint64_t *index, struct err *err);
    /* Called when the `adopt` callback has converted a received snapshot. The callee owns the file.
     * No other snapshot is fetched unless the callee calls peers_decline. */
    void (*on_state)(void *arg, const char *path, uint64_t index);
    /* Called when other members have confirmed that this member was removed from the cluster
     * (removal.h). */
    void (*on_removed)(void *arg);
    /* Called when the member must stop with an error. */
    void (*on_stop)(void *arg, enum rc rc, const char *sentence);
    /* Called after this member has rejected a connection from a member of another cluster. `to` is
     * the member ID that the rejected member expected at this address, and `urls` are the peer URLs
     * that it announced. May be NULL. */
    void (*on_foreign)(void *arg, uint64_t cluster, uint64_t to, struct slice urls);
};

struct peers *peers_new(const struct peers_options *opt);
/* Close all connections and free p. Call this before freeing the member. Accepts NULL. */
void peers_free(struct peers *p);

/* Update the connections after membership changes. Call this at the end of each event loop
 * iteration. */
void peers_turn(struct peers *p);
/* The loop now dials through SSH: forget the source addresses, and connect to each member again. */
void peers_reconnect(struct peers *p);
/* Over SSH, connect again to each member that has no connection to this one. The new connection
 * ends that member's pause after a refused login. */
void peers_wake_absent(struct peers *p);
/* Fetch a snapshot from the leader, because this member cannot catch up from the log
 * (member_options.on_snapshot). */
void peers_fetch(struct peers *p, uint64_t leader, uint64_t index);

/* Discard the snapshot that was passed to on_state, and remove its file. */
void peers_decline(struct peers *p);

/* Return true if a snapshot is being received. */
bool peers_is_receiving(const struct peers *p);
/* Return true if a snapshot is being received, or if the pause after a failed one lasts. */
bool peers_is_fetching(const struct peers *p);

/* Signal that there is output for member `to` (member_options.wake). */
void peers_wake(struct peers *p, uint64_t to);
/* See member_options.reconnect. */
void peers_reconnect_to(struct peers *p, uint64_t to);
/* See member_options.send_back. */
bool peers_send_back(struct peers *p, uint64_t to, struct slice message);

/* Return the top protocol layer for an incoming peer connection from which PEER_PREFACE has been
 * read. address is the remote address, for log messages. The address and the certificate (NULL if
 * none was presented) must live as long as the protocol layer. `called_back` means that this member
 * has opened the connection at the other member's request. */
struct layer *peers_accept(struct peers *p, struct slice address, struct x509_st *certificate,
                           bool called_back);
/* Return true if a connection to a peer URL may be an outbound member's call-back. Its first byte
 * is then PEERS_CALL_BACK_BYTE, and peers_accept_call_back returns its lowest protocol layer. */
bool peers_expect_call_backs(const struct peers *p);
struct layer *peers_accept_call_back(struct peers *p, struct io_conn *c);
/* Append a member to the lines of peers_options.first_contacts, unless it is outbound or new. */
void peers_append_contact(const struct pb_member *m, struct buf *lines);

void peers_metrics(const struct peers *p, struct buf *out);

/* The refusal of a member's connection after its hello. */
struct peers_refusal {
    uint64_t id;
    uint64_t at_ns;
    char address[IO_PEER_TEXT_MAX];
    char why[ERR_TEXT_MAX];
};

/* The connections with one member. The pointers are valid until the event loop continues. */
struct peers_link {
    uint64_t id;
    bool connected; /* the member has accepted the outgoing connection */
    bool heard;     /* the member's incoming connection was accepted, and is open */
    /* Both members are outbound, and have never connected to each other on a LAN. A missing link
     * is then no fault. */
    bool between_sites;
    const struct peers_refusal *refusal; /* the last one, or NULL */
};

/* Describe the link with number i, counting from 0. Returns false if there is no such link. */
bool peers_link_at(const struct peers *p, size_t i, struct peers_link *out);
/* Return the last measured round-trip time to a member, or 0 if it is not connected. */
uint64_t peers_rtt_ns(const struct peers *p, uint64_t id);
/* Return the reason why a member is not connected, or "" if it is connected or no attempt was made
 * yet. */
const char *peers_last_error(const struct peers *p, uint64_t id);
/* Report the "IP:PORT" from which a member has connected. It is dialled before a host name. */
void peers_note_source(struct peers *p, uint64_t id, struct slice address);
const char *peers_source(const struct peers *p, uint64_t id); /* its IP address, or NULL */

#endif
