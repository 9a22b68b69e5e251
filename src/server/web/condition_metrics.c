/* Metrics about all members' disks and peer links, and about leadership transfers. Labels use
 * member IDs, because unauthenticated clients must not learn the member names
 * (--auth-member-list). */
#include "core/base/mem.h"
#include "core/base/metric.h"
#include "db/member/monitor.h"
#include "server/web/inner.h"
#include "server/web/link_health.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define LABELS_BYTES 192

enum family { DISK, SYNC, PRIORITY, LINK, RTT, RTT_HIGH, MOVES, LAST_MOVE, FAMILY_COUNT };

static const struct {
    const char *name;
    const char *help;
} families[FAMILY_COUNT] = {
    [DISK] = {"moat_member_disk_state", "1 for the state of a member's disk."},
    [SYNC] = {"moat_member_sync_seconds", "The typical duration of a member's recent WAL syncs."},
    [PRIORITY] = {"moat_member_leader_priority", "A member's --leader-priority."},
    [LINK] = {"moat_link_state", "1 for the state of the link between two members."},
    [RTT] = {"moat_link_round_trip_seconds", "The median of a link's recent round trips."},
    [RTT_HIGH] = {"moat_link_round_trip_high_seconds",
                  "The 95th percentile of a link's recent round trips."},
    [MOVES] = {"moat_leader_moves_total", "How often this member has handed over the leadership."},
    [LAST_MOVE] = {"moat_leader_move_age_seconds",
                   "The time since the leadership was handed to the present leader."},
};

/* Prometheus requires all samples of a metric family to be adjacent, so each family has its own
 * buffer. */
struct samples {
    struct buf of[FAMILY_COUNT];
};

static void add(struct samples *s, enum family f, const char *labels, double value)
{
    metric_sample_real(&s->of[f], families[f].name, labels, value);
}

static void add_member(struct samples *s, const struct member_report *r)
{
    char labels[LABELS_BYTES];
    size_t n = (size_t)snprintf(labels, sizeof(labels), "member=\"%" PRIx64 "\"", r->id);
    add(s, SYNC, labels, r->condition.sync_us / 1e6);
    add(s, PRIORITY, labels, r->condition.priority);
    snprintf(labels + n, sizeof(labels) - n, ",state=\"%s\"", disk_state_name(r->condition.disk));
    add(s, DISK, labels, 1);
}

static void add_link(struct samples *s, struct link_health h)
{
    char labels[LABELS_BYTES];
    if (!h.state)
        return;
    size_t n = (size_t)snprintf(
        labels, sizeof(labels),
        "link=\"%" PRIx64 "-%" PRIx64 "\",from=\"%" PRIx64 "\",to=\"%" PRIx64 "\"",
        h.from < h.to ? h.from : h.to, h.from < h.to ? h.to : h.from, h.from, h.to);
    if (h.rtt_us > 0) {
        add(s, RTT, labels, h.rtt_us / 1e6);
        add(s, RTT_HIGH, labels, h.rtt_high_us / 1e6);
    }
    snprintf(labels + n, sizeof(labels) - n, ",state=\"%s\"", h.state);
    add(s, LINK, labels, 1);
}

static void add_moves(struct samples *s, const struct member *m)
{
    char labels[LABELS_BYTES];
    for (enum move_reason reason = MOVE_OPERATOR; reason < MOVE_REASON_COUNT; reason++) {
        snprintf(labels, sizeof(labels), "reason=\"%s\"", move_reason_name(reason));
        add(s, MOVES, labels, (double)member_move_count(m, reason));
    }
    struct leader_move move = member_last_move(m);
    if (move.reason == MOVE_NONE)
        return;
    size_t n = (size_t)snprintf(labels, sizeof(labels),
                                "reason=\"%s\",from=\"%" PRIx64 "\",to=\"%" PRIx64 "\"",
                                move_reason_name(move.reason), move.from, move.to);
    if (move.peer != 0)
        snprintf(labels + n, sizeof(labels) - n, ",peer=\"%" PRIx64 "\"", move.peer);
    add(s, LAST_MOVE, labels, move.age_ms / 1e3);
}

void condition_metrics(const struct api *a, struct buf *out)
{
    const struct members *ms = state_members(a->state);
    struct member_reports all = {.v = mem_zalloc((ms->n + 1) * sizeof(*all.v))};
    struct samples s = {0};
    /* In a single-member cluster, the stored member list may be empty. The loop then runs once, for
     * this member. */
    for (size_t i = 0; i == 0 || i < ms->n; i++) {
        struct member_report *r = &all.v[all.n];
        r->id = ms->n > 0 ? ms->v[i]->m.id : a->opt.self.id;
        if (!member_condition(a->member, r->id, &r->condition))
            continue;
        add_member(&s, r);
        all.n++;
    }
    for (size_t i = 0; i < ms->n; i++)
        for (size_t k = i + 1; k < ms->n; k++)
            add_link(&s, link_health_of(&all, ms->v[i]->m.id, ms->v[k]->m.id));
    add_moves(&s, a->member);
    for (size_t f = 0; f < FAMILY_COUNT; f++) {
        metric_family(out, families[f].name, f == MOVES ? METRIC_COUNTER : METRIC_GAUGE,
                      families[f].help);
        buf_append_slice(out, buf_slice(&s.of[f]));
        buf_fini(&s.of[f]);
    }
    free(all.v);
}
