/* caller - for whom the cluster is asked. Only calls of equal callers ever share anything. */
#ifndef MOAT_PROXY_GRPC_CALLER_H
#define MOAT_PROXY_GRPC_CALLER_H

#include "core/base/map.h"
#include "etcd/rpc/rpc.h"

struct caller {
    struct slice token; /* p NULL: none */
    struct slice name;  /* that its certificate has for a user; empty: none */
    bool needs_leader;
    bool own; /* it is the proxy itself, not a client */
};

struct caller caller_of(const struct rpc_call *call); /* borrows as long as the call lives */

/* Append bytes that are equal for equal callers only, whatever is appended to them. */
void caller_write(const struct caller *who, struct buf *key);
struct caller caller_read(struct slice key); /* borrows */

/* What is found in a map by such a key. */
struct keyed {
    struct map_node node;
    struct buf key;
};

struct keyed *keyed_find(const struct map *m, struct slice key); /* NULL: none */
void keyed_add(struct map *m, struct keyed *k);

#endif
