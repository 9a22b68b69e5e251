#include "ssh/hub/penalty.h"

#include "core/base/compare.h"
#include "core/base/ip.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/env/env.h"
#include "ssh/config/server.h"
#include "ssh/proto/pattern.h"

#include <stdio.h>
#include <stdlib.h>

struct block {
    uint8_t is_ipv6;
    uint8_t bytes[16];
};

struct source {
    struct map_node node;
    struct list link;
    uint64_t until_ns;
    struct block block;
    bool in_force;
    enum penalty_offence last;
};

struct penalties {
    struct map sources;
    struct family {
        struct list sources; /* ordered by last offence, oldest first */
        uint32_t count;
    } families[2];
};

struct penalties *penalties_new(struct rng *rng)
{
    struct penalties *p = mem_zalloc(sizeof(*p));
    map_init(&p->sources, rng);
    for (size_t i = 0; i < ARRAY_LEN(p->families); i++)
        list_init(&p->families[i].sources);
    return p;
}

/* Forget penalized source addresses, starting with the one whose last offence is oldest. Continue
 * while more than `keep` addresses remain, or while the next address's penalty has expired. */
static void forgive(struct penalties *p, struct family *f, uint32_t keep, uint64_t now_ns)
{
    list_each (link, &f->sources) {
        struct source *s = CONTAINER_OF(link, struct source, link);
        if (f->count <= keep && s->until_ns > now_ns)
            return;
        f->count--;
        list_remove(link);
        map_remove(&p->sources, &s->node);
        free(s);
    }
}

void penalties_free(struct penalties *p)
{
    if (!p)
        return;
    for (size_t i = 0; i < ARRAY_LEN(p->families); i++)
        forgive(p, &p->families[i], 0, 0);
    map_fini(&p->sources);
    free(p);
}

/* Compute the address's network block (PerSourceNetBlockSize). Return false if penalties are
 * disabled or do not apply to this address. */
static bool block_of(const struct sshconf_server *conf, const char *address, struct block *out)
{
    const char *exempt = conf->per_source_penalty_exempt_list.value;
    const struct sshconf_block_size *size = &conf->per_source_net_block_size;
    *out = (struct block){0};
    size_t n = ip_parse(ip_without_zone(address, (char[IP_TEXT_MAX]){0}), out->bytes);
    out->is_ipv6 = n == 16;
    for (size_t bit = out->is_ipv6 ? size->bits6 : size->bits4; bit < 8 * n; bit++)
        out->bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    return n > 0 && conf->per_source_penalties.enabled &&
           (!exempt || ssh_patterns_match_address(slice_str(exempt), address) != SSH_MATCH_YES);
}

static uint64_t hash_of(const struct penalties *p, const struct block *block)
{
    return map_hash(&p->sources, slice_of(block, sizeof(*block)));
}

static struct source *find_source(const struct penalties *p, const struct block *block)
{
    for (struct map_node *n = map_find(&p->sources, hash_of(p, block)); n; n = map_find_next(n)) {
        struct source *s = CONTAINER_OF(n, struct source, node);
        if (memcmp(&s->block, block, sizeof(*block)) == 0)
            return s;
    }
    return NULL;
}

bool penalty_add(struct penalties *p, const struct sshconf_server *conf, const char *address,
                 enum penalty_offence offence, uint64_t now_ns)
{
    const struct sshconf_penalties *rules = &conf->per_source_penalties;
    const uint64_t costs_s[] = {
        [PENALTY_AUTHFAIL] = rules->authfail_s,
        [PENALTY_NOAUTH] = rules->noauth_s,
        [PENALTY_GRACE_EXCEEDED] = rules->grace_exceeded_s,
        [PENALTY_REFUSED] = rules->refuseconnection_s,
    };
    struct block block;
    if (costs_s[offence] == 0 || !block_of(conf, address, &block))
        return false;
    struct family *f = &p->families[block.is_ipv6];
    struct source *s = find_source(p, &block);
    if (s) {
        list_remove(&s->link);
    } else {
        s = mem_zalloc(sizeof(*s));
        s->block = block;
        map_add(&p->sources, &s->node, hash_of(p, &block));
        f->count++;
    }
    list_add_tail(&f->sources, &s->link);

    uint64_t left_ns = s->until_ns > now_ns ? s->until_ns - now_ns : 0;
    bool was_in_force = s->in_force && left_ns > 0;
    left_ns = min_u64(left_ns + costs_s[offence] * NS_PER_S, (uint64_t)rules->max_s * NS_PER_S);
    bool begins = !was_in_force && left_ns >= (uint64_t)rules->min_s * NS_PER_S;
    s->until_ns = now_ns + left_ns;
    s->in_force = was_in_force || begins;
    s->last = offence;

    uint32_t room = block.is_ipv6 ? rules->max_sources6 : rules->max_sources4;
    forgive(p, f, (uint32_t)min_u64(room, PENALTY_SOURCES_MAX), now_ns);
    return begins;
}

uint32_t penalty_left_s(const struct penalties *p, const struct sshconf_server *conf,
                        const char *address, uint64_t now_ns, char text[PENALTY_TEXT_MAX])
{
    static const char *const reasons[] = {
        [PENALTY_AUTHFAIL] = "failed authentication",
        [PENALTY_NOAUTH] = "connections without attempting authentication",
        [PENALTY_GRACE_EXCEEDED] = "exceeded LoginGraceTime",
        [PENALTY_REFUSED] = "connections prohibited by RefuseConnection",
    };
    struct block block;
    const struct source *s = block_of(conf, address, &block) ? find_source(p, &block) : NULL;
    if (!s || !s->in_force || s->until_ns <= now_ns)
        return 0;
    uint32_t left_s = (uint32_t)((s->until_ns - now_ns + NS_PER_S - 1) / NS_PER_S);
    if (text)
        snprintf(text, PENALTY_TEXT_MAX,
                 "%s has a penalty of %u seconds for %s: the hub delays its replies to failed "
                 "logins from that address, but an authorized key can still log in",
                 address, left_s, reasons[s->last]);
    return left_s;
}
