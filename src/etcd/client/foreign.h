/* foreign - describes a response that came from a proxy or a web server instead of a gRPC
 * server. */
#ifndef MOAT_ETCD_CLIENT_FOREIGN_H
#define MOAT_ETCD_CLIENT_FOREIGN_H

#include "etcd/client/status.h"

/* Return true if this HTTP status and content type (empty if absent) are those of a gRPC
 * response. */
bool foreign_is_grpc(unsigned http, struct slice content_type);

/* Set the status for a response that is not gRPC. The message says what kind of server responded
 * and quotes the first words of the body. */
void foreign_status(struct client_status *s, unsigned http, struct slice content_type,
                    struct slice page);

#endif
