#include "cmd/backup/restore.h"

#include "backup/output/restore_file.h"
#include "cmd/backup/flags.h"
#include "cmd/backup/reading.h"
#include "cmd/backup/restore_report.h"
#include "cmd/backup/status_report.h"
#include "cmd/backup/undo.h"
#include "core/base/mem.h"
#include "core/cli/time_arg.h"
#include "core/os/disk.h"
#include "core/text/gotext.h"
#include "core/text/shell_quote.h"

#include <inttypes.h>
#include <stdlib.h>

const char backup_restore_about[] =
    "Restore the newest revision, or the one that --revision or --time selects.\n"
    "\n"
    "--out writes a snapshot file, which etcd also accepts. --data-dir writes moat's data\n"
    "directory for one member, or DIR/NAME for every member of --initial-cluster if --name is\n"
    "not given. --to-cluster puts deleted and overwritten keys back into the running cluster.\n"
    "\n"
    "A restore is exact, or it fails and names the last revision that can be restored.\n"
    "\n"
    "Examples:\n"
    "  moat backup restore --key restore.key --time '2026-12-26 14:02' --out at.db\n"
    "  moat backup restore --key restore.key --data-dir restored \\\n"
    "      --initial-cluster a=https://a:2380,b=https://b:2380,c=https://c:2380\n"
    "  moat backup restore --key restore.key --revision 90411 --prefix /service/ --to-cluster";

const struct flag backup_restore_flags[] = {
    BACKUP_REVISION_FLAGS,
    {"out", FLAG_STRING, NULL, "write a snapshot to this new file; - is standard output"},
    {"compact", FLAG_BOOL, NULL, "leave out the history before the restored revision"},
    {"data-dir", FLAG_STRING, NULL, "create this data directory, or one below it for each member"},
    {"wal-dir", FLAG_STRING, NULL, "the member's WAL directory, if it is not in --data-dir"},
    {"name", FLAG_STRING, NULL, "restore only this member of --initial-cluster"},
    {"initial-cluster", FLAG_STRING, NULL, "the new cluster's members, as NAME=URL,NAME=URL"},
    {"initial-cluster-token", FLAG_STRING, NULL, "the new cluster's token (default etcd-cluster)"},
    {"initial-advertise-peer-urls", FLAG_STRING, NULL,
     "the member's peer URLs (default: as in --initial-cluster)"},
    {"bump-revision", FLAG_UINT, NULL,
     "add this to the revision of a data directory; 0 keeps the revision and the history "
     "(default 1000000000)"},
    {"mark-compacted", FLAG_BOOL, NULL, "mark the bumped revision compacted (implied by a bump)"},
    {"skip-hash-check", FLAG_BOOL, NULL, "accepted as in etcdutl; the backup is always verified"},
    {"to-cluster", FLAG_BOOL, NULL, "put the keys of --prefix back into the running cluster"},
    {"prefix", FLAG_STRING, NULL, "with --to-cluster: the keys to put back"},
    {"yes", FLAG_BOOL, NULL, "with --to-cluster: do not ask before changing keys"},
    {"dry-run", FLAG_BOOL, NULL, "with --to-cluster: only show the changes"},
    {"values", FLAG_BOOL, NULL, "with --to-cluster: show the values, and not only their sizes"},
    {"grant-leases", FLAG_BOOL, NULL,
     "with --to-cluster: grant ended leases again instead of skipping their keys"},
    {"scratch-dir", FLAG_STRING, NULL,
     "directory for temporary files (default: beside the output)"},
    BACKUP_FLAG_WRITE_OUT,
};

struct restore {
    const struct cli *cli;
    struct backup_request request;
    const char *out; /* NULL unless --out is given */
    bool to_cluster;
    struct restore_dirs dirs; /* empty unless --data-dir is given */
    char *scratch_dir;
    struct backup_session session;
    struct backup_reading reading;
    struct backup_image_options options;
    struct backup_image *image;
    uint64_t bump;
    char *url;       /* of `moat init --restore`, or NULL */
    struct cli init; /* that command line, with the URL as its argument */
};

/* ---- The command line ---- */

/* Flags that only one kind of output uses. */
static const struct {
    const char *flag;
    const char *needs;
} dependent_flags[] = {
    {"wal-dir", "data-dir"},
    {"name", "data-dir"},
    {"initial-cluster", "data-dir"},
    {"initial-cluster-token", "data-dir"},
    {"initial-advertise-peer-urls", "data-dir"},
    {"bump-revision", "data-dir"},
    {"mark-compacted", "data-dir"},
    {"prefix", "to-cluster"},
    {"yes", "to-cluster"},
    {"dry-run", "to-cluster"},
    {"values", "to-cluster"},
    {"grant-leases", "to-cluster"},
    {"to-cluster", "prefix"},
};

static const char *const nonempty_flags[] = {"out", "data-dir", "time", "timeline", "scratch-dir"};

int backup_restore_check_request(const struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    for (size_t i = 0; i < ARRAY_LEN(nonempty_flags); i++)
        if (flag_changed(f, nonempty_flags[i]) && !*flag_string(f, nonempty_flags[i]))
            return cli_usage_error(cli, "--%s is empty", nonempty_flags[i]);
    if (flag_changed(f, "revision") && flag_changed(f, "time"))
        return cli_usage_error(cli, "give either --revision or --time, not both");
    if (flag_changed(f, "revision") && flag_int(f, "revision") < 1)
        return cli_usage_error(cli, "--revision must be at least 1");
    return 0;
}

static int check_flags(const struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    int outputs = flag_changed(f, "out") + flag_changed(f, "data-dir") + flag_bool(f, "to-cluster");
    if (outputs != 1)
        return cli_usage_error(cli, "give %s of --out FILE, --data-dir DIR and --to-cluster",
                               outputs ? "only one" : "one");
    for (size_t i = 0; i < ARRAY_LEN(dependent_flags); i++)
        if (flag_changed(f, dependent_flags[i].flag) && !flag_changed(f, dependent_flags[i].needs))
            return cli_usage_error(cli, "--%s can only be used with --%s", dependent_flags[i].flag,
                                   dependent_flags[i].needs);
    int status = backup_restore_check_request(cli);
    if (status != 0)
        return status;
    if (flag_changed(f, "bump-revision") && flag_changed(f, "mark-compacted") &&
        (flag_uint(f, "bump-revision") > 0) != flag_bool(f, "mark-compacted"))
        return cli_usage_error(cli, "--mark-compacted must be set if and only if --bump-revision "
                                    "is greater than 0");
    if (flag_uint(f, "bump-revision") > INT64_MAX / 4)
        return cli_usage_error(cli, "--bump-revision is too large");
    return 0;
}

static int read_request(struct restore *r)
{
    const struct flag_values *f = &r->cli->flags;
    const char *time = flag_given(f, "time");
    struct err err = {0};
    r->request = (struct backup_request){.timeline = flag_given(f, "timeline"),
                                         .revision = flag_int(f, "revision")};
    if (!time)
        return 0;
    if (time_arg_past_flag("time", time, &r->request.time_ms, &err) != RC_OK)
        return cli_usage_error(r->cli, "invalid --time: %s", err.text);
    if (r->request.time_ms < 1) /* 0 would select the newest revision */
        r->request.time_ms = 1;
    return 0;
}

/* The output's disk is the one that is most likely to have room for the data. */
static int check_output(struct restore *r)
{
    const struct flag_values *f = &r->cli->flags;
    const char *scratch_dir = flag_given(f, "scratch-dir");
    const struct restore_dirs_options dirs = {
        .name = flag_given(f, "name"),
        .data_dir = flag_given(f, "data-dir"),
        .wal_dir = flag_given(f, "wal-dir"),
        .initial_advertise_peer_urls = flag_given(f, "initial-advertise-peer-urls"),
        .initial_cluster = flag_given(f, "initial-cluster"),
        .initial_cluster_token = flag_given(f, "initial-cluster-token")};
    struct err err = {0};
    enum rc rc = RC_OK;
    r->out = flag_given(f, "out");
    r->to_cluster = flag_bool(f, "to-cluster");
    if (!r->to_cluster)
        rc = r->out ? restore_file_check(r->out, &err) : restore_dirs_plan(&r->dirs, &dirs, &err);
    if (rc != RC_OK)
        return backup_fail(rc == RC_INVALID || rc == RC_MALFORMED ? BACKUP_EXIT_UNKNOWN
                                                                  : BACKUP_EXIT_FAILED,
                           "%s", err.text);
    if (scratch_dir || r->dirs.n > 0)
        r->scratch_dir = mem_strdup(scratch_dir ? scratch_dir : r->dirs.members[0].existing);
    else if (r->out && !restore_file_is_stream(r->out))
        r->scratch_dir = os_disk_parent(r->out);
    return 0;
}

static int check_outside_backup(const struct restore *r)
{
    const struct backup_store *store = r->session.store;
    AUTO(mem_free_at)
    char *parent = r->out && !restore_file_is_stream(r->out) ? os_disk_parent(r->out) : NULL;
    const char *const dirs[] = {parent, r->dirs.n > 0 ? r->dirs.members[0].existing : NULL,
                                r->scratch_dir};
    for (size_t i = 0; i < ARRAY_LEN(dirs) && !r->session.config.keys.plaintext; i++)
        if (dirs[i] && backup_store_contains(store, dirs[i]))
            return backup_fail(BACKUP_EXIT_UNKNOWN,
                               "the restore would write decrypted data inside the backup's "
                               "directory %s; choose a path outside it",
                               backup_store_directory(store));
    return 0;
}

/* ---- Failures ---- */

static void append_value(struct buf *out, const char *flag, struct slice value)
{
    AUTO(mem_free_at)
    char *text = mem_printf("%.*s", (int)value.n, value.n ? (const char *)value.p : "");
    AUTO(mem_free_at) char *word = shell_word(text);
    buf_printf(out, " --%s %s", flag, word);
}

static void append_flag(struct buf *out, const struct flag_value *v)
{
    const char *name = v->flag->name;
    if (v->flag->type == FLAG_BOOL) {
        buf_printf(out, " --%s%s", name, v->boolean ? "" : "=false");
    } else if (v->flag->type == FLAG_UINT) {
        buf_printf(out, " --%s %" PRIu64, name, v->unsigned_number);
    } else if (v->flag->type == FLAG_DURATION) {
        buf_printf(out, " --%s ", name);
        go_duration(v->number, out);
    } else if (v->flag->type == FLAG_STRINGS) {
        for (size_t i = 0; i < v->list_n; i++)
            append_value(out, name, slice_str(v->list[i]));
    } else if (strcmp(name, "user") == 0 && v->text.n > 0) { /* without the password */
        append_value(out, name, slice_of(v->text.p, strcspn((const char *)v->text.p, ":")));
    } else {
        append_value(out, name, buf_slice(&v->text));
    }
}

/* The connection flags are repeated, or --to-cluster could write to another cluster. --yes is not,
 * because the changes differ. --config and --s3-* are in session.flags. */
static bool is_repeated(const char *flag)
{
    static const char *const omitted[] = {"revision", "time",     "timeline",       "yes",
                                          "config",   "password", "auth-jwt-token", "restore"};
    for (size_t i = 0; i < ARRAY_LEN(omitted); i++)
        if (strcmp(flag, omitted[i]) == 0)
            return false;
    return !slice_has_prefix(slice_str(flag), SLICE_LIT("s3-"));
}

/* Print the command again, for another revision. */
static void suggest(const struct restore *r, const char *lead, const char *timeline,
                    int64_t revision, const char *more)
{
    const struct flag_values *f = &r->cli->flags;
    struct buf out = {0};
    buf_printf(&out, "%s:\n  moat %s%s", lead, r->url ? "init --restore" : "backup restore",
               r->session.flags);
    for (size_t i = 0; i < f->n; i++)
        if (f->v[i].changed && is_repeated(f->v[i].flag->name))
            append_flag(&out, &f->v[i]);
    buf_printf(&out, " --timeline %s --revision %" PRId64 "%s\n", timeline, revision, more);
    cli_print(&out, stderr);
}

static int fail_with_loss(struct restore *r, const struct err *err,
                          const struct backup_image_loss *loss)
{
    const struct backup_target *target = &r->options.target;
    const struct backup_target *offer = &r->reading.reader.offer;
    int status = backup_reading_fail(&r->reading, err);
    if (offer->timeline)
        suggest(r, "To restore that revision, run", offer->timeline->id, offer->revision, "");
    if (loss->meta_only)
        suggest(r, "To restore all keys, with older users, roles and leases, run",
                target->timeline->id, target->revision, " --older-metadata");
    return status;
}

/* ---- The revision of the new cluster ---- */

/* Clients may have seen any revision of any timeline, and some that the backup lacks. The amount is
 * a multiple of REBUILD_BUMP, so that it rarely depends on the time of the restore. */
static enum rc default_bump(struct restore *r, uint64_t *out, struct err *err)
{
    struct backup_summary summary;
    int64_t newest = r->options.target.revision;
    enum rc rc = backup_summarize(r->reading.reader.catalog, &summary, err);
    if (rc != RC_OK)
        return rc;
    for (size_t i = 0; i < summary.timelines_n; i++)
        if (summary.timelines[i].newest.name.last > newest)
            newest = summary.timelines[i].newest.name.last;
    backup_summary_fini(&summary);
    uint64_t ahead = (uint64_t)(newest - r->options.target.revision);
    *out = ((ahead + REBUILD_BUMP / 2) / REBUILD_BUMP + 1) * REBUILD_BUMP;
    return RC_OK;
}

static enum rc choose_bump(struct restore *r, struct err *err)
{
    const struct flag_values *f = &r->cli->flags;
    bool unmarked = flag_changed(f, "mark-compacted") && !flag_bool(f, "mark-compacted");
    r->bump = flag_uint(f, "bump-revision");
    if (r->to_cluster || unmarked || flag_changed(f, "bump-revision"))
        return RC_OK;
    enum rc rc = default_bump(r, &r->bump, err);
    /* The higher revisions may be those of the new cluster, which the other members have formed. */
    if (rc == RC_OK && r->dirs.partial && r->bump != REBUILD_BUMP)
        return err_set(err, RC_INVALID,
                       "the backup has revisions of a cluster that was already restored, so "
                       "--bump-revision is needed. Every member must use the same amount: use the "
                       "one of the members that are already restored, or else add --bump-revision "
                       "%" PRIu64,
                       r->bump);
    return rc;
}

/* ---- The restore ---- */

/* The current timeline is then that of whichever writer happened to upload last. */
static enum rc refuse_concurrent(const struct backup_target *t, struct err *err)
{
    return err_set(
        err, RC_INVALID,
        "two clusters were backed up to this URL at the same time; add --timeline %s for "
        "cluster ID %" PRIx64 ", or --timeline %s for cluster ID %" PRIx64,
        t->timeline->id, t->cluster_id, t->earlier->id, t->earlier_cluster_id);
}

/* The default would silently replace the lost data by that of the cluster that has lost it. */
static int refuse_after_loss(struct restore *r)
{
    AUTO(backup_summary_fini) struct backup_summary s = {0};
    struct buf text = {0};
    struct err err = {0};
    if (backup_summarize(r->reading.reader.catalog, &s, &err) != RC_OK)
        return backup_reading_fail(&r->reading, &err);
    backup_reading_warn(&r->reading);
    backup_fail(BACKUP_EXIT_FAILED, "%s; select a timeline with --timeline",
                r->options.target.loss.text);
    backup_status_timelines(&s, &text);
    cli_print(&text, stderr);
    if (s.lost && !r->request.revision && !r->request.time_ms)
        suggest(r, "To restore the lost data, run", s.lost->timeline->id, s.lost->newest.name.last,
                "");
    return BACKUP_EXIT_FAILED;
}

static int load(struct restore *r)
{
    const struct flag_values *f = &r->cli->flags;
    struct backup_reader *reader = &r->reading.reader;
    struct backup_image_loss loss = {0};
    struct err err = {0};
    enum rc rc = backup_reading_open(&r->reading, &r->session, r->scratch_dir, &err);
    if (rc == RC_OK)
        rc = backup_reader_find(reader, r->request, &r->options.target, &err);
    if (rc == RC_OK && r->options.target.concurrent)
        rc = refuse_concurrent(&r->options.target, &err);
    if (rc == RC_OK && r->options.target.loss.rc != RC_OK)
        return refuse_after_loss(r);
    if (rc == RC_OK)
        rc = r->url ? default_bump(r, &r->bump, &err) : choose_bump(r, &err);
    /* The history of a whole day could exceed the quota before the server has compacted it. */
    if (r->url || flag_bool(f, "compact") || (r->dirs.n > 0 && r->bump > 0))
        r->options.compact = r->options.target.revision;
    r->options.older_meta = flag_bool(f, "older-metadata") || r->to_cluster;
    if (rc == RC_OK)
        rc = backup_image_load(reader, &r->options, &r->image, &loss, &err);
    if (rc != RC_OK)
        return fail_with_loss(r, &err, &loss);
    backup_reading_warn(&r->reading);
    if (r->reading.reader.warned > 0)
        fprintf(stderr, "note: revision %" PRId64 " is restored without the damaged objects\n",
                r->options.target.revision);
    restore_report_target(&r->options.target);
    return 0;
}

static int write_output(struct restore *r)
{
    const struct restore_report report = {&r->options.target, backup_image_facts(r->image), r->out,
                                          &r->dirs, r->bump};
    struct buf text = {0};
    struct err err = {0};
    enum rc rc = r->out ? restore_file_write(r->out, r->image, &err)
                        : restore_dirs_write(&r->dirs, &r->reading.reader, r->image, r->bump, &err);
    if (rc != RC_OK)
        return backup_reading_fail(&r->reading, &err);
    backup_reading_warn(&r->reading);
    if (r->session.json)
        restore_report_json(&report, &text);
    else
        restore_report_text(&report, &text);
    cli_print(&text, r->out && restore_file_is_stdout(r->out) ? stderr : stdout);
    return 0;
}

static void restore_fini(struct restore *r)
{
    backup_image_free(r->image);
    backup_reading_close(&r->reading);
    backup_close(&r->session);
    restore_dirs_fini(&r->dirs);
    free(r->scratch_dir);
    free(r->url);
}

int moat_backup_restore(struct cli *cli)
{
    struct restore r = {.cli = cli};
    int status = check_flags(cli);
    if (status == 0)
        status = read_request(&r);
    if (status == 0)
        status = check_output(&r);
    if (status == 0)
        status = backup_open(&r.session, cli, BACKUP_DECRYPTS);
    if (status == 0)
        status = check_outside_backup(&r);
    if (status == 0)
        status = load(&r);
    if (status == 0)
        status = r.to_cluster ? backup_restore_to_cluster(&r.session, r.image) : write_output(&r);
    restore_fini(&r);
    return status;
}

/* ---- For `moat init --restore` ---- */

enum rc backup_restore_open(const struct cli *cli, struct rebuild_backup *out, struct err *err)
{
    struct restore *r = mem_calloc(1, sizeof(*r));
    const char *scratch_dir = flag_given(&cli->flags, "scratch-dir");
    *r = (struct restore){.cli = &r->init,
                          .init = *cli,
                          .url = mem_strdup(flag_string(&cli->flags, "restore")),
                          .scratch_dir = scratch_dir ? mem_strdup(scratch_dir) : NULL};
    r->init.args = (struct flag_args){&r->url, 1};
    out->handle = r;
    if (read_request(r) != 0 || backup_open(&r->session, r->cli, BACKUP_DECRYPTS) != 0 ||
        check_outside_backup(r) != 0)
        return err_set(err, RC_INVALID,
                       "cannot open the backup with this key and these options, for the reason "
                       "that is printed above");
    if (load(r) != 0)
        return err_set(err, RC_NOT_FOUND,
                       "cannot restore that revision, for the reason that is printed above");
    *out = (struct rebuild_backup){&r->reading.reader, r->options.target.timeline, r->image,
                                   r->bump, r};
    return RC_OK;
}

void backup_restore_close(void *handle)
{
    restore_fini(handle);
    free(handle);
}
