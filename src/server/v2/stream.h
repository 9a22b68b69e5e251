/* stream - answers a GET of /v2/keys that waits: the head at once, then one event, or with
 * stream=true each one.
 *
 * At most RPC_QUEUED_MAX bytes and one event wait for a slow reader; it goes on out of the store's
 * history, and its stream ends when that no longer has what it missed. */
#ifndef MOAT_SERVER_V2_STREAM_H
#define MOAT_SERVER_V2_STREAM_H

#include "server/v2/form.h"

/* The client must be there. Takes over the call's user, closed and drained. */
void v2_stream_begin(struct v2_call *call, const struct v2_form *form);
/* End all that wait, without an event: clients then ask again. */
void v2_streams_end(struct v2_api *v2);
/* The same for those whose caller may no longer read what it waits for. */
void v2_streams_reauthorize(struct v2_api *v2);

#endif
