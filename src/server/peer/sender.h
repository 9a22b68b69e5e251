/* sender - the outgoing connection to one other member. This member sends messages on it, and the
 * other member sends only acknowledgements. Private to this folder.
 *
 * The member's addresses are tried in turn, with increasing backoff. After the member has accepted
 * the hello, consensus may send (member_emit). One ping per second measures the round-trip time and
 * shows that the member is alive. The connection is closed after SENDER_SILENT_MS without a
 * reply. */
#ifndef MOAT_SERVER_PEER_SENDER_H
#define MOAT_SERVER_PEER_SENDER_H

#include "core/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define SENDER_PING_MS    1000u
#define SENDER_SILENT_MS  5000u
#define SENDER_UNSENT_MAX (64u << 10) /* bytes that may wait in the kernel */
/* Timeout for connecting to a peer, including the TLS handshake and the peer's answer to the hello
 * message. */
#define SENDER_DIAL_MS        5000u
#define SENDER_SOURCE_MS      500u /* timeout for connecting to a source address */
#define SENDER_BACKOFF_MS_MIN 50u
#define SENDER_BACKOFF_MS_MAX 1000u
/* An outbound member retries sooner for its first failures, because no member can connect to it. */
#define SENDER_OUTBOUND_MS_MAX   250u
#define SENDER_OUTBOUND_FAILURES 100u
/* A connection that has carried a ping is opened again almost at once, because a refused attempt
 * shows that the member's process is gone (consensus_unreachable). One attempt is not enough: the
 * kernel closes the sockets of a dying process one after another. */
#define SENDER_QUICK_RETRIES  3u
#define SENDER_QUICK_RETRY_MS 5u
/* A member that is already running sends a hello within this time of the sender's creation. */
#define SENDER_FIRST_HELLO_MS 3000u

struct sender;
struct peers;
struct snapshot_send;

struct sender *sender_new(struct peers *p, uint64_t id, const char *urls);
/* Open a second connection to a member, which carries the snapshot s instead of Raft messages.
 * Close the sender before s is freed. */
struct sender *sender_new_for_snapshot(struct peers *p, uint64_t id, const char *urls,
                                       struct snapshot_send *s);
/* Close the outgoing peer connection. The sender frees itself when the connection has ended. */
void sender_close(struct sender *o);

/* Set the member's URLs and check the current connection again. */
void sender_set_urls(struct sender *o, const char *urls);
/* The member has connected; `moved` means from another address than that of peers_source. */
void sender_follow(struct sender *o, bool moved);
/* The member has sent a hello, so end the route's pause before the next attempt. `instance` is 0
 * if the hello was accepted. Otherwise it tells a restarted server from one that repeats a hello.
 */
void sender_note_return(struct sender *o, uint64_t instance);
void sender_reconnect(struct sender *o);
void sender_hurry(struct sender *o);  /* ends the pause before the next attempt */
void sender_redial(struct sender *o); /* also gives up an attempt that has not connected yet */
void sender_wake(struct sender *o);
/* Send a message. It is dropped if there is no connection. */
void sender_send(struct sender *o, struct slice message);

uint64_t sender_id(const struct sender *o);
uint64_t sender_instance(const struct sender *o); /* of the server that has answered last */
bool sender_is_up(const struct sender *o);        /* the other member has accepted the handshake */
uint64_t sender_rtt_ns(const struct sender *o);
const char *sender_last_error(const struct sender *o);

#endif
