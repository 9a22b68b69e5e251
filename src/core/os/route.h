/* route - asks the kernel's routing table for this machine's own address. */
#ifndef MOAT_CORE_OS_ROUTE_H
#define MOAT_CORE_OS_ROUTE_H

#include <stdbool.h>

#define ROUTE_ADDRESS_MAX 16 /* an IPv4 address as text, including the NUL */

/* Get the IPv4 address that the default route sends from. Returns false if there is no such route.
 * Nothing is sent. */
bool route_default_source(char out[ROUTE_ADDRESS_MAX]);

#endif
