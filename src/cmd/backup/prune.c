#include "cmd/backup/prune.h"

#include "backup/catalog/summary.h"
#include "backup/prune/prune.h"
#include "cmd/backup/inventory.h"
#include "core/os/clock.h"
#include "core/text/gotext.h"
#include "core/text/json_write.h"

#include <inttypes.h>

const char backup_prune_about[] =
    "Deletes the bases and logs that no restore within --keep needs. It keeps the newest intact\n"
    "base that is older than --keep, and everything after it, and verifies that base first. The\n"
    "writer prunes by itself unless it runs with --no-prune. The exit status is 1 if an object\n"
    "is damaged or cannot be deleted.";

const struct flag backup_prune_flags[] = {
    {"dry-run", FLAG_BOOL, NULL, "list the objects to delete, but delete nothing"},
    BACKUP_FLAG_KEEP,
    BACKUP_FLAG_WRITE_OUT,
};

struct pruning {
    struct backup_inventory inventory;
    struct backup_prune_options opt;
    struct backup_prune_result result;
    struct backup_summary summary; /* of what remains */
    uint64_t begun;                /* deletions */
    struct buf out;
    struct json_writer json;
};

static void pruning_fini(struct pruning *p)
{
    buf_fini(&p->out);
    backup_summary_fini(&p->summary);
    backup_inventory_close(&p->inventory);
}

static enum rc on_deleting(void *arg, const char *name, uint64_t size)
{
    struct pruning *p = arg;
    struct progress *progress = &p->inventory.progress;
    (void)size;
    if (p->begun++ == 0 || p->opt.dry_run)
        progress_clear();
    if (p->opt.dry_run && p->inventory.session.json) {
        json_put_value(&p->json, NULL, STR(name));
    } else if (p->opt.dry_run) {
        printf("would delete %s\n", name);
    } else {
        progress->what = "Deleting";
        progress->unit = "objects";
        progress_set(progress, p->begun);
        progress->what = "Verifying the backup";
        progress->unit = NULL;
    }
    return RC_OK;
}

static void append_text(struct pruning *p)
{
    const struct backup_prune_result *r = &p->result;
    char time[BACKUP_TIME_MAX];
    if (r->objects == 0) {
        buf_append_str(&p->out, "Nothing to delete.\n");
    } else {
        buf_printf(&p->out, "%s %" PRIu64 " object%s (",
                   p->opt.dry_run ? "Would delete" : "Deleted", r->objects,
                   r->objects == 1 ? "" : "s");
        go_size(r->bytes, &p->out);
        buf_printf(&p->out, "), including %" PRIu64 " base%s.\n", r->bases,
                   r->bases == 1 ? "" : "s");
    }
    for (size_t i = 0; i < p->summary.timelines_n; i++) {
        const struct backup_timeline_summary *t = &p->summary.timelines[i];
        for (size_t k = 0; k < t->ranges_n; k++) {
            buf_append_str(&p->out, "Still restorable: ");
            backup_revisions_describe(t->ranges[k].first, t->ranges[k].last, &p->out);
            buf_printf(&p->out, " (timeline %s, since %s).\n", t->timeline->id,
                       backup_time_text(t->ranges[k].first_ms + 999, time));
        }
    }
}

static void append_json(struct pruning *p)
{
    json_end(&p->json);
    JSON_PUT(&p->json, "dry_run", BOOL(p->opt.dry_run), "objects", U64(p->result.objects), "bytes",
             U64(p->result.bytes), "bases", U64(p->result.bases), "damaged_objects",
             U64(p->inventory.catalog->problems_n));
    json_finish_line(&p->json);
}

static void print_warnings(const struct pruning *p)
{
    const struct backup_catalog *c = p->inventory.catalog;
    char end[BACKUP_TIME_MAX];
    char now[BACKUP_TIME_MAX];
    fflush(stdout);
    for (size_t i = 0; i < BACKUP_CATALOG_PROBLEMS_MAX && c->problems[i]; i++)
        fprintf(stderr, "warning: %s; prune did not rely on it\n", c->problems[i]);
    if (p->result.period_end_ms < p->opt.now_ms)
        fprintf(stderr,
                "warning: --keep is counted back from %s, one day after the backup's last upload, "
                "and not from this machine's time, %s; check the writer and the clock\n",
                backup_time_text(p->result.period_end_ms, end),
                backup_time_text(p->opt.now_ms, now));
}

static int run(struct pruning *p)
{
    struct err err = {0};
    if (backup_inventory_list(&p->inventory, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    struct backup_catalog *c = p->inventory.catalog;
    if (p->inventory.session.json) {
        p->json = json_begin(&p->out, JSON_GO);
        json_begin_array(&p->json, "would_delete");
    }
    enum rc rc = backup_prune(c, &p->opt, &p->result, &err);
    if (rc == RC_OK)
        rc = backup_summarize(c, &p->summary, &err);
    progress_clear();
    print_warnings(p);
    if (rc != RC_OK)
        return backup_fail(BACKUP_EXIT_FAILED,
                           "%s; prune stopped after deleting %" PRIu64
                           " objects, and can be run again",
                           err.text, p->opt.dry_run ? 0 : p->result.objects);
    if (p->inventory.session.json)
        append_json(p);
    else
        append_text(p);
    cli_print(&p->out, stdout);
    return c->problems_n > 0 ? BACKUP_EXIT_FAILED : 0;
}

int moat_backup_prune(struct cli *cli)
{
    AUTO(pruning_fini) struct pruning p = {0};
    const struct backup_config *config = &p.inventory.session.config;
    int status = backup_open(&p.inventory.session, cli, BACKUP_VERIFIES);
    if (status != 0)
        return status;
    /* The writer's backup.yaml may promise a longer period than the default. */
    if (!*config->path && !flag_changed(&cli->flags, "keep"))
        return backup_fail(BACKUP_EXIT_UNKNOWN,
                           "without " BACKUP_CONFIG_FILE ", prune does not know how long to keep "
                           "revisions; add --keep, such as --keep 14d");
    p.opt = (struct backup_prune_options){
        .now_ms = os_clock_wall_ms(),
        .keep_ms = config->keep_ms,
        .dry_run = flag_bool(&cli->flags, "dry-run"),
        .deleting = on_deleting,
        .arg = &p,
    };
    return run(&p);
}
