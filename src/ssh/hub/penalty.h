/* penalty - what is held against the addresses that clients come from (sshd_config(5):
 * PerSourcePenalties, PerSourcePenaltyExemptList, PerSourceNetBlockSize). No I/O.
 *
 * Seconds accrue as in sshd. But many people may share an address, so a penalty turns nobody away
 * unheard: a good key logs in as ever. A client from that address whose key is refused is told the
 * sentence (as a banner) and waits PENALTY_DELAY_MS for each refusal. */
#ifndef MOAT_SSH_HUB_PENALTY_H
#define MOAT_SSH_HUB_PENALTY_H

#include "core/base/rng.h"

#define PENALTY_SOURCES_MAX 65536u /* of IPv4, and of IPv6; then the oldest is forgiven */
#define PENALTY_DELAY_MS    250u
#define PENALTY_TEXT_MAX    256

struct penalties;
struct sshconf_server;

/* How a connection has ended without a login. */
enum penalty_offence {
    PENALTY_AUTHFAIL,       /* its keys were refused */
    PENALTY_NOAUTH,         /* it tried none */
    PENALTY_GRACE_EXCEEDED, /* LoginGraceTime */
    PENALTY_REFUSED,        /* RefuseConnection */
};

struct penalties *penalties_new(struct rng *rng);
void penalties_free(struct penalties *p);

/* address: "10.0.0.1", "::1". True: with this a penalty comes into force. */
bool penalty_add(struct penalties *p, const struct sshconf_server *conf, const char *address,
                 enum penalty_offence offence, uint64_t now_ns);
/* The seconds that are left of a penalty in force, or 0. text (may be NULL) then gets the sentence
 * for the client and the log. */
uint32_t penalty_left_s(const struct penalties *p, const struct sshconf_server *conf,
                        const char *address, uint64_t now_ns, char text[PENALTY_TEXT_MAX]);

#endif
