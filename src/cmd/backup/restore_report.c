#include "cmd/backup/restore_report.h"

#include "core/base/mem.h"
#include "core/text/gotext.h"
#include "core/text/json_write.h"
#include "core/text/shell_quote.h"

#include <inttypes.h>
#include <stdio.h>

/* Pages can be half empty, so rows with a quarter of a file's bytes can fill most of the file. */
#define HISTORY_SHARE 4

void restore_report_target(const struct backup_target *target)
{
    char wanted[BACKUP_TIME_MAX];
    char arrived[BACKUP_TIME_MAX];
    if (target->behind)
        fprintf(stderr,
                "warning: the backup does not show that the writer was following the cluster at "
                "%s, so the cluster may have had later revisions then. Revision %" PRId64
                " had arrived by %s.\n",
                backup_time_text(target->time_ms, wanted), target->revision,
                backup_time_text(target->arrival_ms, arrived));
    if (target->others_n > 0 && target->time_ms != 0)
        fprintf(stderr,
                "note: timeline %s is used, but %s also has that time; select a timeline with "
                "--timeline.\n",
                target->timeline->id, target->others);
    else if (target->others_n > 0)
        fprintf(stderr,
                "note: revision %" PRId64 " is taken from timeline %s. It is also in %s, where it "
                "may hold other data; select a timeline with --timeline.\n",
                target->revision, target->timeline->id, target->others);
    if (target->rolled_back)
        fprintf(
            stderr,
            "note: the cluster was rolled back. To restore the state before the rollback, add:\n"
            "  --timeline %s\n",
            target->rolled_back->id);
    if (target->earlier)
        fprintf(stderr,
                "note: timeline %s is from cluster ID %" PRIx64 ", but the backup also has an "
                "earlier cluster with ID %" PRIx64
                ". To restore the earlier cluster instead, add:\n"
                "  --timeline %s\n",
                target->timeline->id, target->cluster_id, target->earlier_cluster_id,
                target->earlier->id);
}

static void append_count(struct buf *out, uint64_t n, const char *noun)
{
    buf_printf(out, "%" PRIu64 " %s%s", n, noun, n == 1 ? "" : "s");
}

static void append_word(struct buf *out, const char *word)
{
    AUTO(mem_free_at) char *quoted = shell_word(word);
    buf_append_str(out, quoted);
}

static void append_sources(const struct backup_image_facts *f, struct buf *out)
{
    char time[BACKUP_TIME_MAX];
    buf_printf(out, "Keys: as of revision %" PRId64, f->revision);
    if (f->arrival_ms)
        buf_printf(out, " (%s)", backup_time_text(f->arrival_ms, time));
    buf_printf(out, ", from the base at revision %" PRId64 " and ", f->base.last);
    append_count(out, f->events, "logged change");
    buf_printf(out, ".\nUsers, roles and leases: as of revision %" PRId64 " (%s), from %s.\n",
               f->meta.last, backup_time_text(f->meta.time_ms, time),
               f->meta.kind == BACKUP_META ? "the writer's copy of the metadata" : "the base");
    if (f->meta.last > f->revision)
        buf_append_str(out, "  This is later than the restored revision; the backup has no "
                            "earlier copy.\n");
    buf_append_str(out, "  ");
    append_count(out, f->users, "user");
    buf_append_str(out, ", ");
    append_count(out, f->roles, "role");
    buf_append_str(out, ", ");
    append_count(out, f->leases, "lease");
    buf_printf(out, "; authentication is %s.\n", f->auth_enabled ? "enabled" : "disabled");
    if (f->leases_unknown > 0) {
        buf_append_str(out, "  The backup lacks the TTL of ");
        append_count(out, f->leases_unknown, "lease");
        buf_printf(out, ", so a TTL of %d s is used.\n", BACKUP_LEASE_TTL_UNKNOWN_S);
    }
    if (f->alarms > 0)
        buf_append_str(out, "The old cluster's alarms are not restored.\n");
}

static void append_file_advice(const struct restore_report *r, struct buf *out)
{
    const struct backup_image_facts *f = r->facts;
    bool large = f->size > (uint64_t)CONF_QUOTA_BYTES;
    if (f->compact_revision < f->revision && (large || f->history_bytes > f->size / HISTORY_SHARE))
        buf_printf(out, "%s. To leave out the history, restore with --compact.\n",
                   large ? "The snapshot is larger than the default quota of 2 GiB"
                         : "Much of the snapshot is history, which counts towards the quota");
    if (strcmp(r->out, "-") == 0)
        return;
    buf_append_str(out, "To create a data directory from the snapshot (for etcd, run etcdutl "
                        "without `moat`):\n  moat etcdutl snapshot restore ");
    append_word(out, r->out);
    buf_printf(out, " --data-dir restored.etcd --bump-revision %" PRIu64 " --mark-compacted\n",
               r->bump);
}

/* A time is repeated as a time, because it also selects the copy of users and roles. */
static void append_same_flags(const struct restore_report *r, struct buf *out)
{
    char time[BACKUP_TIME_MAX];
    int64_t time_ms = r->target->time_ms;
    buf_printf(out,
               "Every member must get the same data. Restore the other members with:\n"
               "  --timeline %s",
               r->target->timeline->id);
    if (time_ms)
        buf_printf(out, " --time %s", backup_time_text_ms(time_ms, time));
    else
        buf_printf(out, " --revision %" PRId64, r->facts->revision);
    buf_printf(out, " --bump-revision %" PRIu64 "\n", r->bump);
}

static void append_dirs_advice(const struct restore_report *r, struct buf *out)
{
    const struct restore_dirs *d = r->dirs;
    if (r->bump > 0)
        buf_printf(out,
                   "The cluster starts at revision %" PRId64
                   ". Earlier revisions are compacted, so that watchers notice the restore.\n",
                   r->facts->revision + (int64_t)r->bump);
    if (d->partial)
        append_same_flags(r, out);
    buf_append_str(out, d->n > 1 ? "Copy each directory to its member's machine. Start the members "
                                   "with these flags, and their usual listener and TLS flags:\n"
                                 : "Start the member with these flags, and its usual listener and "
                                   "TLS flags:\n");
    for (size_t i = 0; i < d->n; i++) {
        buf_append_str(out, "  moat server");
        for (int k = 0; k < d->members[i].words_n; k++) {
            buf_append_u8(out, ' ');
            append_word(out, d->members[i].words[k]);
        }
        if (r->facts->size > (uint64_t)CONF_QUOTA_BYTES / 2)
            buf_printf(out, " --quota-backend-bytes=%" PRIu64, 2 * r->facts->size);
        buf_append_u8(out, '\n');
    }
}

void restore_report_text(const struct restore_report *r, struct buf *out)
{
    buf_printf(out, "Restored revision %" PRId64 " of timeline %s to ", r->facts->revision,
               r->target->timeline->id);
    if (r->out)
        buf_append_str(out, strcmp(r->out, "-") == 0 ? "standard output" : r->out);
    for (size_t i = 0; !r->out && i < r->dirs->n; i++)
        buf_printf(out, "%s%s", i ? ", " : "", r->dirs->members[i].conf.data_dir);
    buf_append_str(out, " (");
    append_count(out, r->facts->keys, "key");
    buf_append_str(out, ", ");
    go_size(r->facts->size, out);
    buf_append_str(out, ").\n");
    append_sources(r->facts, out);
    if (r->out)
        append_file_advice(r, out);
    else
        append_dirs_advice(r, out);
}

static void put_source(struct json_writer *w, const char *field, const struct backup_name *source)
{
    char name[BACKUP_NAME_MAX];
    char time[BACKUP_TIME_MAX];
    JSON_PUT_OBJECT(w, field, "object", STR(backup_name_text(source, name)), "revision",
                    I64(source->last), "time", STR(backup_time_text(source->time_ms, time)));
}

void restore_report_json(const struct restore_report *r, struct buf *out)
{
    const struct backup_image_facts *f = r->facts;
    struct json_writer w = json_begin(out, JSON_GO);
    int64_t start = f->revision + (r->out ? 0 : (int64_t)r->bump);
    JSON_PUT(&w, "timeline", STR(r->target->timeline->id), "revision", I64(f->revision),
             "start_revision", I64(start), "compact_revision",
             I64(start > f->revision ? start : f->compact_revision), "size", U64(f->size), "events",
             U64(f->events), "keys", U64(f->keys));
    put_source(&w, "base", &f->base);
    put_source(&w, "metadata", &f->meta);
    JSON_PUT(&w, "users", U64(f->users), "roles", U64(f->roles), "auth_enabled",
             BOOL(f->auth_enabled), "leases", U64(f->leases), "leases_without_ttl",
             U64(f->leases_unknown), "alarms_dropped", U64(f->alarms));
    if (r->out) {
        JSON_PUT(&w, "out", STR(r->out));
    } else {
        json_begin_array(&w, "members");
        for (size_t i = 0; i < r->dirs->n; i++)
            JSON_PUT_OBJECT(&w, NULL, "name", STR(r->dirs->members[i].conf.name), "data_dir",
                            STR(r->dirs->members[i].conf.data_dir));
    }
    json_finish_line(&w);
}
