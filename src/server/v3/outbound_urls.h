/* outbound_urls - decides whether a member may get an outbound member's peer URL
 * (core/text/outbound.h). Private to this folder. */
#ifndef MOAT_SERVER_V3_OUTBOUND_URLS_H
#define MOAT_SERVER_V3_OUTBOUND_URLS_H

#include "server/v3/inner.h"

/* Check the peer URLs of a member that is being added or updated. */
MUST_USE enum rc outbound_urls_check(struct api *a, const struct pb_member *m, struct err *why);

#endif
