/* sender - the connection to one other member, on which we speak and it only confirms.
 *
 * Each of its addresses is tried in turn, with growing pauses. When the member has taken our hello,
 * consensus may send (member_emit). A ping a second tells how long an answer takes, and that the
 * other end is there; without answers for SENDER_SILENT_MS the connection is given up. Private to
 * this folder. */
#ifndef MOAT_SERVER_PEER_SENDER_H
#define MOAT_SERVER_PEER_SENDER_H

#include "core/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define SENDER_PING_MS        1000u
#define SENDER_SILENT_MS      5000u
#define SENDER_DIAL_MS        5000u /* for a connection, TLS, and the answer to our hello */
#define SENDER_BACKOFF_MS_MIN 50u
#define SENDER_BACKOFF_MS_MAX 1000u

struct sender;
struct peers;
struct snapshot_send;

struct sender *sender_new(struct peers *p, uint64_t id, const char *urls);
/* A second one to that member, for a source instead of consensus. Close it before that goes. */
struct sender *sender_new_for_snapshot(struct peers *p, uint64_t id, const char *urls,
                                       struct snapshot_send *s);
/* Close it; it frees itself when its connection has ended. */
void sender_close(struct sender *o);

/* Set the member's URLs, and check the present connection again. */
void sender_set_urls(struct sender *o, const char *urls);
void sender_wake(struct sender *o);
void sender_send(struct sender *o, struct slice message); /* without a connection it is lost */

uint64_t sender_id(const struct sender *o);
bool sender_is_up(const struct sender *o); /* the member has accepted our hello */
uint64_t sender_rtt_ns(const struct sender *o);
const char *sender_last_error(const struct sender *o);

#endif
