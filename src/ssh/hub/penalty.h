/* penalty - tracks penalties for client addresses (sshd_config(5): PerSourcePenalties,
 * PerSourcePenaltyExemptList, PerSourceNetBlockSize). Does no I/O.
 *
 * Penalty time accrues as in sshd. Unlike in sshd, a penalty never blocks a connection, because
 * many users may share an address: an authorized key logs in as usual. A client from a penalized
 * address whose key is denied gets a banner that explains the penalty, and each denial is delayed
 * by PENALTY_DELAY_MS. */
#ifndef MOAT_SSH_HUB_PENALTY_H
#define MOAT_SSH_HUB_PENALTY_H

#include "core/base/rng.h"

/* maximum number of tracked IPv4 sources, and of IPv6 sources; beyond it the oldest is dropped */
#define PENALTY_SOURCES_MAX 65536u
#define PENALTY_DELAY_MS    250u
#define PENALTY_TEXT_MAX    256

struct penalties;
struct sshconf_server;

/* The reason why a connection ended without a login. */
enum penalty_offence {
    PENALTY_AUTHFAIL,       /* all of the client's keys were denied */
    PENALTY_NOAUTH,         /* the client tried no key */
    PENALTY_GRACE_EXCEEDED, /* LoginGraceTime */
    PENALTY_REFUSED,        /* RefuseConnection */
};

struct penalties *penalties_new(struct rng *rng);
void penalties_free(struct penalties *p);

/* Record an offence from an address such as "10.0.0.1" or "::1". Returns true if this activates a
 * penalty. */
bool penalty_add(struct penalties *p, const struct sshconf_server *conf, const char *address,
                 enum penalty_offence offence, uint64_t now_ns);
/* Return the remaining seconds of the address's active penalty, or 0 if it has none. If there is
 * one, `text` (which may be NULL) receives the message for the client and the log. */
uint32_t penalty_left_s(const struct penalties *p, const struct sshconf_server *conf,
                        const char *address, uint64_t now_ns, char text[PENALTY_TEXT_MAX]);

#endif
