#include "net/io/conn_limit.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/env/env.h"

#include <stdlib.h>

void conn_limit_init(struct conn_limit *a, uint32_t total_max, uint32_t per_source_max,
                     struct rng *rng)
{
    *a = (struct conn_limit){
        .total_max = total_max, .per_source_max = per_source_max, .seed = rng_u64(rng)};
    list_init(&a->silent);
}

static void source_key(const struct io_sockaddr *peer, uint64_t key[2])
{
    key[0] = peer->any.sa_family;
    key[1] = 0;
    const struct in6_addr *v6 = &peer->in6.sin6_addr;
    if (peer->any.sa_family == AF_INET) {
        key[1] = peer->in.sin_addr.s_addr;
    } else if (peer->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(v6)) {
        key[0] = AF_INET;
        memcpy(&key[1], &v6->s6_addr[12], 4);
    } else if (peer->any.sa_family == AF_INET6) {
        memcpy(&key[1], v6->s6_addr, 8);
    }
}

static struct conn_limit_source **chain_of(struct conn_limit *a, const uint64_t key[2])
{
    struct rng mix;
    rng_seed(&mix, a->seed ^ key[0] << 56 ^ key[1]);
    return &a->chains[rng_u64(&mix) & (CONN_LIMIT_CHAINS - 1)];
}

enum conn_limit_result conn_limit_enter(struct conn_limit *a, const struct io_sockaddr *peer,
                                        struct conn_limit_source **out)
{
    if (a->total_max && a->total >= a->total_max)
        return CONN_LIMIT_TOTAL;
    uint64_t key[2];
    source_key(peer, key);
    struct conn_limit_source **chain = chain_of(a, key);
    struct conn_limit_source *s = *chain;
    while (s && (s->key[0] != key[0] || s->key[1] != key[1]))
        s = s->next;
    if (s && a->per_source_max && s->count >= a->per_source_max) {
        *out = s;
        return CONN_LIMIT_PER_SOURCE;
    }
    if (!s) {
        s = mem_alloc(sizeof(*s));
        *s = (struct conn_limit_source){.next = *chain, .key = {key[0], key[1]}};
        list_init(&s->silent);
        *chain = s;
    }
    s->count++;
    a->total++;
    *out = s;
    return CONN_LIMIT_OK;
}

void conn_limit_leave(struct conn_limit *a, struct conn_limit_source *s)
{
    must(s->count > 0 && a->total > 0);
    a->total--;
    if (--s->count > 0)
        return;
    struct conn_limit_source **at = chain_of(a, s->key);
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    free(s);
}

void conn_limit_mark_silent(struct conn_limit *a, struct conn_limit_source *s,
                            struct conn_limit_silent *c, uint64_t now_ns)
{
    c->since_ns = now_ns;
    list_add_tail(&a->silent, &c->in_all);
    list_add_tail(&s->silent, &c->in_source);
}

void conn_limit_mark_active(struct conn_limit_silent *c)
{
    list_remove(&c->in_all);
    list_remove(&c->in_source);
}

struct conn_limit_silent *conn_limit_oldest_silent(struct conn_limit *a,
                                                   struct conn_limit_source *s, uint64_t now_ns)
{
    struct conn_limit_silent *c = NULL;
    if (s && !list_empty(&s->silent))
        c = CONTAINER_OF(s->silent.next, struct conn_limit_silent, in_source);
    if (!s && !list_empty(&a->silent))
        c = CONTAINER_OF(a->silent.next, struct conn_limit_silent, in_all);
    return c && now_ns - c->since_ns >= (uint64_t)IO_SILENT_MS_MIN * NS_PER_MS ? c : NULL;
}
