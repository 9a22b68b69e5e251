/* full_view - a view in which every list is full and every text is the same. */
#ifndef MOAT_TESTS_DOCTOR_STATUS_FULL_VIEW_H
#define MOAT_TESTS_DOCTOR_STATUS_FULL_VIEW_H

#include "doctor/status/view.h"

#define FULL_VIEW_TIME 1800000000

/* Every measured value is `number`. */
static inline void full_view(struct slice text, double number, struct view *v)
{
    *v = (struct view){.sampled_s = FULL_VIEW_TIME,
                       .members_total = 99,
                       .errors = 99,
                       .answering = 3,
                       .voters = 3,
                       .voters_answering = 3,
                       .voters_working = 3,
                       .has_leader = true,
                       .space = {number, number, number, VIEW_AVAILABLE},
                       .activity = {VIEW_AVAILABLE}};
    v->space.total = (struct view_prefix_size){.keys = UINT64_MAX, .bytes = UINT64_MAX};
    while (v->members_n < VIEW_MEMBERS_MAX) {
        enum view_role role = v->members_n == 0 ? VIEW_LEADER : VIEW_UNREACHABLE;
        uint64_t id = v->members_n + 1;
        v->network.disks[id - 1] = (struct view_disk){id, SEEN_DISK_HUNG};
        v->network.priorities[id - 1] = -1000;
        for (uint64_t other = 1; other < id; other++)
            v->network.links[v->network.links_n++] =
                (struct view_link){other, id, SEEN_LINK_LOSSY, number, number};
        v->members[v->members_n++] = (struct view_member){id,   text,   text,   role,   text,  1,
                                                          text, number, number, number, number};
        v->members[id - 1].outbound = id % 4 != 1;
    }
    for (size_t i = 0; i < text.n && i < VIEW_WEAKNESSES_BYTES - 1; i++)
        v->network.weaknesses[i] = text.p[i] ? (char)text.p[i] : ' '; /* it is a C string */
    v->network.analysed = true;
    v->network.move = (struct view_move){"of the link to", 1, 2, 3, UINT64_MAX};
    /* The longest fix that is still shown is the worst case, so the fixes get shorter. */
    for (size_t n = text.n; v->findings_n<VIEW_FINDINGS_MAX; n = n> 1200 ? 1200 : n)
        v->findings[v->findings_n++] = (struct view_finding){false, text, text, {text.p, n}};
    while (v->space.prefixes_n < VIEW_PREFIXES_MAX) {
        v->space.prefixes[v->space.prefixes_n++] = (struct view_prefix_size){text, 1u << 30, 1};
        v->activity.hot[v->activity.hot_n++] = (struct view_hot_prefix){text, number};
    }
    while (v->activity.slow_n < VIEW_WATCHERS_MAX)
        v->activity.slow[v->activity.slow_n++] =
            (struct view_watcher){text, true, text, text, UINT64_MAX, true};
    while (v->activity.users_n < VIEW_USERS_MAX) {
        struct view_user *u = &v->activity.users[v->activity.users_n++];
        *u = (struct view_user){text, {0}, {0}, true, 1, UINT64_MAX, UINT64_MAX, UINT64_MAX};
        for (size_t kind = 0; kind < VIEW_LIMIT_KINDS; kind++)
            u->used[kind] = u->limit[kind] = number;
    }
    while (v->certificates_n < VIEW_CERTIFICATES_MAX)
        v->certificates[v->certificates_n++] =
            (struct view_certificate){text, "this client", INT64_MAX, true};
    v->backups.total = 99;
    while (v->backups.n < VIEW_BACKUPS_MAX)
        v->backups.v[v->backups.n++] = (struct view_backup){
            text,       text,      text,      FULL_VIEW_TIME, INT64_MAX, INT64_MAX,
            UINT64_MAX, INT64_MAX, INT64_MAX, UINT64_MAX,     INT64_MAX, INT64_MAX,
            true,       true,      true,      false,          true,      true};
    for (size_t series = 0; series < VIEW_SERIES_COUNT; series++)
        for (int64_t slot = SERIES_SLOTS - 1; slot >= 0; slot--)
            series_add(&v->series[series], FULL_VIEW_TIME - slot * SERIES_SLOT_S, number);
}

#endif
