/* list - answers a GET of a directory. A long answer is made in parts, each when its client has
 * taken the one before; if it cannot be completed (db/v2store/listing.h), the client sees that. */
#ifndef MOAT_SERVER_V2_LIST_H
#define MOAT_SERVER_V2_LIST_H

#include "db/v2store/listing.h"
#include "server/v2/call.h"

#define V2_LIST_PART_BYTES (128u << 10) /* about a quarter of a millisecond's work */

/* Takes over the listing, which is new, and the call with its user, closed and drained. The client
 * must be there. */
void v2_list_answer(struct v2_call *call, struct v2_listing *listing);

#endif
