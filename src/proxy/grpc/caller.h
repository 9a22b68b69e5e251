/* caller - the identity on whose behalf the proxy calls the cluster. Watches, lease renewals and
 * cache entries are shared only between calls with the same identity. */
#ifndef MOAT_PROXY_GRPC_CALLER_H
#define MOAT_PROXY_GRPC_CALLER_H

#include "core/base/map.h"
#include "etcd/rpc/rpc.h"

struct caller {
    struct slice token; /* the auth token; token.p is NULL if there is none */
    struct slice name;  /* user name from the client certificate, or empty */
    bool needs_leader;
    bool own; /* the caller is the proxy itself, not a client */
};

/* Return the identity of a call. Its slices are valid as long as the call exists. */
struct caller caller_of(const struct rpc_call *call);

/* Append an encoding of the caller's identity to a map key. The map keys of different identities
 * always differ, whatever is appended afterwards. */
void caller_write(const struct caller *who, struct buf *key);
/* Decode the caller's identity at the start of a map key. The result points into the map key. */
struct caller caller_read(struct slice key);

/* A map entry whose key is a byte string, such as one from caller_write. */
struct keyed {
    struct map_node node;
    struct buf key;
};

/* Return the entry with this key, or NULL. */
struct keyed *keyed_find(const struct map *m, struct slice key);
void keyed_add(struct map *m, struct keyed *k);

#endif
