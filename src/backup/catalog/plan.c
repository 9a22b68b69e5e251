/* plan - chooses a base, logs and a meta object for a target, or explains why there are none. */
#include "backup/catalog/plan.h"

#include "backup/catalog/inner.h"
#include "backup/catalog/verify.h"
#include "core/base/mem.h"

#include <inttypes.h>
#include <stdlib.h>

int64_t backup_plan_logs(const struct backup_timeline *t, int64_t first, int64_t last,
                         struct backup_entry ***out, size_t *out_n)
{
    const struct backup_entries *logs = &t->objects[BACKUP_LOG];
    struct buf chosen = {0};
    int64_t reach = first - 1;
    for (size_t next = 0; reach < last;) {
        struct backup_entry *best = NULL;
        for (; next < logs->n && logs->v[next].first <= reach + 1; next++) {
            struct backup_entry *e = &logs->v[next];
            if (e->state != BACKUP_REJECTED && e->last > (best ? best->last : reach))
                best = e;
        }
        if (!best)
            break;
        buf_append(&chosen, &best, sizeof(void *));
        reach = best->last < last ? best->last : last;
    }
    *out = (struct backup_entry **)(void *)chosen.p;
    *out_n = chosen.n / sizeof(void *);
    return reach;
}

/* A base from before the target is best, because its users, roles and leases are those of the
 * target's time. Otherwise the closest later base restores the target by leaving rows out. */
static struct backup_entry *choose_base(const struct backup_target *target)
{
    const struct backup_entries *bases = &target->timeline->objects[BACKUP_MANIFEST];
    struct backup_entry *later = NULL;
    for (size_t i = bases->n; i-- > 0;) {
        struct backup_entry *e = &bases->v[i];
        if (e->state == BACKUP_REJECTED || e->first > target->revision)
            continue;
        if (e->last < target->revision &&
            backup_logs_reach(target->timeline, e->last) < target->revision)
            break; /* the same gap stops all older bases */
        if (e->last <= target->revision && (!target->time_ms || e->time_ms <= target->time_ms))
            return e;
        later = e;
    }
    return later;
}

static struct backup_entry *choose_meta(const struct backup_target *target,
                                        const struct backup_entry *base)
{
    const struct backup_entries *metas = &target->timeline->objects[BACKUP_META];
    int64_t until_ms = target->time_ms ? target->time_ms : INT64_MAX;
    bool base_is_later = base->last > target->revision || base->time_ms > until_ms;
    for (size_t i = metas->n; i-- > 0;) {
        struct backup_entry *e = &metas->v[i];
        if (e->state != BACKUP_REJECTED && e->last <= target->revision && e->time_ms <= until_ms)
            return base_is_later || e->time_ms > base->time_ms ? e : NULL;
    }
    return NULL;
}

/* Returns RC_NOT_FOUND, without setting err, if no base reaches the target. */
static enum rc try_plan(struct backup_catalog *c, const struct backup_target *target,
                        struct backup_plan *out, struct err *err)
{
    struct backup_plan p = {.target = *target};
    enum rc rc = backup_verify_manifests(c, err);
    if (rc != RC_OK)
        return rc;
    do {
        struct err why = {0};
        p.base = choose_base(target);
        if (!p.base)
            return RC_NOT_FOUND;
        rc = backup_catalog_read_manifest(c, p.base, &p.manifest, &why);
        if (rc != RC_OK && rc != RC_CORRUPT)
            return err_set(err, rc, "%s", why.text);
    } while (rc != RC_OK);
    backup_plan_logs(target->timeline, p.base->last + 1, target->revision, &p.logs, &p.logs_n);
    p.meta = choose_meta(target, p.base);
    *out = p;
    return RC_OK;
}

static bool is_after(const struct backup_target *target, int64_t revision, int64_t time_ms)
{
    return revision > target->revision || (target->time_ms && time_ms > target->time_ms);
}

/* Keep in *newest the latest meta object that a header names and that is not after the target. */
static void note_named_meta(const struct backup_target *target, const struct backup_header *h,
                            struct backup_name *newest)
{
    if (!is_after(target, h->meta.last, h->meta.time_ms) && h->meta.time_ms > newest->time_ms)
        *newest = h->meta;
}

/* The plan does not depend on this object, so it is skipped, and not rejected, if it is damaged. */
static enum rc read_named_meta(struct backup_catalog *c, const struct backup_target *target,
                               const struct backup_entry *e, struct backup_name *newest,
                               struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_header h;
    struct err why = {0};
    enum rc rc = backup_store_get_start(c->opt.store, backup_catalog_name_text(c, e, name),
                                        BACKUP_HEADER_MAX, &bytes, &why);
    if (rc == RC_OK)
        rc = backup_object_open_header(name, buf_slice(&bytes), e->size, c->opt.keys, &h, &why);
    if (rc == RC_OK)
        note_named_meta(target, &h, newest);
    if (rc == RC_OK || rc == RC_NOT_FOUND || rc == RC_CORRUPT)
        return RC_OK;
    return err_set(err, rc, "%s", why.text);
}

static enum rc find_named_meta(struct backup_catalog *c, const struct backup_target *target,
                               struct backup_name *newest, struct err *err)
{
    /* How many objects are read on each side of the target. The first log after the target can have
     * ended while the meta object was still being uploaded. */
    static const struct {
        enum backup_kind kind;
        size_t before;
        size_t after;
    } around[] = {{BACKUP_LOG, 1, 2}, {BACKUP_MARK, 1, 2}, {BACKUP_META, 0, 1}};
    enum rc rc = RC_OK;
    note_named_meta(target, &target->timeline->mark, newest);
    for (size_t k = 0; k < ARRAY_LEN(around); k++) {
        const struct backup_entries *all = &target->timeline->objects[around[k].kind];
        size_t next = all->n;
        while (next > 0 && is_after(target, all->v[next - 1].last, all->v[next - 1].time_ms))
            next--;
        size_t i = next > around[k].before ? next - around[k].before : 0;
        for (; rc == RC_OK && i < all->n && i < next + around[k].after; i++)
            rc = read_named_meta(c, target, &all->v[i], newest, err);
    }
    return rc;
}

enum rc backup_plan_missing_meta(struct backup_catalog *c, const struct backup_plan *plan,
                                 struct backup_name *out, struct err *err)
{
    AUTO(buf_fini) struct buf bytes = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_name named = {0};
    struct err why = {0};
    *out = (struct backup_name){0};
    enum rc rc = find_named_meta(c, &plan->target, &named, err);
    if (rc != RC_OK || named.time_ms <= (plan->meta ? plan->meta : plan->base)->time_ms)
        return rc;
    /* A listing can miss an object that is written at the same time. */
    rc = backup_store_get_start(c->opt.store, backup_name_text(&named, name), BACKUP_HEADER_MAX,
                                &bytes, &why);
    if (rc != RC_NOT_FOUND && rc != RC_CORRUPT)
        return rc == RC_OK ? RC_OK : err_set(err, rc, "%s", why.text);
    *out = named;
    return RC_OK;
}

/* Return the highest revision below `limit` that the timeline seems to restore, or 0. */
static int64_t last_below(const struct backup_timeline *t, int64_t limit)
{
    size_t n = 0;
    AUTO(mem_free_at) struct backup_range *ranges = backup_ranges_compute(t, &n);
    while (n > 0 && ranges[n - 1].first >= limit)
        n--;
    if (n == 0)
        return 0;
    return ranges[n - 1].last < limit ? ranges[n - 1].last : limit - 1;
}

/* The revision is offered to an operator as certain, so all of its objects are read first. */
static enum rc last_verified_below(struct backup_catalog *c, struct backup_timeline *t,
                                   int64_t limit, struct backup_target *out, struct err *err)
{
    for (;;) {
        AUTO(backup_plan_fini) struct backup_plan p = {0};
        struct backup_target target = {.timeline = t, .revision = last_below(t, limit)};
        uint64_t rejected = c->problems_n + c->vanished;
        enum rc rc = target.revision > 0 ? try_plan(c, &target, &p, err) : RC_NOT_FOUND;
        if (rc == RC_OK)
            rc = backup_verify_entries(c, p.logs, p.logs_n, err);
        if (rc == RC_OK && c->problems_n + c->vanished == rejected)
            rc = backup_verify_entries(c, &p.base, 1, err);
        if ((rc == RC_OK || rc == RC_NOT_FOUND) && c->problems_n + c->vanished != rejected)
            continue;
        if (rc == RC_OK)
            *out = target;
        return rc;
    }
}

enum rc backup_plan_last_good(struct backup_catalog *c, const struct backup_target *target,
                              struct backup_target *out, struct err *err)
{
    AUTO(backup_summary_fini) struct backup_summary s = {0};
    enum rc rc = backup_summarize(c, &s, err);
    if (rc != RC_OK)
        return rc;
    rc = last_verified_below(c, target->timeline, target->revision, out, err);
    /* Failing that, offer the newest revision of any timeline, which may be after the target. */
    for (size_t i = 0; rc == RC_NOT_FOUND && i < s.timelines_n; i++)
        rc = last_verified_below(c, s.timelines[i].timeline, INT64_MAX, out, err);
    return rc;
}

enum rc backup_describe_last_good(struct backup_catalog *c, const struct backup_target *target,
                                  struct buf *out, struct err *err)
{
    struct backup_target good = {0};
    enum rc rc = backup_plan_last_good(c, target, &good, err);
    if (rc == RC_NOT_FOUND) {
        buf_append_str(out, "; no revision can be restored");
        return RC_OK;
    }
    if (rc != RC_OK)
        return rc;
    bool earlier = good.timeline == target->timeline && good.revision < target->revision;
    buf_printf(out, "; the last revision %sthat can be restored is %" PRId64,
               earlier && last_below(good.timeline, INT64_MAX) > good.revision ? "before the gap "
                                                                               : "",
               good.revision);
    if (c->timelines_n > 1)
        buf_printf(out, " of timeline %s", good.timeline->id);
    return RC_OK;
}

/* Append the problem that names this object, or else a general clause. */
static void describe_rejected(const struct backup_catalog *c, const struct backup_entry *e,
                              struct buf *out)
{
    char name[BACKUP_NAME_MAX];
    char stem[BACKUP_NAME_MAX];
    backup_catalog_name_text(c, e, name);
    backup_catalog_name_text(c, e, stem);
    stem[strcspn(stem, ".")] = '\0'; /* a base's problem may name one of its parts */
    for (size_t i = 0; i < BACKUP_CATALOG_PROBLEMS_MAX && c->problems[i]; i++) {
        if (strstr(c->problems[i], stem)) {
            buf_append_str(out, c->problems[i]);
            return;
        }
    }
    buf_printf(out, "object %s is missing or damaged", name);
}

void backup_describe_missing(const struct backup_catalog *c, const struct backup_timeline *t,
                             int64_t revision, struct buf *out)
{
    const struct backup_entries *logs = &t->objects[BACKUP_LOG];
    size_t i = 0;
    for (; i < logs->n && logs->v[i].first <= revision + 1; i++) {
        if (logs->v[i].last > revision && logs->v[i].state == BACKUP_REJECTED) {
            describe_rejected(c, &logs->v[i], out);
            return;
        }
    }
    buf_printf(out, "the log object with ");
    if (i < logs->n)
        backup_revisions_describe(revision + 1, logs->v[i].first - 1, out);
    else
        buf_printf(out, "the revisions after %" PRId64, revision);
    buf_printf(out, " is missing from %s/log/", t->id);
}

static void describe_obstacle(const struct backup_catalog *c, const struct backup_target *target,
                              struct buf *out)
{
    const struct backup_timeline *t = target->timeline;
    const struct backup_entries *bases = &t->objects[BACKUP_MANIFEST];
    const struct backup_entry *rejected = NULL;
    for (size_t i = bases->n; i-- > 0;) {
        const struct backup_entry *e = &bases->v[i];
        int64_t reach = backup_logs_reach(t, e->last);
        if (e->first > target->revision)
            continue;
        if (e->state != BACKUP_REJECTED) {
            backup_describe_missing(c, t, reach, out);
            return;
        }
        if (!rejected || reach >= target->revision)
            rejected = e;
    }
    if (rejected)
        describe_rejected(c, rejected, out);
    else
        buf_printf(out, "the manifest of a base for it is missing from %s/base/", t->id);
}

enum rc backup_plan_make(struct backup_catalog *c, const struct backup_target *target,
                         struct backup_plan *out, struct err *err)
{
    AUTO(buf_fini) struct buf text = {0};
    enum rc rc = try_plan(c, target, out, err);
    if (rc != RC_NOT_FOUND)
        return rc;
    describe_obstacle(c, target, &text);
    rc = backup_describe_last_good(c, target, &text, err);
    if (rc != RC_OK)
        return rc;
    return err_set(err, RC_NOT_FOUND, "cannot restore revision %" PRId64 ": %.*s", target->revision,
                   (int)text.n, text.p);
}

void backup_plan_fini(struct backup_plan *p)
{
    backup_manifest_fini(&p->manifest);
    free(p->logs);
    *p = (struct backup_plan){0};
}
