#include "ssh/hub/preauth.h"

#include "core/base/ip.h"
#include "core/base/mem.h"

#include <stdlib.h>

#define SWEEP_NS (50ull * NS_PER_MS)

struct network {
    uint8_t size;
    uint8_t bytes[16];
};

struct lobby_source {
    struct map_node node;
    struct network network;
    struct list seats;
    uint32_t n;
};

static void evict(struct lobby *l, struct lobby_seat *seat, const char *limit)
{
    lobby_leave(l, seat);
    l->evicted(seat, limit);
}

static const char *limit_passed(const struct lobby *l, const struct lobby_seat *seat)
{
    if (l->limits.per_source > 0 && seat->source->n > l->limits.per_source)
        return "PerSourceMaxStartups";
    return l->n > l->limits.all ? "MaxStartups" : NULL;
}

/* Of those whose source has at least so many. True: some are too many, and were spared. */
static bool sweep(struct lobby *l, uint32_t share)
{
    uint64_t now_ns = env_now_ns(l->env);
    bool spared = false;
    list_each (item, &l->seats) {
        struct lobby_seat *seat = CONTAINER_OF(item, struct lobby_seat, in_all);
        const char *limit = seat->source->n >= share ? limit_passed(l, seat) : NULL;
        if (limit && seat->until_ns <= now_ns)
            evict(l, seat, limit);
        else if (limit)
            spared = true;
    }
    return spared;
}

/* Sources with more than the average go first: a flood from elsewhere hurries nobody. */
static void on_timer(struct timer *t)
{
    struct lobby *l = CONTAINER_OF(t, struct lobby, timer);
    if (l->n > 0 && (sweep(l, (uint32_t)(l->n / l->sources.n) + 1) || sweep(l, 0)))
        env_after(l->env, t, SWEEP_NS);
}

void lobby_init(struct lobby *l, struct env *env,
                void (*evicted)(struct lobby_seat *seat, const char *limit))
{
    *l = (struct lobby){.env = env, .evicted = evicted, .timer.fire = on_timer};
    list_init(&l->seats);
    map_init(&l->sources, env->rng);
}

void lobby_fini(struct lobby *l)
{
    timer_stop(l->env->timers, &l->timer);
    map_fini(&l->sources);
}

static struct lobby_source *source_of(struct lobby *l, const char *address)
{
    struct network net = {0};
    net.size = (uint8_t)ip_parse(ip_without_zone(address, (char[IP_TEXT_MAX]){0}), net.bytes);
    for (uint32_t bit = net.size == 4 ? l->limits.bits4 : l->limits.bits6; bit < 128; bit++)
        net.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    uint64_t hash = map_hash(&l->sources, slice_of(&net, sizeof(net)));
    for (struct map_node *n = map_find(&l->sources, hash); n; n = map_find_next(n))
        if (memcmp(&CONTAINER_OF(n, struct lobby_source, node)->network, &net, sizeof(net)) == 0)
            return CONTAINER_OF(n, struct lobby_source, node);
    struct lobby_source *s = mem_alloc(sizeof(*s));
    *s = (struct lobby_source){.network = net};
    list_init(&s->seats);
    map_add(&l->sources, &s->node, hash);
    return s;
}

static void sit_down(struct lobby *l, struct lobby_seat *seat, uint64_t moment_ms)
{
    seat->until_ns = env_now_ns(l->env) + moment_ms * NS_PER_MS;
    list_add_tail(&l->seats, &seat->in_all);
    list_add_tail(&seat->source->seats, &seat->in_source);
}

void lobby_enter(struct lobby *l, struct lobby_seat *seat, const char *address)
{
    struct lobby_source *s = seat->source = source_of(l, address);
    s->n++;
    l->n++;
    sit_down(l, seat, LOBBY_SILENT_MS);
    if (limit_passed(l, seat) && !timer_active(&l->timer))
        env_after(l->env, &l->timer, SWEEP_NS);
    if (s->n > l->limits.crowd / 2)
        evict(l, CONTAINER_OF(s->seats.next, struct lobby_seat, in_source), "MaxStartups");
    else if (l->n > l->limits.crowd)
        evict(l, CONTAINER_OF(l->seats.next, struct lobby_seat, in_all), "MaxStartups");
}

void lobby_step(struct lobby *l, struct lobby_seat *seat)
{
    if (!seat->source)
        return;
    list_remove(&seat->in_all);
    list_remove(&seat->in_source);
    sit_down(l, seat, LOBBY_STEP_MS);
}

void lobby_leave(struct lobby *l, struct lobby_seat *seat)
{
    struct lobby_source *s = seat->source;
    if (!s)
        return;
    list_remove(&seat->in_all);
    list_remove(&seat->in_source);
    seat->source = NULL;
    l->n--;
    if (--s->n > 0)
        return;
    map_remove(&l->sources, &s->node);
    free(s);
}
