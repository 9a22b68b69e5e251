#include "doctor/status/backup_reader.h"

static const struct bucket_reading *poll_bucket(struct backup_reader *r)
{
    if (!r->bucket)
        return NULL;
    const bool was_reading = bucket_is_reading(r->bucket);
    const struct bucket_reading *reading = bucket_await(r->bucket, NULL, 0);
    if (was_reading || r->due_ns == 0)
        r->due_ns = blocking_deadline(BACKUP_READER_PAUSE_MS);
    else if (blocking_now_ns() >= r->due_ns)
        bucket_begin(r->bucket);
    return reading;
}

static struct view_backup show(struct arena *texts, const struct known_backup *k)
{
    const struct pb_backup_report *f = &k->facts;
    const struct pb_backup_gap gap =
        f->gaps_n > 0 ? f->gaps[f->gaps_n - 1] : (struct pb_backup_gap){0};
    return (struct view_backup){.target = arena_copy(texts, f->target),
                                .id = arena_copy(texts, slice_str(k->shares_target ? k->id : "")),
                                .host = arena_copy(texts, k->host),
                                .read_s = k->from_bucket ? f->received_ms / 1000 : 0,
                                .oldest_revision = f->oldest_revision,
                                .newest_revision = f->newest_revision,
                                .earlier_timelines = f->earlier_timelines,
                                .age_ms = k->age_ms,
                                .drill_age_ms = k->drill_age_ms,
                                .gaps = f->gaps_total > f->gaps_n ? f->gaps_total : f->gaps_n,
                                .gap_first = gap.first,
                                .gap_last = gap.last,
                                .writer_down = k->writer_down,
                                .stale = k->stale,
                                .failing = k->error.n > 0,
                                .drill_passed = f->drill_passed,
                                .drill_overdue = k->drill_overdue,
                                .drill_earlier_timeline = k->untested_age_ms >= 0};
}

void backup_reader_update(struct backup_reader *r, const struct survey_result *result,
                          const struct cluster_context *context, struct view_backups *v)
{
    static const enum view_access access[] = {[BACKUPS_UNANSWERED] = VIEW_NO_ANSWER,
                                              [BACKUPS_UNSUPPORTED] = VIEW_UNSUPPORTED,
                                              [BACKUPS_DENIED] = VIEW_DENIED,
                                              [BACKUPS_LISTED] = VIEW_AVAILABLE};
    struct backups all;
    backups_collect(result, poll_bucket(r), &all);
    /* Only a thorough run asks a member that has refused before. */
    if (result->depth == SURVEY_THOROUGH)
        r->members = all.members;
    else if (all.members == BACKUPS_UNANSWERED && r->members != BACKUPS_LISTED)
        all.members = r->members;
    rule_report_fini(&r->findings);
    backups_examine(&all, result, context, &r->findings);
    arena_fini(&r->texts);
    *v = (struct view_backups){.access = access[all.members], .total = all.n};
    if (all.bucket)
        v->bucket = all.bucket->pending ? VIEW_BUCKET_PENDING : VIEW_BUCKET_READ;
    for (size_t i = 0; i < all.n && i < VIEW_BACKUPS_MAX; i++)
        v->v[v->n++] = show(&r->texts, &all.v[i]);
}

void backup_reader_fini(struct backup_reader *r)
{
    rule_report_fini(&r->findings);
    arena_fini(&r->texts);
}
