/* foreign - describes an answer that does not come from a gRPC server, but from a proxy or a web
 * server. */
#ifndef MOAT_ETCD_CLIENT_FOREIGN_H
#define MOAT_ETCD_CLIENT_FOREIGN_H

#include "etcd/client/status.h"

/* Do headers with this status and content type (empty: none) belong to an answer of gRPC? */
bool foreign_is_grpc(unsigned http, struct slice content_type);

/* The status for an answer that does not: what has answered, and the first words of its page. */
void foreign_status(struct client_status *s, unsigned http, struct slice content_type,
                    struct slice page);

#endif
