/* inner - struct peers and the definitions that the files of server/peer share. Private to this
 * folder. */
#ifndef MOAT_SERVER_PEER_INNER_H
#define MOAT_SERVER_PEER_INNER_H

#include "core/base/backoff.h"
#include "core/base/frames.h"
#include "db/member/peer_stats.h"
#include "server/peer/hello.h"
#include "server/peer/joiners.h"
#include "server/peer/lan.h"
#include "server/peer/peers.h"
#include "server/peer/removal.h"
#include "server/peer/sender.h"
#include "server/peer/snapshot_recv.h"
#include "server/peer/snapshot_send.h"
#include "server/peer/transfer.h"

#define PEERS_MAX            64u
#define PEERS_REFUSALS_MAX   8u
#define PEER_SOURCE_MAX      46u   /* maximum length of an IP address as text */
#define PEER_PING            0u    /* message kind of a ping, which the receiver echoes */
#define PEER_HELLO_BYTES_MAX 4096u /* maximum size of a hello or its answer */
/* etcd's text that starts the error message for a member of another cluster. */
#define PEER_OTHER_CLUSTER "cluster ID mismatch"

/* A member that has connected to this one, and the peer URLs that it announced. */
struct announced_peer {
    uint64_t id;
    char *urls;
};

struct peers {
    struct peers_options opt;
    struct env *env;
    struct sender *senders[PEERS_MAX];
    size_t n;
    struct list receivers;
    struct announced_peer announced[PEERS_MAX];
    size_t announced_n;
    struct peer_source {
        uint64_t id;
        char ip[PEER_SOURCE_MAX + 1];
    } sources[PEERS_MAX];            /* each member's last source address, in file order */
    struct sources_job *sources_job; /* the running write of the source address file, or NULL */
    uint64_t seen; /* value of member_peers_version when the connections were last updated */
    struct list snapshot_sends;
    /* The last result of sending a snapshot, kept so that a failure is logged only once. */
    enum rc snapshot_send_rc;
    struct snapshot_recv *snapshot_recv; /* NULL if no snapshot is being received */
    uint64_t backoff_until_ns;           /* no snapshot is requested before this time */
    /* a slow transfer was already abandoned once for a new leader's snapshot */
    bool has_left_slow_sender;
    struct backoff backoff;  /* delay after a snapshot could not be stored */
    unsigned silent_sources; /* number of peers that did not send a database for a repair */
    struct peer_stats_table peer_stats_table;
    struct joiners joiners;
    struct pins *pins; /* the pinned member keys; NULL until a key is checked */
    struct removal removal;
    uint64_t led_ns; /* when entries or a heartbeat last came from the leader */
    /* The reason for the last rejected connection, kept so that it is logged only once. */
    char refusal[ERR_TEXT_MAX];
    /* the last refusal of each recently refused member */
    struct peers_refusal refusals[PEERS_REFUSALS_MAX];
    bool is_outbound; /* this member's own peer URL is an outbound member's name */
    struct call_back *call_back;
    struct list call_back_streams;
    struct lan_neighbor neighbors[PEERS_MAX];
    struct buf contacts; /* the text of the contacts file */
    bool saves_contacts; /* a worker is writing that file */
};

/* The addresses from which members have last connected (sources.c). */
void sources_load(struct peers *p);
void sources_store(struct peers *p, const struct peer_source *s);

/* Record the peer URLs that a member announced. */
void peers_note_announced(struct peers *p, uint64_t id, struct slice urls);
const char *peers_announced_urls(const struct peers *p, uint64_t id); /* NULL if there are none */
/* Return true if the member has accepted this member's outgoing connection. */
bool peers_is_connected(const struct peers *p, uint64_t id);
/* Return this member's peer URLs, comma-separated. The caller frees the result. */
char *peers_own_urls(const struct peers *p);
uint16_t peers_own_port(const struct peers *p); /* of the first of those URLs */
/* Return true if the other member's peer URL is an outbound member's name. */
bool peers_is_outbound(const struct peers *p, uint64_t id);
/* Return the member whose peer URL has this host, or 0. It may be this member itself. */
uint64_t peers_named(const struct peers *p, const char *host);
/* Report that a member's hello was accepted. Unless `called_back` is set, the member has connected
 * from `address`, which is "IP:PORT". */
void peers_note_hello(struct peers *p, uint64_t id, struct slice address, bool called_back);
/* Return false if this server instance (peers_options.instance) is not the one that last answered
 * at the member's peer URL. In that case, also dial the member again without delay. */
bool peers_confirm_instance(struct peers *p, uint64_t id, uint64_t instance);
/* Append the preface and the hello that open a connection to member `to`. */
void peers_append_hello(const struct peers *p, uint64_t to, bool for_state, struct buf *out);
/* Check all peer connections again at the end of this event loop iteration. Call this after an
 * event that a connection's identity check may be waiting for. */
static inline void peers_review(struct peers *p)
{
    p->seen = UINT64_MAX;
}

#endif
