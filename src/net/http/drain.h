/* drain - asks a client to replace its connection, without failing a request. */
#ifndef MOAT_NET_HTTP_DRAIN_H
#define MOAT_NET_HTTP_DRAIN_H

#include "core/env/layer.h"

/* Like http_conn_shutdown, but an idle HTTP/1 connection answers one more request, which may
 * already be on its way. The caller must set a deadline. Other protocols are ignored. */
void http_conn_drain(struct layer *l);

#endif
