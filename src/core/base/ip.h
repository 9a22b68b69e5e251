/* ip - converts IP addresses between text and bytes. */
#ifndef MOAT_CORE_BASE_IP_H
#define MOAT_CORE_BASE_IP_H

#include "core/base/slice.h"

#include <stdbool.h>

#define IP_TEXT_MAX 46 /* bytes, terminating zero included */

/* Parse an address such as "10.0.0.1" or "::1". Returns its length (4 or 16), or 0 if the text is
 * not an IP address. */
size_t ip_parse(const char *text, uint8_t out[16]);
bool ip_is_address(const char *text);
/* Remove the zone from an IPv6 address such as "fe80::1%eth0" (RFC 4007 11), using out for the
 * result. Any other host is returned unchanged. */
const char *ip_without_zone(const char *host, char out[IP_TEXT_MAX]);
/* Format an address of 4 or 16 bytes. For any other length, sets out to "" and returns false. */
bool ip_write(struct slice bytes, char out[IP_TEXT_MAX]);
/* Compare IP addresses by value, and host names without regard to case. */
bool ip_is_same_host(const char *a, const char *b);

#endif
