#include "proxy/grpc/caller.h"

struct head {
    uint32_t token_n;
    uint32_t name_n;
    uint32_t has_token;
    uint32_t needs_leader;
};

struct caller caller_of(const struct rpc_call *call)
{
    return (struct caller){
        .token = call->token, .name = call->name, .needs_leader = call->needs_leader};
}

void caller_write(const struct caller *who, struct buf *key)
{
    const struct head head = {(uint32_t)who->token.n, (uint32_t)who->name.n, who->token.p != NULL,
                              who->needs_leader};
    buf_append(key, &head, sizeof(head));
    buf_append_slice(key, who->token);
    buf_append_slice(key, who->name);
}

struct caller caller_read(struct slice key)
{
    struct head head;
    memcpy(&head, key.p, sizeof(head));
    const uint8_t *token = key.p + sizeof(head);
    return (struct caller){.token = slice_of(head.has_token ? token : NULL, head.token_n),
                           .name = slice_of(token + head.token_n, head.name_n),
                           .needs_leader = head.needs_leader};
}

struct keyed *keyed_find(const struct map *m, struct slice key)
{
    for (struct map_node *n = map_find(m, map_hash(m, key)); n; n = map_find_next(n)) {
        struct keyed *k = CONTAINER_OF(n, struct keyed, node);
        if (slice_eq(buf_slice(&k->key), key))
            return k;
    }
    return NULL;
}

void keyed_add(struct map *m, struct keyed *k)
{
    map_add(m, &k->node, map_hash(m, buf_slice(&k->key)));
}
