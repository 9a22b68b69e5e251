#include "db/member/condition.h"

#include "core/base/rd.h"
#include "core/base/wr.h"

enum { FLAG_LOADED = 1, FLAG_TIGHT = 2, FLAG_UNREADY = 4, FLAG_END = 8 };
/* The encoding of LINK_DOWN with between_sites. */
enum { STATE_BETWEEN_SITES = LINK_STATE_COUNT };

static void encode_move(const struct leader_move *move, struct buf *out)
{
    buf_append_u8(out, (uint8_t)move->reason);
    if (move->reason == MOVE_NONE)
        return;
    buf_append_u64(out, move->term);
    buf_append_u64(out, move->from);
    buf_append_u64(out, move->to);
    buf_append_u64(out, move->peer);
    buf_append_u32(out, move->age_ms);
    buf_append_u8(out, move->streak);
}

void condition_encode(const struct condition_report *report, struct buf *out)
{
    const struct condition *c = &report->condition;
    buf_append_u8(out, (uint8_t)((report->ping.loaded ? FLAG_LOADED : 0) |
                                 (c->tight ? FLAG_TIGHT : 0) | (c->unready ? FLAG_UNREADY : 0)));
    buf_append_u64(out, report->ping.sent_ns);
    buf_append_u64(out, report->ping.echo_ns);
    buf_append_u32(out, report->ping.held_us);
    buf_append_u8(out, (uint8_t)c->disk);
    buf_append_u16(out, (uint16_t)c->priority);
    buf_append_u32(out, c->sync_us);
    buf_append_u32(out, c->late_us);
    encode_move(&report->move, out);
    buf_append_u8(out, (uint8_t)c->link_n);
    for (const struct condition_link *l = c->links; l < c->links + c->link_n; l++) {
        buf_append_u64(out, l->peer);
        buf_append_u8(out, (uint8_t)(l->between_sites ? STATE_BETWEEN_SITES : l->state));
        buf_append_u32(out, l->rtt_us);
        buf_append_u32(out, l->rtt_high_us);
        buf_append_u32(out, l->rtt_peak_us);
    }
}

static void require(struct rd *r, bool valid)
{
    r->failed = r->failed || !valid;
}

static unsigned take_below(struct rd *r, unsigned limit)
{
    unsigned value = rd_u8(r);
    require(r, value < limit);
    return r->failed ? 0 : value;
}

static void decode_move(struct rd *r, struct leader_move *move)
{
    *move = (struct leader_move){.reason = (enum move_reason)take_below(r, MOVE_REASON_COUNT)};
    if (move->reason == MOVE_NONE)
        return;
    move->term = rd_u64(r);
    move->from = rd_u64(r);
    move->to = rd_u64(r);
    move->peer = rd_u64(r);
    move->age_ms = rd_u32(r);
    move->streak = rd_u8(r);
    require(r, move->term != 0 && move->from != 0 && move->to != 0);
}

enum rc condition_decode(struct slice in, struct condition_report *out)
{
    struct rd r = {.in = in};
    struct condition *c = &out->condition;
    unsigned flags = take_below(&r, FLAG_END);
    out->ping.loaded = flags & FLAG_LOADED;
    c->tight = flags & FLAG_TIGHT;
    c->unready = flags & FLAG_UNREADY;
    out->ping.sent_ns = rd_u64(&r);
    out->ping.echo_ns = rd_u64(&r);
    out->ping.held_us = rd_u32(&r);
    c->disk = (enum disk_state)take_below(&r, DISK_STATE_COUNT);
    c->priority = (int16_t)rd_u16(&r);
    require(&r, c->priority >= CONDITION_PRIORITY_MIN && c->priority <= CONDITION_PRIORITY_MAX);
    c->sync_us = rd_u32(&r);
    c->late_us = rd_u32(&r);
    decode_move(&r, &out->move);
    c->link_n = take_below(&r, MEMBERS_MAX + 1);
    uint64_t previous = 0;
    for (struct condition_link *l = c->links; l < c->links + c->link_n; l++) {
        l->peer = rd_u64(&r);
        unsigned state = take_below(&r, STATE_BETWEEN_SITES + 1);
        l->between_sites = state == STATE_BETWEEN_SITES;
        l->state = l->between_sites ? LINK_DOWN : (enum link_state)state;
        l->rtt_us = rd_u32(&r);
        l->rtt_high_us = rd_u32(&r);
        l->rtt_peak_us = rd_u32(&r);
        require(&r, l->peer > previous);
        previous = l->peer;
    }
    return rd_done(&r);
}

const struct condition_link *condition_link_to(const struct condition *c, uint64_t peer)
{
    for (size_t i = 0; i < c->link_n; i++)
        if (c->links[i].peer == peer)
            return &c->links[i];
    return NULL;
}

const char *disk_state_name(enum disk_state state)
{
    static const char *const names[DISK_STATE_COUNT] = {
        [DISK_OK] = "ok",     [DISK_SLOW] = "slow",       [DISK_FULL] = "full",
        [DISK_HUNG] = "hung", [DISK_DAMAGED] = "damaged",
    };
    return names[state];
}

const char *link_state_name(enum link_state state)
{
    static const char *const names[LINK_STATE_COUNT] = {
        [LINK_UP] = "up", [LINK_ONE_WAY] = "one_way", [LINK_DOWN] = "down"};
    return names[state];
}

const char *move_reason_name(enum move_reason reason)
{
    static const char *const names[MOVE_REASON_COUNT] = {
        [MOVE_NONE] = "none",           [MOVE_OPERATOR] = "operator",
        [MOVE_LEAVING] = "leaving",     [MOVE_DISK_FULL] = "disk_full",
        [MOVE_DISK_HUNG] = "disk_hung", [MOVE_LINK_DOWN] = "link_down",
        [MOVE_PRIORITY] = "priority",   [MOVE_DISK_SLOW] = "disk_slow",
        [MOVE_LINK_SLOW] = "link_slow", [MOVE_CPU_SLOW] = "cpu_slow",
    };
    return names[reason];
}
