/* member_url - the hosts and URLs that a member's certificates may name. */
#ifndef MOAT_SETUP_AUTHORITY_MEMBER_URL_H
#define MOAT_SETUP_AUTHORITY_MEMBER_URL_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/text/address.h"

bool member_url_is_one_host(const char *host); /* a DNS name or IP address, but no wildcard */
/* Return true for the three loopback hosts that every member's issuer has. */
bool member_url_is_loopback(const char *host);
/* Return true for an outbound member's host, and for a domain whose certificate would cover one. */
bool member_url_is_reserved(const char *host);
/* Return the host that the member with this name has if it is outbound. */
const char *member_url_outbound_host(const char *name, struct arena *arena);
/* Parse "https://HOST:PORT". */
MUST_USE enum rc member_url_parse(const char *url, struct address *out, struct err *err);

#endif
