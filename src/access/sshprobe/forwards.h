/* forwards - finds out whether the server allows one forward. Private to this folder. */
#ifndef MOAT_ACCESS_SSHPROBE_FORWARDS_H
#define MOAT_ACCESS_SSHPROBE_FORWARDS_H

#include "access/sshprobe/connection.h"

/* Stand for "any host" and "any socket". Only a wildcard rule matches them. A name with an empty
 * label is rejected without a DNS query, and nobody can create a file in /dev/null. Port 0 likewise
 * stands for "any port": no service can have it. */
#define FORWARDS_NO_HOST "moat-probe..invalid"
#define FORWARDS_NO_PATH "/dev/null/moat-probe.sock"

#define FORWARDS_CONNECT_MS 3000u  /* wait for a permitted connection to succeed or fail */
#define FORWARDS_RULES_MAX  81920u /* rules accepted from a hub */

/* Set c->kind to SERVER_HUB if the server answers the requests of ssh/proto/rights.h. */
void forwards_detect_hub(struct connection *c);
/* Append the hub's list of the key's own rules as an array of struct ssh_forward. Returns false if
 * the list is incomplete. */
MUST_USE bool forwards_hub_rules(struct connection *c, struct buf *out);

/* Try a local forward. Unless `connects` is set, a hub is only asked, and connects nowhere. */
struct outcome forwards_reach(struct connection *c, const struct address *addr, bool connects);
/* Try a local forward to a TCP listener of the probe's own, whose address is stored in *addr.
 * Returns false if the probe is behind a proxy, or cannot listen. */
MUST_USE bool forwards_reach_own(struct connection *c, struct address *addr, struct outcome *out);
/* Find out whether local forwards to arbitrary Unix sockets are allowed. */
struct outcome forwards_reach_sockets(struct connection *c);

/* Try a remote forward. */
struct outcome forwards_listen(struct connection *c, const struct address *addr);
/* Find out whether the key can make other machines reach its listener. The key may listen on addr,
 * which is a loopback address. */
struct outcome forwards_expose(struct connection *c, const struct address *addr);

#endif
