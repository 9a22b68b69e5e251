#include "sim/lib/tcp.h"

#include "core/base/compare.h"
#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

#define WINDOW_FIRST_BYTES (10 * (size_t)TCP_PACKET_BYTES) /* RFC 6928 */
#define WINDOW_MIN_BYTES   (2 * (size_t)TCP_PACKET_BYTES)
#define LOSSES_MAX         5u /* of one packet */

/* Return when the congestion window allows a packet that is ready at at_ns. */
static uint64_t wait_for_window(struct tcp *t, size_t bytes, uint64_t at_ns)
{
    if (t->window_bytes == 0)
        t->window_bytes = WINDOW_FIRST_BYTES;
    if (at_ns < t->round_end_ns && t->round_bytes + bytes > t->window_bytes) {
        at_ns = t->round_end_ns;
        t->window_bytes *= 2;
    }
    if (at_ns >= t->round_end_ns) {
        t->round_end_ns = at_ns + 2 * t->link.delay_ns;
        t->round_bytes = 0;
    }
    t->round_bytes += bytes;
    return at_ns;
}

static void lose_at_random(struct tcp *t, struct tcp_packet *p, struct rng *rng)
{
    uint64_t round_trip_ns = 2 * t->link.delay_ns;
    unsigned losses = 0;
    for (; losses < LOSSES_MAX && rng_chance(rng, t->link.loss_ppm); losses++)
        p->due_ns += ((uint64_t)TCP_TIMEOUT_MS * NS_PER_MS + round_trip_ns) << losses;
    p->lost_once = losses == 1;
    if (losses > 0) {
        t->window_bytes = max_u64(t->window_bytes / 2, WINDOW_MIN_BYTES);
        return;
    }
    for (size_t i = (size_t)(p - t->packets); i > t->first && t->packets[i - 1].lost_once; i--)
        t->packets[i - 1].due_ns = min_u64(t->packets[i - 1].due_ns, p->due_ns + round_trip_ns);
}

static void transmit(struct tcp *t, struct tcp_packet *p, struct rng *rng, uint64_t now_ns,
                     uint64_t extra_ns)
{
    t->sent_ns = wait_for_window(t, p->bytes, max_u64(t->sent_ns, now_ns));
    if (t->link.bytes_per_s != 0)
        t->sent_ns += p->bytes * (uint64_t)NS_PER_S / t->link.bytes_per_s;
    p->sent_ns = t->sent_ns;
    p->due_ns = t->sent_ns + t->link.delay_ns + extra_ns;
    p->lost_once = false;
    if (t->link.loss_ppm != 0)
        lose_at_random(t, p, rng);
}

void tcp_reset(struct tcp *t)
{
    free(t->packets);
    buf_fini(&t->data);
    *t = (struct tcp){.link = t->link};
}

void tcp_set_link(struct tcp *t, struct tcp_link link, struct rng *rng, uint64_t now_ns)
{
    if (tcp_link_is_perfect(&link) && tcp_link_is_perfect(&t->link))
        return;
    t->link = link;
    t->sent_ns = t->round_end_ns = 0;
    for (size_t i = t->first; i < t->n; i++)
        if (t->packets[i].due_ns > now_ns)
            transmit(t, &t->packets[i], rng, now_ns, 0);
}

void tcp_write(struct tcp *t, struct slice bytes, struct rng *rng, uint64_t now_ns,
               uint64_t extra_ns)
{
    buf_append_slice(&t->data, bytes);
    for (size_t left = bytes.n; left > 0;) {
        if (t->n == t->cap) {
            t->cap = t->cap ? t->cap * 2 : 8;
            t->packets = mem_realloc(t->packets, t->cap * sizeof(*t->packets));
        }
        struct tcp_packet *p = &t->packets[t->n++];
        /* On a perfect link, all packets of a write would arrive together. */
        p->bytes = tcp_link_is_perfect(&t->link) ? left : min_u64(left, TCP_PACKET_BYTES);
        left -= p->bytes;
        transmit(t, p, rng, now_ns, extra_ns);
    }
}

uint64_t tcp_writable_ns(const struct tcp *t)
{
    if (t->data.n - t->data_at < TCP_UNSENT_BYTES)
        return 0;
    size_t i = t->n;
    for (size_t bytes = 0; bytes < TCP_UNSENT_BYTES;)
        bytes += t->packets[--i].bytes;
    return t->packets[i].sent_ns;
}

void tcp_read(struct tcp *t, struct buf *out)
{
    must(t->first < t->n);
    size_t bytes = t->packets[t->first++].bytes;
    buf_append(out, t->data.p + t->data_at, bytes);
    t->data_at += bytes;
    if (t->first < t->n - t->first)
        return;
    t->n -= t->first;
    t->data.n -= t->data_at;
    memmove(t->packets, t->packets + t->first, t->n * sizeof(*t->packets));
    memmove(t->data.p, t->data.p + t->data_at, t->data.n);
    t->first = t->data_at = 0;
}
