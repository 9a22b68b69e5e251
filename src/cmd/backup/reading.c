#include "cmd/backup/reading.h"

#include <inttypes.h>

static void on_progress(void *arg, const char *what, const char *unit, uint64_t done,
                        uint64_t total)
{
    struct progress *p = arg;
    if (p->what != what)
        progress_begin(p, what, unit, total);
    progress_report(p, done, total);
}

enum rc backup_reading_open(struct backup_reading *r, struct backup_session *s,
                            const char *scratch_dir, struct err *err)
{
    *r = (struct backup_reading){.reader = {.store = s->store,
                                            .keys = &s->config.keys,
                                            .scratch_dir = scratch_dir,
                                            .progress = on_progress,
                                            .arg = &r->progress,
                                            .accept_before_ms = s->config.accept_gaps_before_ms,
                                            .accept_compacted = s->config.accept_compaction_gaps}};
    return backup_reader_open(&r->reader, err);
}

PRINTF(1, 2) static void warn(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("warning: ", fmt, args);
    va_end(args);
}

static void warn_except(struct backup_reading *r, const char *error)
{
    const struct backup_catalog *c = r->reader.catalog;
    progress_clear();
    if (!c)
        return;
    for (; r->reader.warned < c->problems_n && r->reader.warned < BACKUP_CATALOG_PROBLEMS_MAX;
         r->reader.warned++)
        if (!strstr(error, c->problems[r->reader.warned]))
            warn("%s", c->problems[r->reader.warned]);
    if (r->reader.warned < c->problems_n)
        warn("%" PRIu64 " more objects are missing or damaged", c->problems_n - r->reader.warned);
    r->reader.warned = c->problems_n;
}

void backup_reading_warn(struct backup_reading *r)
{
    warn_except(r, "");
}

int backup_reading_fail(struct backup_reading *r, const struct err *err)
{
    warn_except(r, err->text);
    return backup_fail(BACKUP_EXIT_FAILED, "%s", err->text);
}

void backup_reading_close(struct backup_reading *r)
{
    progress_clear();
    backup_reader_close(&r->reader);
}
