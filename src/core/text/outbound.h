/* outbound - the host names of outbound members, which accept no connection from outside.
 *
 * Such a member's only peer URL has the host NAME.moat.invalid, so that two sites can use the same
 * private address. No resolver knows the domain "invalid" (RFC 6761 6.4), and moat never looks
 * these names up. The member's client URLs are the name, and then its address on its own LAN. */
#ifndef MOAT_CORE_TEXT_OUTBOUND_H
#define MOAT_CORE_TEXT_OUTBOUND_H

#include "core/base/slice.h"

#define OUTBOUND_SUFFIX ".moat.invalid"
/* The first peer protocol version that can connect to an outbound member. */
#define OUTBOUND_PROTOCOL 4u

/* Like DNS, these functions ignore the case of letters and a final dot. */
bool outbound_is_host(struct slice host);
bool outbound_is_url(struct slice url);
/* Return true if one of the n URLs has an outbound member's host. With a member's peer URLs, this
 * says whether the member is outbound. */
bool outbound_in_urls(const struct slice *urls, size_t n);
/* The same for a comma-separated list. */
bool outbound_in_list(struct slice urls);
/* Return how many of a member's n client URLs a client may dial, counted from the first. An
 * outbound member is dialed only by its name: at the client's site, another machine may have the
 * member's LAN address. */
size_t outbound_usable_urls(const struct slice *client_urls, size_t n);

#endif
