/* Assembles an image. An attempt that meets a damaged object rejects it in the catalog, and the
 * next attempt follows a plan without it. */
#include "backup/restore/image.h"

#include "backup/restore/history.h"
#include "backup/restore/inner.h"
#include "core/base/mem.h"
#include "db/state/meta.h"

#include <inttypes.h>
#include <stdlib.h>

#define TTL_LOGS_MAX 3 /* logs after the target that are searched for TTLs */

struct attempt {
    struct backup_image *image;
    const struct backup_plan *plan;
    struct backup_history history;
    struct backup_entry *suspect; /* the object to reject if the result is RC_CORRUPT */
    bool bad_lease;
};

/* ---- Users, roles and leases ---- */

static bool add_lease_row(void *arg, struct slice key, struct slice value)
{
    struct attempt *a = arg;
    a->bad_lease = !backup_lease_set_add_row(&a->image->leases, key, value);
    return !a->bad_lease;
}

static enum rc open_rest(struct attempt *a, struct err *err)
{
    struct backup_image *image = a->image;
    char name[BACKUP_NAME_MAX];
    image->rest = a->plan->meta ? &image->meta : &image->base;
    a->suspect = a->plan->meta ? a->plan->meta : a->plan->base;
    image->facts.meta = backup_catalog_name(image->reader->catalog, a->suspect);
    enum rc rc = a->plan->meta
                     ? backup_source_open_meta(&image->meta, image->reader, a->plan->meta, err)
                     : RC_OK;
    if (rc == RC_OK)
        backup_source_rows(image->rest, SLICE_LIT("lease"), add_lease_row, a);
    if (a->bad_lease)
        return err_set(err, RC_CORRUPT, "%s is damaged: it holds a lease that is not valid",
                       backup_name_text(&image->facts.meta, name));
    return rc;
}

static bool count_row(void *count, struct slice key, struct slice value)
{
    (void)key;
    (void)value;
    ++*(uint64_t *)count;
    return true;
}

static bool note_auth(void *enabled, struct slice key, struct slice value)
{
    if (slice_is(key, META_AUTH_ENABLED))
        *(bool *)enabled = slice_eq(value, SLICE_LIT("\1"));
    return true;
}

static void require_lease(void *leases, int64_t id)
{
    backup_lease_set_require(leases, id, BACKUP_LEASE_TTL_UNKNOWN_S);
}

static void complete_lease(void *leases, int64_t id, int64_t ttl_s)
{
    backup_lease_set_complete(leases, id, ttl_s);
}

static enum rc skip_revision(void *arg, struct backup_revision *revision, struct err *err)
{
    (void)arg;
    (void)revision;
    (void)err;
    return RC_OK;
}

/* The writer asks for a TTL after it has seen the lease, so the answer can be in a later log. The
 * restore does not depend on those logs. */
static void seek_ttls(struct backup_image *image, struct backup_timeline *timeline)
{
    const struct backup_entries *logs = &timeline->objects[BACKUP_LOG];
    struct backup_history later = {.timeline = timeline,
                                   .at.revision = image->facts.revision,
                                   .revision = skip_revision,
                                   .lease = complete_lease,
                                   .arg = &image->leases};
    unsigned n = 0;
    for (size_t i = 0; i < logs->n && n < TTL_LOGS_MAX; i++)
        if (logs->v[i].first > image->facts.revision) {
            later.last = logs->v[i].last;
            n++;
        }
    enum rc rc = backup_history_read(image->reader, &later, &(struct err){0});
    (void)rc;
}

static void complete_rest(struct backup_image *image, struct backup_timeline *timeline)
{
    struct backup_image_facts *f = &image->facts;
    backup_key_rows_leases(&image->keys, require_lease, &image->leases);
    if (image->leases.unknown > 0)
        seek_ttls(image, timeline);
    f->keys = image->keys.live.n;
    f->history_bytes = image->keys.history_bytes;
    f->leases = image->leases.n;
    f->leases_unknown = image->leases.unknown;
    backup_source_rows(image->rest, SLICE_LIT("authUsers"), count_row, &f->users);
    backup_source_rows(image->rest, SLICE_LIT("authRoles"), count_row, &f->roles);
    backup_source_rows(image->rest, SLICE_LIT("alarm"), count_row, &f->alarms);
    backup_source_rows(image->rest, SLICE_LIT("auth"), note_auth, &f->auth_enabled);
}

/* ---- Keys ---- */

static enum rc open_base(struct attempt *a, struct err *err)
{
    struct backup_image *image = a->image;
    char name[BACKUP_NAME_MAX];
    a->suspect = a->plan->base;
    enum rc rc = backup_source_open_base(&image->base, image->reader, &a->plan->manifest, err);
    if (rc == RC_OK && image->base.compacted > image->facts.revision)
        return err_set(err, RC_CORRUPT,
                       "%s does not match its snapshot, which is compacted up to revision %" PRId64,
                       backup_name_text(&image->facts.base, name), image->base.compacted);
    return rc;
}

static enum rc on_revision(void *arg, struct backup_revision *revision, struct err *err)
{
    struct backup_image *image = ((struct attempt *)arg)->image;
    image->facts.arrival_ms = revision->arrival_ms;
    image->facts.events += revision->events_n;
    return backup_key_rows_add(&image->keys, revision, err);
}

static void on_lease(void *arg, int64_t id, int64_t ttl_s)
{
    struct attempt *a = arg;
    bool newer = a->history.at.revision >= a->image->facts.meta.last;
    backup_lease_set_note_ttl(&a->image->leases, id, ttl_s, newer);
}

static enum rc read_keys(struct attempt *a, struct err *err)
{
    struct backup_image *image = a->image;
    char name[BACKUP_NAME_MAX];
    int64_t differs = 0;
    a->suspect = a->plan->base;
    a->history = (struct backup_history){.timeline = a->plan->target.timeline,
                                         .at = a->plan->manifest.header.at,
                                         .chained = true,
                                         .last = image->facts.revision,
                                         .revision = on_revision,
                                         .lease = on_lease,
                                         .arg = a};
    enum rc rc = backup_scratch_open(&image->keys.log, image->reader->scratch_dir, err);
    if (rc == RC_OK)
        rc = backup_history_read(image->reader, &a->history, err);
    if (rc == RC_OK)
        rc = backup_key_rows_finish(&image->keys, &differs, err);
    if (differs != 0)
        return err_set(
            err, RC_CORRUPT,
            "%s belongs to another history: it differs from the log at revision %" PRId64,
            backup_name_text(&image->facts.base, name), differs);
    return rc;
}

static void choose_compaction(struct backup_image *image)
{
    struct backup_image_facts *f = &image->facts;
    bool compacts = image->keys.compact > 0 && image->keys.compact >= image->base.compacted;
    f->compact_revision = compacts ? image->keys.compact : image->base.compacted;
    /* etcd 3.4 takes its revision from the last row and the last finished compaction. */
    bool finished = compacts || image->keys.last_row < f->revision;
    image->swept = finished ? f->compact_revision : image->base.swept;
}

/* ---- Attempts ---- */

/* Returns RC_AGAIN after an object has been rejected. */
static enum rc follow_plan(struct backup_image *image, const struct backup_plan *plan,
                           struct err *err)
{
    struct attempt a = {.image = image, .plan = plan};
    struct err why = {0};
    uint64_t problems = image->reader->catalog->problems_n;
    image->facts.base = plan->manifest.header.name;
    image->facts.cluster_id = plan->manifest.header.cluster_id;
    enum rc rc = open_base(&a, &why);
    if (rc == RC_OK)
        rc = open_rest(&a, &why);
    if (rc == RC_OK)
        rc = read_keys(&a, &why);
    if (rc == RC_CORRUPT && a.suspect->state != BACKUP_REJECTED)
        backup_catalog_reject(image->reader->catalog, a.suspect, why.text);
    if ((rc == RC_CORRUPT || rc == RC_NOT_FOUND) && image->reader->catalog->problems_n > problems)
        return RC_AGAIN;
    if (rc != RC_OK)
        return err_set(err, rc, "%s", why.text);
    complete_rest(image, plan->target.timeline);
    choose_compaction(image);
    return backup_image_measure(image, err);
}

/* A meta object that the target needs and that cannot be used. */
struct lost_meta {
    struct backup_name name; /* name.last is 0 if there is none */
    const char *state;       /* "damaged" or "missing" */
};

/* Return the oldest rejected meta object that is newer than the plan's source of users and roles,
 * and not after the target; or NULL. */
static const struct backup_entry *rejected_meta(const struct backup_plan *plan)
{
    const struct backup_entries *metas = &plan->target.timeline->objects[BACKUP_META];
    const struct backup_entry *used = plan->meta ? plan->meta : plan->base;
    for (size_t i = 0; i < metas->n; i++) {
        const struct backup_entry *e = &metas->v[i];
        bool wanted = e->last <= plan->target.revision &&
                      (plan->target.time_ms == 0 || e->time_ms <= plan->target.time_ms);
        if (e->state == BACKUP_REJECTED && wanted && e->time_ms > used->time_ms)
            return e;
    }
    return NULL;
}

static enum rc find_lost_meta(struct backup_catalog *c, const struct backup_plan *plan,
                              struct lost_meta *out, struct err *err)
{
    const struct backup_entry *rejected = rejected_meta(plan);
    out->state = rejected ? "damaged" : "missing";
    if (!rejected)
        return backup_plan_missing_meta(c, plan, &out->name, err);
    out->name = backup_catalog_name(c, rejected);
    return RC_OK;
}

/* Sets *lost, and returns RC_NOT_FOUND without a message, if only a meta object is lacking. */
static enum rc attempt(struct backup_image *image, const struct backup_image_options *opt,
                       struct lost_meta *lost, struct err *err)
{
    struct backup_plan plan = {0};
    enum rc rc = backup_plan_make(image->reader->catalog, &opt->target, &plan, err);
    *lost = (struct lost_meta){0};
    if (rc == RC_OK && !opt->older_meta)
        rc = find_lost_meta(image->reader->catalog, &plan, lost, err);
    if (rc == RC_OK)
        rc = lost->name.last ? RC_NOT_FOUND : follow_plan(image, &plan, err);
    backup_plan_fini(&plan);
    return rc;
}

static enum rc load(struct backup_reader *r, const struct backup_image_options *opt,
                    struct backup_image **out, struct lost_meta *lost, struct err *err)
{
    enum rc rc = RC_AGAIN;
    while (rc == RC_AGAIN) {
        struct backup_image *image = mem_zalloc(sizeof(*image));
        image->reader = r;
        image->facts.revision = opt->target.revision;
        image->keys = (struct backup_key_rows){
            .base = &image->base,
            .revision = opt->target.revision,
            .compact = opt->compact < opt->target.revision ? opt->compact : opt->target.revision};
        backup_lease_set_init(&image->leases);
        rc = attempt(image, opt, lost, err);
        if (rc == RC_OK)
            *out = image;
        else
            backup_image_free(image);
    }
    return rc;
}

/* Set r->offer to the last revision before this meta object that a load accepts, by trying. */
static void offer_before(struct backup_reader *r, struct backup_timeline *timeline,
                         const struct backup_name *meta)
{
    struct backup_image_options opt = {.target = {timeline, meta->last - 1}};
    while (opt.target.revision > 0) {
        struct backup_target next = {0};
        struct lost_meta lost = {0};
        struct backup_image *image = NULL;
        enum rc rc = load(r, &opt, &image, &lost, &(struct err){0});
        backup_image_free(image);
        if (rc == RC_OK)
            r->offer = opt.target;
        if (rc != RC_NOT_FOUND)
            return;
        if (lost.name.last)
            next = (struct backup_target){timeline, lost.name.last - 1};
        else if (backup_plan_last_good(r->catalog, &opt.target, &next, &(struct err){0}) != RC_OK)
            return;
        if (next.timeline != timeline || next.revision >= opt.target.revision)
            return;
        opt.target = next;
    }
}

enum rc backup_image_load(struct backup_reader *r, const struct backup_image_options *opt,
                          struct backup_image **out, struct backup_image_loss *loss,
                          struct err *err)
{
    struct lost_meta lost = {0};
    char name[BACKUP_NAME_MAX];
    r->offer = (struct backup_target){0};
    enum rc rc = load(r, opt, out, &lost, err);
    if (rc != RC_NOT_FOUND)
        return rc;
    if (loss)
        loss->meta_only = lost.name.last != 0;
    if (!lost.name.last) { /* err has the plan's message */
        if (backup_plan_last_good(r->catalog, &opt->target, &r->offer, err) != RC_OK)
            r->offer = (struct backup_target){0};
        return rc;
    }
    offer_before(r, opt->target.timeline, &lost.name);
    AUTO(mem_free_at)
    char *rest =
        r->offer.revision
            ? mem_printf("the last revision that can be restored is %" PRId64, r->offer.revision)
            : mem_strdup("no earlier revision of this timeline can be restored");
    return err_set(err, rc,
                   "cannot restore revision %" PRId64
                   ": its users, roles and leases are in %s, which is %s; %s",
                   opt->target.revision, backup_name_text(&lost.name, name), lost.state, rest);
}

void backup_image_free(struct backup_image *image)
{
    if (!image)
        return;
    backup_scratch_close(&image->snapshot);
    backup_lease_set_fini(&image->leases);
    backup_key_rows_fini(&image->keys);
    backup_source_close(&image->meta);
    backup_source_close(&image->base);
    free(image);
}

const struct backup_image_facts *backup_image_facts(const struct backup_image *image)
{
    return &image->facts;
}

void backup_image_keys(const struct backup_image *image,
                       bool (*fn)(void *arg, struct slice revision, struct slice key_value),
                       void *arg)
{
    backup_key_rows_each(&image->keys, fn, arg);
}
