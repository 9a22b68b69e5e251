#include "doctor/cluster/conditions.h"

#include "core/base/value.h"
#include "doctor/cluster/metric.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define BETWEEN_SITES   "between_sites"
#define ETCD_ROUND_TRIP "etcd_network_peer_round_trip_time_seconds"

static const char *const disk_states[] = {"", "ok", "slow", "full", "hung", "damaged"};
static const char *const link_states[] = {"unknown", "up", "slow", "lossy", "down", "one_way"};
_Static_assert(ARRAY_LEN(disk_states) == SEEN_DISK_DAMAGED + 1, "a name for each state");
_Static_assert(ARRAY_LEN(link_states) == SEEN_LINK_ONE_WAY + 1, "a name for each state");

static const struct {
    const char *reason;
    const char *why;
    const char *why_with_peer;
    bool for_disk;
} reasons[] = {
    {"operator", "an operator ran move-leader; priorities apply again after the next election"},
    {"leaving", "the former leader was stopped, repaired or removed"},
    {"disk_full", "the former leader's disk was full", .for_disk = true},
    {"disk_hung", "the former leader's disk did not respond", .for_disk = true},
    {"disk_slow", "the former leader's disk was slow", .for_disk = true},
    {"cpu_slow", "the former leader was short of CPU time"},
    {"priority", "the new leader has a higher --leader-priority"},
    {"link_down", "the new leader reached more voters", "the former leader had no working link to"},
    {"link_slow", "the new leader had faster links", "the former leader had a slow link to"},
};

static unsigned state_of(const struct metric_line *s, const char *const *names, size_t n)
{
    while (--n > 0 && !slice_is(metric_line_label(s, "state"), names[n]))
        ;
    return (unsigned)n;
}

static size_t member_of(const struct survey_result *r, const struct metric_line *s,
                        const char *label)
{
    uint64_t id;
    size_t i = 0;
    if (value_digits(metric_line_label(s, label), 16, UINT64_MAX, &id) != RC_OK)
        return r->members_n;
    while (i < r->members_n && r->members[i].listed->id != id)
        i++;
    return i;
}

static void keep_longer(double *kept_s, double value_s)
{
    *kept_s = value_s > *kept_s ? value_s : *kept_s;
}

static void read_member(const struct survey_result *r, const struct metric_line *s,
                        struct conditions *c)
{
    size_t i = member_of(r, s, "member");
    enum seen_disk state = state_of(s, disk_states, ARRAY_LEN(disk_states));
    if (i == c->n)
        return;
    if (slice_is(s->name, "moat_member_sync_seconds"))
        keep_longer(&c->disks[i].sync_s, s->value);
    else if (slice_is(s->name, "moat_member_leader_priority"))
        c->priorities[i] = (int64_t)s->value;
    else if (slice_is(s->name, "moat_member_disk_state") && state > c->disks[i].state)
        c->disks[i].state = state;
}

static bool has_just_started(const struct survey_result *r, size_t i)
{
    const struct survey_member *m = &r->members[i];
    int64_t started_s =
        m->answered ? metric_find_count(m->server->metrics, "process_start_time_seconds") : 0;
    /* A transfer saturates a joining member's links, and installing a snapshot closes them. */
    return survey_is_catching_up(m) ||
           (started_s > 0 && llabs(r->now_s - started_s) <= CONDITIONS_SETTLE_S);
}

static void read_link(const struct survey_result *r, const struct metric_line *s,
                      struct conditions *c)
{
    size_t from = member_of(r, s, "from");
    size_t to = member_of(r, s, "to");
    enum seen_link state = state_of(s, link_states, ARRAY_LEN(link_states));
    if (from == c->n || to == c->n || from == to)
        return;
    struct link_facts *link = conditions_link(c, from, to);
    if (slice_is(s->name, "moat_link_round_trip_seconds"))
        keep_longer(&link->round_trip_s, s->value);
    else if (slice_is(s->name, "moat_link_round_trip_high_seconds"))
        keep_longer(&link->high_s, s->value);
    else if (slice_is(metric_line_label(s, "state"), BETWEEN_SITES))
        link->between_sites = link->state == SEEN_LINK_UNKNOWN;
    else if (slice_is(s->name, "moat_link_state") && state > link->state &&
             (state == SEEN_LINK_UP || !(has_just_started(r, from) || has_just_started(r, to))))
        *link = (struct link_facts){state, from, to, link->round_trip_s, link->high_s};
}

static void read_move(const struct survey_result *r, const struct metric_line *s,
                      struct conditions *c)
{
    struct move_facts m = {.from = member_of(r, s, "from"),
                           .to = member_of(r, s, "to"),
                           .age_s = s->value > 0 ? (uint64_t)s->value : 0};
    /* A member that is cut off may still report how an earlier leader was chosen. */
    if (m.from == c->n || m.to == c->n || (r->leader && r->leader != r->members[m.to].listed->id))
        return;
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
        if (!slice_is(metric_line_label(s, "reason"), reasons[i].reason))
            continue;
        m.peer = reasons[i].why_with_peer ? member_of(r, s, "peer") : c->n;
        m.why = m.peer < c->n ? reasons[i].why_with_peer : reasons[i].why;
        m.for_disk = reasons[i].for_disk;
        c->move = m;
    }
}

/* Return the mean round trip of a connected peer from the metrics that etcd has too, or 0. */
static double mean_round_trip(const struct survey_member *from, const struct survey_member *to)
{
    char series[128];
    double sum = 0;
    if (!from->answered || !to->answered)
        return 0;
    struct slice page = from->server->metrics;
    snprintf(series, sizeof(series),
             "etcd_network_active_peers{Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"}",
             from->listed->id, to->listed->id);
    if (metric_find_count(page, series) == 0)
        return 0;
    snprintf(series, sizeof(series), ETCD_ROUND_TRIP "_count{To=\"%" PRIx64 "\"}", to->listed->id);
    int64_t count = metric_find_count(page, series);
    snprintf(series, sizeof(series), ETCD_ROUND_TRIP "_sum{To=\"%" PRIx64 "\"}", to->listed->id);
    return count > 0 && metric_find(page, series, &sum) == RC_OK ? sum / (double)count : 0;
}

struct conditions conditions_read(const struct survey_result *r, struct arena *arena)
{
    struct conditions c = {.n = r->members_n};
    c.disks = arena_zalloc(arena, c.n * sizeof(*c.disks));
    c.priorities = arena_zalloc(arena, c.n * sizeof(*c.priorities));
    c.links = arena_zalloc(arena, c.n * c.n * sizeof(*c.links));
    for (size_t i = 0; i < c.n; i++) {
        struct slice page = r->members[i].answered ? r->members[i].server->metrics : SLICE_LIT("");
        for (struct metric_line s; metric_next_line(&page, "moat_", &s);) {
            if (slice_is(s.name, "moat_leader_move_age_seconds"))
                read_move(r, &s, &c);
            else if (slice_has_prefix(s.name, SLICE_LIT("moat_link_")))
                read_link(r, &s, &c);
            else
                read_member(r, &s, &c);
        }
    }
    for (size_t a = 0; a < c.n; a++)
        for (size_t b = 0; b < c.n; b++)
            if (a != b && c.disks[b].state == SEEN_DISK_UNKNOWN &&
                conditions_link(&c, a, b)->state == SEEN_LINK_UNKNOWN)
                keep_longer(&conditions_link(&c, a, b)->round_trip_s,
                            mean_round_trip(&r->members[a], &r->members[b]));
    return c;
}

struct link_facts *conditions_link(const struct conditions *c, size_t a, size_t b)
{
    return &c->links[a < b ? a * c->n + b : b * c->n + a];
}

const char *conditions_link_state_name(const struct link_facts *link)
{
    return link->between_sites ? BETWEEN_SITES : link_states[link->state];
}
