/* namespace - adds a prefix to every key sent to the cluster, and strips it from every key that is
 * returned. Messages are decoded and encoded again, so unknown fields are dropped. */
#ifndef MOAT_PROXY_GRPC_NAMESPACE_H
#define MOAT_PROXY_GRPC_NAMESPACE_H

#include "wire/method.h"

/* Append the message with the prefix added to its keys (request) or stripped from them (response).
 * Returns the errors of wire_decode, or RC_NOT_FOUND for a request without a key, which etcd
 * rejects. */
MUST_USE enum rc namespace_request(struct slice prefix, enum wire_method_id m, struct slice in,
                                   struct buf *out);
MUST_USE enum rc namespace_response(struct slice prefix, enum wire_method_id m, struct slice in,
                                    struct buf *out);

/* Add the prefix to a key and its range end, which may be NULL. An open-ended range is limited to
 * the end of the namespace. */
void namespace_enter(struct slice prefix, struct arena *arena, struct slice *key,
                     struct slice *end);
/* Strip the prefix from kv->key. Accepts NULL. */
void namespace_leave(struct slice prefix, struct pb_key_value *kv);

#endif
