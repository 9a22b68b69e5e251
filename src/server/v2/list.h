/* list - answers a GET of a v2 directory. A long response is produced in parts, each after the
 * client has read the previous one. If the listing cannot be completed (db/v2store/listing.h), the
 * response is aborted so that the client notices. */
#ifndef MOAT_SERVER_V2_LIST_H
#define MOAT_SERVER_V2_LIST_H

#include "db/v2store/listing.h"
#include "server/v2/call.h"

/* Bytes of a directory listing that are produced in one step, which takes about 0.25 ms. */
#define V2_LIST_PART_BYTES (128u << 10)

/* Send a newly created directory listing as the call's response. Takes ownership of the listing and
 * the call, and overwrites call->user, call->closed and call->drained. The client must still be
 * connected. */
void v2_list_answer(struct v2_call *call, struct v2_listing *listing);

#endif
