#include "db/raft/traffic.h"

#include "db/raft/driver.h"

#define ROOT_STEPS 96 /* iterations of Heron's method; enough for values up to 2^128 */

const struct traffic *consensus_traffic(const struct consensus *q)
{
    return &q->traffic;
}

static void count(struct traffic_flow *f, size_t bytes, uint64_t now_ns)
{
    if (now_ns / NS_PER_S != f->second) {
        f->before_it = traffic_rate(f, now_ns);
        f->in_it = (struct traffic_rate){0};
        f->second = now_ns / NS_PER_S;
    }
    f->messages++;
    f->in_it.messages++;
    f->in_it.bytes += bytes;
}

static size_t place_of(const struct traffic *t, uint64_t id)
{
    size_t at = 0;
    while (at < TRAFFIC_FOLLOWERS_MAX && t->followers[at].id != id)
        at++;
    return at;
}

static struct traffic_follower *addressee(struct traffic *t, uint64_t id, uint64_t now_ns)
{
    size_t at = place_of(t, id);
    if (at == TRAFFIC_FOLLOWERS_MAX)
        at = place_of(t, 0);
    if (at == TRAFFIC_FOLLOWERS_MAX) {
        at = 0;
        for (size_t i = 1; i < TRAFFIC_FOLLOWERS_MAX; i++)
            at = t->followers[i].sent_ns < t->followers[at].sent_ns ? i : at;
    }
    struct traffic_follower *f = &t->followers[at];
    if (f->id != id)
        *f = (struct traffic_follower){.id = id};
    f->sent_ns = now_ns;
    return f;
}

void traffic_sent(struct traffic *t, uint64_t to, uint64_t index, size_t bytes, uint64_t now_ns)
{
    struct traffic_follower *f = addressee(t, to, now_ns);
    count(&t->sent, bytes, now_ns);
    f->sent++;
    /* Measure the latency of one message at a time. Start a measurement if none is running, or if
     * the measured entry is being resent. */
    if (f->timed_index == 0 || index <= f->timed_index) {
        f->timed_index = index;
        f->timed_ns = now_ns;
    }
}

void traffic_lost(struct traffic *t, uint64_t to, uint64_t now_ns)
{
    struct traffic_follower *f = addressee(t, to, now_ns);
    f->lost++;
    f->timed_index = 0;
}

void traffic_confirmed(struct traffic *t, uint64_t from, uint64_t index, uint64_t now_ns)
{
    size_t at = place_of(t, from);
    if (at == TRAFFIC_FOLLOWERS_MAX)
        return;
    struct traffic_follower *f = &t->followers[at];
    if (f->timed_index == 0 || index < f->timed_index)
        return;
    f->timed_index = 0;
    f->last_ns = now_ns - f->timed_ns;
    if (f->samples++ == 0 || f->last_ns < f->least_ns)
        f->least_ns = f->last_ns;
    if (f->last_ns > f->most_ns)
        f->most_ns = f->last_ns;
    double distance = (double)f->last_ns - f->mean_ns;
    f->mean_ns += distance / (double)f->samples;
    f->squares += distance * ((double)f->last_ns - f->mean_ns);
}

void traffic_received(struct traffic *t, size_t bytes, uint64_t now_ns)
{
    count(&t->received, bytes, now_ns);
}

struct traffic_rate traffic_rate(const struct traffic_flow *f, uint64_t now_ns)
{
    if (now_ns / NS_PER_S == f->second)
        return f->before_it;
    return now_ns / NS_PER_S == f->second + 1 ? f->in_it : (struct traffic_rate){0};
}

struct traffic_follower traffic_follower(const struct traffic *t, uint64_t id)
{
    size_t at = place_of(t, id);
    return at < TRAFFIC_FOLLOWERS_MAX ? t->followers[at] : (struct traffic_follower){.id = id};
}

/* Compute the square root with Heron's method, so that the server need not load libm just for
 * sqrt. */
double traffic_deviation_ns(const struct traffic_follower *f)
{
    if (f->samples == 0 || f->squares <= 0)
        return 0;
    double variance = f->squares / (double)f->samples;
    double root = variance;
    for (int i = 0; i < ROOT_STEPS; i++)
        root = (root + variance / root) / 2;
    return root;
}
