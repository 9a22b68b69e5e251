/* stream - answers a GET of /v2/keys with wait=true. The headers are sent immediately, followed by
 * one event, or by every event if stream=true.
 *
 * At most RPC_QUEUED_MAX bytes plus one event are queued for a slow reader. The reader then
 * continues from the store's event history, and its stream ends if the missed events are no longer
 * there. */
#ifndef MOAT_SERVER_V2_STREAM_H
#define MOAT_SERVER_V2_STREAM_H

#include "server/v2/form.h"

/* Start waiting for events. Overwrites call->user, call->closed and call->drained. The client must
 * still be connected. */
void v2_stream_begin(struct v2_call *call, const struct v2_form *form);
/* End all waiting v2 watch requests without an event, which makes the clients repeat their
 * requests. */
void v2_streams_end(struct v2_api *v2);
/* End the waiting requests whose caller is no longer allowed to read the watched key. */
void v2_streams_reauthorize(struct v2_api *v2);

#endif
