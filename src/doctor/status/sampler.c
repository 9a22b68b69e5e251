#include "doctor/status/sampler.h"

#include "core/base/mem.h"
#include "doctor/status/backup_reader.h"
#include "doctor/status/inspector.h"
#include "doctor/status/links_reader.h"
#include "doctor/status/rights_reader.h"
#include "doctor/status/tracker.h"

#include <stdlib.h>

struct sampler {
    struct blocking_loop *loop;
    struct survey *survey;
    const struct cluster_context *context;
    struct tracker tracker;
    struct inspector inspector;
    struct rights_reader rights;
    struct backup_reader backups;
    struct rule_report reports[SURVEY_THOROUGH + 1]; /* of the last run of each depth */
    enum survey_depth measured;                      /* of the last run that read the metrics */
    uint64_t next_ns;
    uint64_t metrics_ns; /* when the next run of this depth is due */
    uint64_t examine_ns;
    struct view view;
};

struct sampler *sampler_new(struct blocking_loop *loop, const struct survey_options *options,
                            const struct cluster_context *context,
                            const struct access_ssh_rights *ssh, struct bucket *bucket)
{
    struct survey_options light = *options;
    light.skip_hash = true; /* a hash reads the whole database */
    struct sampler *s = mem_zalloc(sizeof(*s));
    s->loop = loop;
    s->survey = survey_new(loop, &light);
    s->context = context;
    s->rights = (struct rights_reader){loop, options, ssh};
    s->backups.bucket = bucket;
    return s;
}

void sampler_free(struct sampler *s)
{
    if (!s)
        return;
    survey_free(s->survey);
    tracker_fini(&s->tracker);
    inspector_fini(&s->inspector);
    rights_reader_fini(&s->rights);
    backup_reader_fini(&s->backups);
    for (size_t i = 0; i < ARRAY_LEN(s->reports); i++)
        rule_report_fini(&s->reports[i]);
    free(s);
}

const struct view *sampler_view(const struct sampler *s)
{
    return &s->view;
}

static void show_findings(const struct rule_report *report, unsigned kind, bool warnings,
                          struct view *v)
{
    for (size_t i = 0; i < report->n; i++) {
        const struct rule_finding *f = &report->v[i];
        unsigned about = f->rule->about & (CLUSTER_RULE_STATE | CLUSTER_RULE_MEASURED);
        if (f->rule->warning != warnings || about != kind)
            continue;
        v->warnings += warnings;
        v->errors += !warnings;
        if (v->findings_n < VIEW_FINDINGS_MAX)
            v->findings[v->findings_n++] = (struct view_finding){
                warnings, slice_str(f->where), slice_str(f->cause), slice_str(f->fix)};
    }
}

/* Each finding comes from the last run that was deep enough for its rule. */
static void examine(struct sampler *s, const struct survey_result *r)
{
    bool thorough = r->depth == SURVEY_THOROUGH;
    struct rule_report *report = &s->reports[r->depth];
    struct view *v = &s->view;
    rule_report_fini(report);
    cluster_examine(r, s->context, report);
    if (r->depth != SURVEY_STATUS) {
        s->measured = r->depth;
        links_reader_update(r, &v->network);
        backup_reader_update(&s->backups, r, s->context, &v->backups);
    }
    v->examined = thorough ? r->has_leader : v->examined;
    v->findings_n = v->errors = v->warnings = 0;
    for (int warnings = 0; warnings <= 1; warnings++) {
        show_findings(report, CLUSTER_RULE_STATE, warnings, v);
        show_findings(&s->reports[s->measured], CLUSTER_RULE_MEASURED, warnings, v);
        show_findings(&s->backups.findings, 0, warnings, v);
        show_findings(&s->reports[SURVEY_THOROUGH], 0, warnings, v);
    }
}

/* Returns NULL if the run was interrupted, because its result would then show members as lost. */
static const struct survey_result *run(struct sampler *s, enum survey_depth depth)
{
    const struct survey_result *r = survey_run(s->survey, depth);
    if (blocking_loop_wait(s->loop, 0, s->loop->stop_fd))
        return NULL;
    tracker_update(&s->tracker, r, blocking_now_ns(), &s->view);
    examine(s, r);
    return r;
}

static enum survey_depth choose_depth(struct sampler *s, bool first)
{
    uint64_t now = blocking_now_ns();
    /* Only the metrics show that a broken link or a failed disk explains a member's state. */
    bool explains = (s->view.unreachable > 0 && s->view.network.broken_links > 0) ||
                    s->view.network.failed_disks > 0;
    if (now < s->metrics_ns && !explains)
        return SURVEY_STATUS;
    /* The second sample reads the metrics again, so that the page soon has rates. */
    s->metrics_ns = first ? 0 : blocking_deadline(SAMPLER_METRICS_MS - SAMPLER_STATUS_MS / 2);
    if (now < s->examine_ns)
        return SURVEY_METRICS;
    s->examine_ns = blocking_deadline(SAMPLER_EXAMINE_MS);
    return SURVEY_THOROUGH;
}

bool sampler_next(struct sampler *s)
{
    const struct view *v = &s->view;
    bool first = v->sampled_s == 0;
    while (blocking_now_ns() < s->next_ns)
        if (blocking_loop_wait(s->loop, s->next_ns, s->loop->stop_fd))
            return false;
    s->next_ns = blocking_deadline(SAMPLER_STATUS_MS);
    if (first && !run(s, SURVEY_STATUS)) /* gives the page a verdict as early as possible */
        return false;
    size_t answering = v->answering;
    size_t working = v->voters_working;
    const struct survey_result *r = run(s, choose_depth(s, first));
    if (!r)
        return false;
    if (v->answering != answering || v->voters_working != working)
        s->examine_ns = 0;
    inspector_update(&s->inspector, s->survey, r, blocking_deadline(SAMPLER_INSPECT_MS), &s->view);
    rights_reader_update(&s->rights, r, &s->view.rights);
    return true;
}
