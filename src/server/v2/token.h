/* token - serves /new?size=N, which creates a discovery token as discovery.etcd.io does.
 *
 * A token is the directory /_etcd/registry/TOKEN in the v2 store, with N in _config/size. The
 * response is the directory's URL below /v2/keys, on the host that the client addressed. Members
 * therefore need only the keys API, and its permissions apply to them. The caller needs write
 * permission for the directory. */
#ifndef MOAT_SERVER_V2_TOKEN_H
#define MOAT_SERVER_V2_TOKEN_H

#include "server/v2/call.h"

#define V2_TOKEN_SIZE 3u /* cluster size of a discovery token if the request gives no size */
/* A discovery token and its member entries are removed after this time. */
#define V2_TOKEN_TTL_S    (7ull * 86400)
#define V2_TOKENS_MAX     10000u     /* maximum number of tokens in the registry */
#define V2_TOKEN_BODY_MAX (4u << 10) /* maximum size of the request body */

void v2_token_serve(struct v2_call *call);

#endif
