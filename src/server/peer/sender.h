/* sender - the connection to one other member, on which we speak and it only confirms.
 *
 * Each of its addresses is tried in turn, with growing pauses. When the member has taken our hello,
 * consensus may send (member_emit). A ping a second tells how long an answer takes, and that the
 * other end is there; without answers for OUTLET_SILENT_MS the connection is given up. Private to
 * this folder. */
#ifndef MOAT_SERVER_PEER_SENDER_H
#define MOAT_SERVER_PEER_SENDER_H

#include "core/base/slice.h"

#include <stdbool.h>
#include <stdint.h>

#define OUTLET_PING_MS      1000u
#define OUTLET_SILENT_MS    5000u
#define OUTLET_DIAL_MS      5000u /* for a connection, TLS, and the answer to our hello */
#define OUTLET_RETRY_MS_MIN 50u
#define OUTLET_RETRY_MS_MAX 1000u

struct outlet;
struct peers;
struct source;

struct outlet *outlet_new(struct peers *p, uint64_t id, const char *urls);
/* A second one to that member, for a source instead of consensus. Close it before that goes. */
struct outlet *outlet_for_state(struct peers *p, uint64_t id, const char *urls, struct source *s);
/* Close it; it frees itself when its connection has ended. */
void outlet_close(struct outlet *o);

/* Set the member's URLs, and check the present connection again. */
void outlet_move(struct outlet *o, const char *urls);
void outlet_wake(struct outlet *o);
void outlet_say(struct outlet *o, struct slice message); /* without a connection it is lost */

uint64_t outlet_id(const struct outlet *o);
bool outlet_is_up(const struct outlet *o); /* the member has accepted our hello */
uint64_t outlet_rtt_ns(const struct outlet *o);
const char *outlet_trouble(const struct outlet *o);

#endif
