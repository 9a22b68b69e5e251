/* inner - struct peers, for the files of this folder only. */
#ifndef MOAT_SERVER_PEER_INNER_H
#define MOAT_SERVER_PEER_INNER_H

#include "core/base/backoff.h"
#include "core/base/frames.h"
#include "server/peer/hello.h"
#include "server/peer/peers.h"
#include "server/peer/removal.h"
#include "server/peer/sender.h"
#include "server/peer/snapshot_recv.h"
#include "server/peer/snapshot_send.h"
#include "server/peer/stats.h"
#include "server/peer/transfer.h"

#define PEERS_MAX            64u
#define PEER_PING            0u    /* the kind of a message that is answered with the same bytes */
#define PEER_HELLO_BYTES_MAX 4096u /* bytes of a hello, or of an answer */
/* The beginning of the refusal of a member of another cluster; etcd's text. */
#define PEER_OTHER_CLUSTER "cluster ID mismatch"

/* A member that has connected, and where it says that it is. */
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
    uint64_t seen; /* of member_peers_version */
    struct list snapshot_sends;
    enum rc snapshot_send_rc;            /* of what one of them did last: a failure is said once */
    struct snapshot_recv *snapshot_recv; /* NULL: none */
    uint64_t backoff_until_ns;           /* none begins until then */
    struct backoff backoff;              /* delay after a snapshot could not be stored */
    struct peer_stats_table peer_stats_table;
    struct pins *pins; /* NULL until a key is checked */
    struct removal removal;
    uint64_t led_ns;            /* when the leader's last entries or heartbeat arrived */
    char refusal[ERR_TEXT_MAX]; /* of who connected last and was refused: said once */
};

/* Remember where a member says that it is. */
void peers_note_announced(struct peers *p, uint64_t id, struct slice urls);
/* Has that member accepted our connection? */
bool peers_is_connected(const struct peers *p, uint64_t id);
/* Check all connections again at the end of this turn: what some wait for has happened. */
static inline void peers_review(struct peers *p)
{
    p->seen = UINT64_MAX;
}

#endif
