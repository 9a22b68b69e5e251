/* token - serves /new?size=N: a token for discovery by URL, as discovery.etcd.io makes them.
 *
 * A token is the directory /_etcd/registry/TOKEN of the v2 store, with N in _config/size. The
 * answer is its URL below /v2/keys, at the host that the client has asked. So members need nothing
 * but the keys API, and its rights are theirs. The caller must be allowed to write that directory.
 */
#ifndef MOAT_SERVER_V2_TOKEN_H
#define MOAT_SERVER_V2_TOKEN_H

#include "server/v2/call.h"

#define V2_TOKEN_SIZE     3u             /* members, where no size is asked for */
#define V2_TOKEN_TTL_S    (7ull * 86400) /* then it is removed, with its entries */
#define V2_TOKENS_MAX     10000u         /* with so many in the registry no more are made */
#define V2_TOKEN_BODY_MAX (4u << 10)     /* bytes of a form */

void v2_token_serve(struct v2_call *call);

#endif
