/* Rules about what the members store and run: space, consistency, clocks and releases. */
#include "core/base/mem.h"
#include "doctor/cluster/inner.h"
#include "doctor/cluster/metric.h"

#include <inttypes.h>
#include <stdlib.h>

#define QUOTA_PERCENT_MAX 80
/* A history of this many revisions that was never compacted shows that nothing compacts it. */
#define UNCOMPACTED_REVISIONS_MAX 10000
#define CLOCK_SKEW_NS_MAX         ((int64_t)NS_PER_S) /* as in etcd's warning about clock drift */

/* ---- Space ---- */

static const struct pb_alarm_member *find_alarm(const struct survey_result *r, int32_t type)
{
    for (size_t i = 0; i < r->servers_n; i++)
        for (size_t k = 0; k < r->servers[i].alarms_n; k++)
            if ((int32_t)r->servers[i].alarms[k].alarm == type)
                return &r->servers[i].alarms[k];
    return NULL;
}

static const struct survey_member *find_member(const struct survey_result *r, uint64_t id)
{
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].listed->id == id)
            return &r->members[i];
    return NULL;
}

/* etcd counts its whole file against the quota, and moat only the pages in use. */
static int64_t counted_bytes(const struct survey_server *s)
{
    return s->is_moat ? s->status.db_size_in_use : s->status.db_size;
}

static double percent_used(const struct survey_member *m)
{
    return m->answered && m->server->status.db_size_quota > 0
               ? 100 * (double)counted_bytes(m->server) / (double)m->server->status.db_size_quota
               : 0;
}

static const struct survey_member *fullest(const struct survey_result *r)
{
    const struct survey_member *most = NULL;
    for (size_t i = 0; i < r->members_n; i++)
        if (r->members[i].answered && (!most || percent_used(&r->members[i]) > percent_used(most)))
            most = &r->members[i];
    return most;
}

static int64_t compacted_revision(const struct survey_server *s)
{
    return metric_find_count(s->metrics, "etcd_debugging_mvcc_compact_revision");
}

/* `defrag --cluster` would wait for a member that is down, and a learner rejects the request. */
static const char *say_defrag(const struct exam *e)
{
    const char *urls = "";
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (m->answered && !m->listed->is_learner)
            urls = say(e, "%s%s%s", urls, *urls ? "," : "", m->server->url);
    }
    return say(e, "%s defrag --command-timeout 10m", *urls ? say_ctl_at(e, urls) : say_ctl(e));
}

static const char *say_free_space(const struct exam *e, const struct survey_server *s)
{
    const char *ctl = say_ctl(e);
    const char *defrag = say_defrag(e);
    int64_t revision = s->status.header->revision;
    if (compacted_revision(s) >= revision)
        return defrag;
    return say(e, "%s compact --physical %" PRId64 " --command-timeout 10m && %s", ctl, revision,
               defrag);
}

static void describe_use(const struct exam *e, const struct survey_member *m, struct rule_values *w)
{
    WORD(w->got, "member %s uses %s of its quota of %s", say_name(e, m->listed),
         say_size(e, counted_bytes(m->server)), say_size(e, m->server->status.db_size_quota));
}

static bool has_full_disk(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    for (size_t k = 0; s->member->answered && k < s->server->status.errors_n; k++) {
        if (!slice_is(s->server->status.errors[k], etcd_error_text(ETCD_NO_SPACE)))
            continue;
        WORD(w->who, "%s", say_name(s->e, s->member->listed));
        w->fix = mem_strdup(say_on_host(s->e, s->member, "df -h"));
        return true;
    }
    return false;
}

static const struct diag_rule full_disk_rule = {
    "disk-full",
    has_full_disk,
    "the disk of member {who} is full, so the member cannot store writes",
    DISK_FULL_RULE,
    "{fix}" DISK_FULL_ADVICE,
    STATE};

#define IF_STILL_FULL                                                                              \
    "  # discards old revisions; if that is not enough, delete keys or raise "                     \
    "--quota-backend-bytes"

static bool has_space_alarm(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct survey_member *m = fullest(e->r);
    if (!m || !find_alarm(e->r, PB_ALARM_TYPE_NOSPACE))
        return false;
    describe_use(e, m, w);
    w->fix =
        mem_printf("%s && %s alarm disarm" IF_STILL_FULL, say_free_space(e, m->server), say_ctl(e));
    return true;
}

static bool is_nearly_full(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct survey_member *m = fullest(e->r);
    if (!m || percent_used(m) < QUOTA_PERCENT_MAX)
        return false;
    describe_use(e, m, w);
    w->fix = mem_printf("%s" IF_STILL_FULL, say_free_space(e, m->server));
    return true;
}

/* Only moat's members, and servers on this machine, reveal the setting. */
static bool is_never_compacted(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct survey_member *m = fullest(e->r);
    for (size_t i = 0; i < e->r->members_n; i++)
        if (exam_knows_settings(e, &e->r->members[i]))
            return false;
    if (!m || m->server->is_moat || m->server->metrics.n == 0 ||
        compacted_revision(m->server) > 0 ||
        m->server->status.header->revision < UNCOMPACTED_REVISIONS_MAX)
        return false;
    WORD(w->got, "%" PRId64, m->server->status.header->revision);
    w->fix = mem_printf("%s compact %s  # and set --auto-compaction-retention 1h on every member",
                        say_ctl(e), w->got);
    return true;
}

static const struct diag_rule space_rules[] = {
    {"alarm-nospace", has_space_alarm,
     "the NOSPACE alarm is raised, so the cluster rejects writes; {got}",
     "the database must stay below --quota-backend-bytes", "{fix}", STATE, .last = true},
    {"quota-nearly-full", is_nearly_full, "the storage quota is nearly full: {got}",
     "the cluster rejects writes when a member reaches --quota-backend-bytes", "{fix}", STATE,
     .warning = true, .last = true},
    {"history-not-compacted", is_never_compacted,
     "no compaction has ever run, and the history has {got} revisions",
     "without compaction, the database grows until it reaches its quota", "{fix}", THOROUGH,
     .warning = true},
};

/* ---- Consistency ---- */

static bool has_corrupt_alarm(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct pb_alarm_member *alarm = find_alarm(e->r, PB_ALARM_TYPE_CORRUPT);
    const struct survey_member *m = alarm ? find_member(e->r, alarm->member_id) : NULL;
    if (!alarm)
        return false;
    WORD(w->who, "%s", m ? say(e, " for %s", say_place(e, m)) : "");
    if (m && e->r->members_n > 1)
        w->fix = mem_printf("%s%s %s alarm disarm", say_replace(e, m),
                            exam_has_members_file(e) ? ", then run" : " &&", say_ctl(e));
    else
        w->fix = mem_printf("%s endpoint hashkv --cluster  # then see \"Members have different "
                            "data\" in docs/howto/troubleshooting.md",
                            say_ctl(e));
    return true;
}

/* Return how the data of two members differs, or NULL if it does not or if that is unknown. */
static const char *difference(const struct exam *e, const struct survey_member *a,
                              const struct survey_member *b)
{
    const struct survey_server *x = a->server;
    const struct survey_server *y = b->server;
    if (!a->answered || !b->answered)
        return NULL;
    if (x->idle && y->idle && x->status.raft_applied_index == y->status.raft_applied_index &&
        x->status.header->revision != y->status.header->revision)
        return say(e, "revisions %" PRId64 " and %" PRId64 " after the same log entry",
                   x->status.header->revision, y->status.header->revision);
    /* The hash covers the revisions since the last compaction, and may depend on the release. */
    if (x->hash && y->hash && x->hash->compact_revision == y->hash->compact_revision &&
        slice_eq(x->status.version, y->status.version) && x->hash->hash != y->hash->hash)
        return say(e, "hashes %" PRIu32 " and %" PRIu32 " at revision %" PRId64, x->hash->hash,
                   y->hash->hash, e->r->hash_revision);
    return NULL;
}

static bool has_different_data(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct survey_member *odd = NULL;
    size_t most = 0;
    for (size_t a = 0; a < e->r->members_n; a++) {
        const struct survey_member *m = &e->r->members[a];
        const char *text = NULL;
        size_t others = 0;
        for (size_t b = 0; b < e->r->members_n; b++) {
            const char *how = difference(e, m, &e->r->members[b]);
            others += how != NULL;
            text = how ? say(e, "%s: %s", say_place(e, &e->r->members[b]), how) : text;
        }
        if (others <= most)
            continue;
        most = others;
        odd = m;
        WORD(w->got, "%s", text);
    }
    if (!odd)
        return false;
    WORD(w->who, "%s", say_place(e, odd));
    /* The majority is not always right: two members may have lost their data together. */
    w->fix = mem_printf("check that the other members have the data to keep, and only then: %s",
                        say_replace(e, odd));
    return true;
}

static const struct diag_rule consistency_rules[] = {
    {"alarm-corrupt", has_corrupt_alarm,
     "the CORRUPT alarm is raised{who}, so the cluster rejects requests",
     "all members must have the same, undamaged data", "{fix}", STATE, .last = true},
    {"data-differs", has_different_data, "{who} has different data than {got}",
     "all members must have the same, undamaged data", "{fix}", THOROUGH},
};

/* ---- Releases ---- */

static bool has_mixed_releases(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct survey_member *first = NULL;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (!m->answered || !*m->server->release)
            continue;
        first = first ? first : m;
        if (strcmp(first->server->release, m->server->release) == 0)
            continue;
        WORD(w->got, "%s runs %s, and %s runs %s", say_name(e, first->listed),
             first->server->release, say_name(e, m->listed), m->server->release);
        bool older = strverscmp(m->server->release, first->server->release) < 0;
        WORD(w->who, "%s", say_name(e, older ? m->listed : first->listed));
        WORD(w->want, "%s", older ? first->server->release : m->server->release);
        return true;
    }
    return false;
}

static bool has_low_level(const void *subject, struct rule_values *w)
{
    const struct exam *e = exam_of(subject);
    const struct pb_level_response *level = e->r->level;
    uint64_t common = UINT64_MAX;
    if (!level || level->waiting_n == 0 || level->members_n == 0)
        return false;
    for (size_t i = 0; i < level->members_n; i++)
        if (level->members[i].supported_level < common)
            common = level->members[i].supported_level;
    if (common <= level->level)
        return false;
    WORD(w->who, "%" PRIu64 ", although all members support %" PRIu64, level->level, common);
    WORD(w->got, "%s", say_text(e, level->waiting[0].description));
    w->fix = mem_printf("when you no longer need to go back to moat %s: %s level raise %" PRIu64,
                        say_text(e, level->release), say_ctl(e), common);
    return true;
}

static const struct diag_rule release_rules[] = {
    {"releases-mixed", has_mixed_releases, "the members run different releases: {got}",
     "members should run different releases only during a rolling upgrade",
     "upgrade {who} to {want}, as in docs/howto/upgrade.md", THOROUGH, .warning = true,
     .last = true},
    {"level-not-raised", has_low_level,
     "the cluster's feature level is {who}, so this protection is off: {got}",
     "raise the feature level when an upgrade is complete", "{fix}", THOROUGH, .warning = true},
};

/* ---- Clocks ---- */

struct clock_reading {
    const struct survey_member *member; /* NULL for this machine */
    int64_t offset_ns;
    int64_t error_ns;
};

static int compare_readings(const void *a, const void *b)
{
    int64_t x = ((const struct clock_reading *)a)->offset_ns;
    int64_t y = ((const struct clock_reading *)b)->offset_ns;
    return (x > y) - (x < y);
}

static void examine_clocks(const struct exam *e)
{
    static const struct diag_rule rule = {
        "clock-skew", .warning = true,
        .rule = "clocks must agree within 1 s, because certificates and tokens depend on them"};
    static const char command[] = "timedatectl set-ntp true";
    struct clock_reading readings[SURVEY_SERVERS_MAX + 1] = {{0}};
    size_t n = 1;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (m->answered && m->server->clock_known)
            readings[n++] =
                (struct clock_reading){m, m->server->clock_offset_ns, m->server->clock_error_ns};
    }
    /* The median is taken to be right. Of two medians, it is the one nearer to this machine. */
    qsort(readings, n, sizeof(*readings), compare_readings);
    const struct clock_reading *right = &readings[n / 2];
    if (n % 2 == 0 && llabs(right[-1].offset_ns) < llabs(right->offset_ns))
        right--;
    for (size_t i = 0; i < n; i++) {
        const struct survey_member *m = readings[i].member;
        double skew_ns = (double)readings[i].offset_ns - (double)right->offset_ns;
        double size_ns = skew_ns < 0 ? -skew_ns : skew_ns;
        if (size_ns <= (double)(CLOCK_SKEW_NS_MAX + readings[i].error_ns + right->error_ns))
            continue;
        rule_report_add(e->report, &rule, m ? say_place(e, m) : "this machine",
                        say(e, "clock skew: its clock is %.0f s %s that of %s", size_ns / NS_PER_S,
                            skew_ns < 0 ? "behind" : "ahead of",
                            right->member ? say_place(e, right->member) : "this machine"),
                        m ? say_on_host(e, m, command) : command);
    }
}

void examine_data(struct exam *e)
{
    const struct subject cluster = {.e = e};
    const char *where = say_cluster(e);
    bool has_room = true;
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        has_room &= rule_apply(&full_disk_rule, 1, e->about, &(struct subject){e, m, m->server},
                               where, e->report);
    }
    if (has_room)
        (void)rule_apply(space_rules, ARRAY_LEN(space_rules), e->about, &cluster, where, e->report);
    if (!e->split)
        (void)rule_apply(consistency_rules, ARRAY_LEN(consistency_rules), e->about, &cluster, where,
                         e->report);
    if (!e->r->switching && !exam_has_finding(e, "release-lacks-outbound"))
        (void)rule_apply(release_rules, ARRAY_LEN(release_rules), e->about, &cluster, where,
                         e->report);
    if (e->about & THOROUGH)
        examine_clocks(e);
}
