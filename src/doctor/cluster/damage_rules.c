/* Rules about damage to a member's database and WAL. They also apply without a quorum. */
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"

#include <inttypes.h>

#define HOUR_S INT64_C(3600)
/* A scrub may take this long, as in the alert MoatScrubOverdue. */
#define SCRUB_GRACE_S (24 * HOUR_S)

#define DISK_RULE "a disk that has damaged data once is likely to do so again"
#define SEE       "see \"Damaged disks\" in docs/reference/operations.md"

static int64_t metric(const struct subject *s, const char *name)
{
    return metric_find_count(s->server->metrics, name);
}

static bool is_under_repair(const void *subject, struct rule_values *w)
{
    (void)w;
    return ((const struct subject *)subject)->server->under_repair;
}

static bool cannot_hash(const void *subject, struct rule_values *w)
{
    (void)w;
    return ((const struct subject *)subject)->server->hash_found_damage;
}

static bool has_file_set_aside(const void *subject, struct rule_values *w)
{
    int64_t bytes = metric(subject, "moat_database_set_aside_bytes");
    WORD(w->got, "%s", say_size(exam_of(subject), bytes));
    return bytes > 0;
}

static bool has_damaged_wal(const void *subject, struct rule_values *w)
{
    (void)w;
    return metric(subject, "moat_wal_damaged") > 0;
}

static bool had_damaged_wal(const void *subject, struct rule_values *w)
{
    return metric(subject, "moat_wal_damage_total") > 0 && !has_damaged_wal(subject, w);
}

static bool is_scrub_overdue(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    int64_t interval_s = metric(s, "moat_scrub_interval_seconds");
    int64_t since_s = metric(s, "moat_scrub_last_completion_timestamp_seconds");
    if (since_s == 0)
        since_s = metric(s, "process_start_time_seconds");
    int64_t age_s = s->e->r->now_s + s->server->clock_offset_ns / NS_PER_S - since_s;
    WORD(w->got, "%" PRId64, age_s / HOUR_S);
    return interval_s > 0 && since_s > 0 && age_s > interval_s + SCRUB_GRACE_S;
}

static const struct diag_rule damage_rules[] = {
    {"database-damaged", is_under_repair,
     "its database is damaged or missing, so the member serves nothing until it is repaired",
     "a member repairs its database from its WAL or from a healthy member",
     "wait for the repair; if it does not finish, read the member's log and " SEE, STATE,
     .last = true},
    {"database-damaged", cannot_hash, "its database is damaged, so the member cannot hash its data",
     DISK_RULE, "check the disk, and replace the member if it does not repair itself; " SEE,
     THOROUGH},
    {"database-set-aside", has_file_set_aside,
     "the member has repaired its database, and keeps the damaged file ({got})", DISK_RULE,
     "check the disk, then delete moat/db.damaged in the member's data directory", THOROUGH,
     .warning = true},
    {"wal-damaged", has_damaged_wal, "its WAL has a damaged segment, so a restart may fail",
     "a member removes a damaged segment when its database has the segment's entries",
     "keep the member running, with a quorum and free disk space, until it logs wal.repaired",
     THOROUGH},
    {"wal-repaired", had_damaged_wal, "the member has removed a damaged WAL segment", DISK_RULE,
     "check the disk; a restart of the member clears this warning", THOROUGH, .warning = true},
    {"scrub-overdue", is_scrub_overdue, "the member has not verified its data for {got} hours",
     "the scrub finds damage while other members still have a healthy copy",
     "free disk space on the member, or defragment less often", THOROUGH, .warning = true},
};

void examine_damage(struct exam *e)
{
    for (size_t i = 0; i < e->r->servers_n; i++) {
        const struct survey_server *s = &e->r->servers[i];
        const struct survey_member *m = exam_member_at(e, s);
        if (!m || m->server == s) /* a member may be asked at several URLs */
            (void)rule_apply(damage_rules, ARRAY_LEN(damage_rules), e->about,
                             &(struct subject){e, m, s}, m ? say_place(e, m) : s->url, e->report);
    }
}
