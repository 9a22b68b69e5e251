/* lan - decides when an outbound member dials another one at that member's address on their common
 * LAN. Private to this folder.
 *
 * The address comes from the other member's client URLs. Two sites may use the same private
 * addresses, so a stranger may answer there. The certificate or host key is verified for the
 * member's name before any credential is sent, and an address is tried only rarely until it has
 * been verified. Verified addresses are stored with the source addresses (sources.c). */
#ifndef MOAT_SERVER_PEER_LAN_H
#define MOAT_SERVER_PEER_LAN_H

#include "core/base/ip.h"

#include <stdint.h>

/* The interval between attempts at an address that may be a stranger's. */
#define LAN_PROBE_MS 600000u
/* A verified address is treated in that way after this many wrong identities in a row. */
#define LAN_STRANGERS_MAX 3u

struct peers;

struct lan_neighbor {
    uint64_t id;
    char address[IP_TEXT_MAX];
    uint64_t probed_ns; /* 0 if the address has not been tried since the start */
    unsigned strangers; /* consecutive attempts that another server has answered */
};

enum lan_result {
    LAN_VERIFIED,  /* the member has proved that it is on this LAN */
    LAN_STRANGER,  /* a server has answered without proving the member's name */
    LAN_NOT_TRIED, /* no connection was made, because the member's host key is not known yet */
};

/* Return the address at which to dial the member, or NULL if only a call-back can reach it. With
 * `may_probe`, the result may be an unverified address, and the caller must report the result. The
 * text is valid until the next call. */
const char *lan_choose(struct peers *p, uint64_t id, bool may_probe);
void lan_report(struct peers *p, uint64_t id, enum lan_result result);
/* Report that the member has dialed this one from the IP address `source`. */
void lan_note_source(struct peers *p, uint64_t id, struct slice source);
/* Return true if this member and the other one are both outbound, and share no known LAN. */
bool lan_is_between_sites(const struct peers *p, uint64_t id);

#endif
