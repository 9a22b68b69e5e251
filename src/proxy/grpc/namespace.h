/* namespace - puts a prefix before every key that goes to the cluster, and takes it from every key
 * that comes back. Messages are decoded and encoded anew, so a field that is not known here does
 * not get through. */
#ifndef MOAT_PROXY_GRPC_NAMESPACE_H
#define MOAT_PROXY_GRPC_NAMESPACE_H

#include "wire/method.h"

/* What is to be done about the messages of a method. */
enum namespace_rule {
    NAMESPACE_PASS,    /* they have no keys */
    NAMESPACE_REWRITE, /* with the two functions below */
    NAMESPACE_REFUSE   /* its answer shows all keys */
};
enum namespace_rule namespace_rule(enum wire_method_id m);

/* Append the message as it is on the other side. Errors are wire_decode's, and RC_NOT_FOUND for a
 * request without a key, which etcd refuses. */
MUST_USE enum rc namespace_request(struct slice prefix, enum wire_method_id m, struct slice in,
                                   struct buf *out);
MUST_USE enum rc namespace_response(struct slice prefix, enum wire_method_id m, struct slice in,
                                    struct buf *out);

/* The same for a range, whose end may be NULL; an open end becomes that of the namespace. */
void namespace_enter(struct slice prefix, struct arena *arena, struct slice *key,
                     struct slice *end);
void namespace_leave(struct slice prefix, struct pb_key_value *kv); /* NULL is fine */

#endif
