/* ip - IP addresses as people write them, and as bytes. */
#ifndef MOAT_CORE_BASE_IP_H
#define MOAT_CORE_BASE_IP_H

#include "core/base/slice.h"

#include <stdbool.h>

#define IP_TEXT_MAX 46 /* bytes, terminating zero included */

/* The 4 or 16 bytes of "10.0.0.1" or "::1"; how many there are. 0: it is no address. */
size_t ip_parse(const char *text, uint8_t out[16]);
bool ip_is_address(const char *text);
/* The address of an IPv6 literal with a zone, "fe80::1%eth0" (RFC 4007 11), written to out. Any
 * other host is returned as it is. */
const char *ip_without_zone(const char *host, char out[IP_TEXT_MAX]);
/* False: so many bytes are no address; out is "" then. */
bool ip_write(struct slice bytes, char out[IP_TEXT_MAX]);

#endif
