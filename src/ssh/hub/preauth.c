#include "ssh/hub/preauth.h"

#include "core/base/ip.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define SWEEP_NS (50ull * NS_PER_MS)

struct network {
    uint8_t size;
    uint8_t bytes[16];
};

struct preauth_source {
    struct map_node node;
    struct network network;
    struct list slots;
    uint32_t n;
};

static void evict(struct preauth *l, struct preauth_slot *slot, const char *limit)
{
    preauth_leave(l, slot);
    l->evicted(slot, limit);
}

static const char *limit_passed(const struct preauth *l, const struct preauth_slot *slot)
{
    if (l->limits.per_source > 0 && slot->source->n > l->limits.per_source)
        return "PerSourceMaxStartups";
    return l->n > l->limits.all ? "MaxStartups" : NULL;
}

/* While MaxStartups or PerSourceMaxStartups is exceeded, close the unauthenticated connections that
 * have missed the deadline for their next login step. Consider only source addresses with at least
 * `share` connections. Return true if a connection was kept only because its deadline has not
 * passed yet. */
static bool sweep(struct preauth *l, uint32_t share)
{
    uint64_t now_ns = env_now_ns(l->env);
    bool spared = false;
    list_each (item, &l->slots) {
        struct preauth_slot *slot = CONTAINER_OF(item, struct preauth_slot, in_all);
        const char *limit = slot->source->n >= share ? limit_passed(l, slot) : NULL;
        if (!limit)
            continue;
        if (slot->until_ns <= now_ns && l->waits(slot) != PREAUTH_FOR_CLIENT)
            slot->until_ns = now_ns + (uint64_t)PREAUTH_STEP_MS * NS_PER_MS;
        if (slot->until_ns <= now_ns)
            evict(l, slot, limit);
        else
            spared = true;
    }
    return spared;
}

/* First close connections from source addresses that have more connections than the average. A
 * flood then does not reduce the time that other clients get to log in. */
static void on_timer(struct timer *t)
{
    struct preauth *l = CONTAINER_OF(t, struct preauth, timer);
    if (l->n > 0 && (sweep(l, (uint32_t)(l->n / l->sources.n) + 1) || sweep(l, 0)))
        env_after(l->env, t, SWEEP_NS);
}

void preauth_init(struct preauth *l, struct env *env,
                  void (*evicted)(struct preauth_slot *slot, const char *limit),
                  enum preauth_wait (*waits)(struct preauth_slot *slot))
{
    *l = (struct preauth){.env = env, .evicted = evicted, .waits = waits, .timer.fire = on_timer};
    list_init(&l->slots);
    map_init(&l->sources, env->rng);
}

void preauth_fini(struct preauth *l)
{
    timer_stop(l->env->timers, &l->timer);
    map_fini(&l->sources);
}

static struct preauth_source *source_of(struct preauth *l, const char *address)
{
    struct network net = {0};
    net.size = (uint8_t)ip_parse(ip_without_zone(address, (char[IP_TEXT_MAX]){0}), net.bytes);
    for (uint32_t bit = net.size == 4 ? l->limits.bits4 : l->limits.bits6; bit < 128; bit++)
        net.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    uint64_t hash = map_hash(&l->sources, slice_of(&net, sizeof(net)));
    for (struct map_node *n = map_find(&l->sources, hash); n; n = map_find_next(n))
        if (memcmp(&CONTAINER_OF(n, struct preauth_source, node)->network, &net, sizeof(net)) == 0)
            return CONTAINER_OF(n, struct preauth_source, node);
    struct preauth_source *s = mem_alloc(sizeof(*s));
    *s = (struct preauth_source){.network = net};
    list_init(&s->slots);
    map_add(&l->sources, &s->node, hash);
    return s;
}

static void add_slot(struct preauth *l, struct preauth_slot *slot, uint64_t moment_ms)
{
    slot->until_ns = env_now_ns(l->env) + moment_ms * NS_PER_MS;
    list_add_tail(&l->slots, &slot->in_all);
    list_add_tail(&slot->source->slots, &slot->in_source);
}

bool preauth_is_full(const struct preauth *l)
{
    return l->n >= l->limits.hard_max &&
           l->waits(CONTAINER_OF(l->slots.next, struct preauth_slot, in_all)) == PREAUTH_FOR_HUB;
}

void preauth_enter(struct preauth *l, struct preauth_slot *slot, const char *address)
{
    struct preauth_source *s = slot->source = source_of(l, address);
    s->n++;
    l->n++;
    add_slot(l, slot, PREAUTH_FIRST_BYTE_MS);
    if (limit_passed(l, slot) && !timer_active(&l->timer))
        env_after(l->env, &l->timer, SWEEP_NS);
    if (s->n > l->limits.hard_max / 2)
        evict(l, CONTAINER_OF(s->slots.next, struct preauth_slot, in_source), "MaxStartups");
    else if (l->n > l->limits.hard_max)
        evict(l, CONTAINER_OF(l->slots.next, struct preauth_slot, in_all), "MaxStartups");
}

void preauth_step(struct preauth *l, struct preauth_slot *slot)
{
    if (!slot->source)
        return;
    list_remove(&slot->in_all);
    list_remove(&slot->in_source);
    add_slot(l, slot, PREAUTH_STEP_MS);
}

void preauth_leave(struct preauth *l, struct preauth_slot *slot)
{
    struct preauth_source *s = slot->source;
    if (!s)
        return;
    list_remove(&slot->in_all);
    list_remove(&slot->in_source);
    slot->source = NULL;
    l->n--;
    if (--s->n > 0)
        return;
    map_remove(&l->sources, &s->node);
    free(s);
}
