/* no_proxy - matches a host against the list in the variable NO_PROXY. */
#ifndef MOAT_CORE_TEXT_NO_PROXY_H
#define MOAT_CORE_TEXT_NO_PROXY_H

#include "core/base/slice.h"

/* The list is comma-separated. An entry is "*", an IP address with an optional "/BITS", or a domain
 * or IP address with an optional ":PORT". An IPv6 host may have brackets. */
bool no_proxy_matches(struct slice list, const char *host, uint16_t port);

#endif
