/* host - chooses the name and the address of a new member. */
#ifndef MOAT_SETUP_NODE_HOST_H
#define MOAT_SETUP_NODE_HOST_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/text/fields.h"

struct setup;

#define HOST_NAME_BYTES_MAX 48 /* leaves room for a suffix within a certificate's common name */

/* Derive a valid member name from a host name. */
const char *host_member_name(struct setup *s, const char *host_name);
/* Return the value of --name, or else a name derived from this machine's host name. */
MUST_USE enum rc host_choose_name(struct setup *s, const char **out);

/* Validate the value of --address and return it in canonical form, without brackets. Unless
 * `forwarded` is set, it must belong to this machine. */
MUST_USE enum rc host_check_address(struct setup *s, const char *given, bool forwarded,
                                    const char **out);
/* Fail for a loopback address if the cluster has members on other machines. */
MUST_USE enum rc host_check_reachable(struct setup *s, const char *address);
/* Return the only address by which other machines can reach this one, or 127.0.0.1 if there is
 * none. If there are several, fail with one ready command for each. */
MUST_USE enum rc host_choose_address(struct setup *s, const char **out);
/* Return that address for use in advice, or "ADDRESS" if there is none or several. */
const char *host_suggest_address(struct arena *arena);
/* Return the address from which this machine connects to a host, or NULL if there is no route. If
 * the host is this machine, return the host itself. */
const char *host_address_towards(struct setup *s, const char *host);

/* Return true if an IP address or a host name leads to this machine. */
bool host_is_own(const char *host);
bool host_is_loopback(const char *address);
bool host_resolves_to_loopback(const char *name);
/* Return the IP addresses of a host, which are none if it cannot be resolved. */
struct texts host_resolve(const char *host, struct arena *arena);
/* Return true if an IP address is in one of this machine's subnets. */
bool host_is_on_link(const char *address);
/* Return true for an IP address that the internet does not route (RFC 1918, 4193 and 6598). */
bool host_is_private(const char *address);
/* Return "HOST:PORT", with brackets around an IPv6 address. */
const char *host_and_port(struct setup *s, const char *host, unsigned port);

#endif
