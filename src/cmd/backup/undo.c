#include "cmd/backup/undo.h"

#include "backup/undo/apply.h"
#include "cmd/backup/cluster.h"
#include "cmd/backup/undo_report.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/progress.h"
#include "core/cli/prompt.h"
#include "core/diag/rule.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

struct undoing {
    struct backup_session *session;
    struct connection cluster;
    struct live_keys keys;
    struct bbolt snapshot; /* mapped only for --grant-leases */
    struct undo_options options;
    struct undo_plan plan;
    struct undo_report report;
    struct progress progress;
    struct err err;
};

static void undoing_fini(struct undoing *u)
{
    undo_plan_fini(&u->plan);
    live_keys_fini(&u->keys);
    connect_close(&u->cluster);
}

static enum rc make_plan(struct undoing *u, struct backup_image *image)
{
    const struct backup_image_facts *facts = backup_image_facts(image);
    struct pb_response_header header;
    enum rc rc = calls_get_header(&u->cluster.calls, u->keys.prefix, &header);
    if (rc != RC_OK)
        return calls_cannot(&u->cluster.calls, "read from the cluster", &u->err);
    if (header.cluster_id != facts->cluster_id)
        fprintf(stderr,
                "warning: the backup is from cluster %" PRIx64
                ", but the endpoints belong to cluster %" PRIx64 "\n",
                facts->cluster_id, header.cluster_id);
    backup_image_keys(image, live_keys_add_row, &u->keys);
    rc = live_keys_finish(&u->keys, &u->err);
    if (rc == RC_OK && flag_bool(&u->session->cli->flags, "grant-leases")) {
        rc = backup_image_map_without_keys(image, &u->snapshot, &u->err);
        u->options.grant_from = &u->snapshot;
    }
    if (rc != RC_OK)
        return rc;
    progress_begin(&u->progress, "Comparing with the cluster", "keys", u->keys.n);
    rc = undo_plan_make(&u->cluster.calls, &u->keys, &u->options, &u->plan, &u->err);
    progress_clear();
    return rc;
}

/* Without a change to make, the revision or the prefix is probably not the one that was meant. */
static void suggest_log(const struct undoing *u)
{
    const struct backup_session *s = u->session;
    const struct flag_values *flags = &s->cli->flags;
    struct buf text = {0};
    if (u->keys.n == 0)
        buf_printf(&text,
                   "The backup has no key under this prefix at revision %" PRId64
                   ". Check the prefix, including any leading slash.\nIf the prefix is right, use",
                   u->report.revision);
    else if (flag_changed(flags, "revision") || flag_changed(flags, "time"))
        return;
    else
        buf_append_str(&text, "Use");
    buf_append_str(&text, " --revision with the last revision before the mistake. To find "
                          "that revision, run:\n");
    buf_printf(&text, "  moat backup log%s", s->flags);
    if (*s->key_file) {
        buf_append_str(&text, " --key ");
        rule_append_shell_word(&text, s->key_file);
    }
    if (u->keys.prefix.n > 0) {
        buf_append_str(&text, " --prefix ");
        rule_append_shell_word(&text, flag_string(flags, "prefix"));
    }
    buf_append_u8(&text, '\n');
    cli_print(&text, stderr);
}

/* Returns 0 if the user agrees, and otherwise the exit status. */
static int confirm(struct undoing *u, size_t pending)
{
    char question[64];
    if (flag_bool(&u->session->cli->flags, "yes"))
        return 0;
    if (u->session->json || !isatty(STDIN_FILENO)) {
        err_set(&u->err, RC_CANCELED,
                "nothing was written, because the changes are not confirmed; run the command "
                "again with --yes");
        return BACKUP_EXIT_UNKNOWN;
    }
    snprintf(question, sizeof(question), "Put back %zu %s?", pending,
             pending == 1 ? "key" : "keys");
    if (prompt_confirm(question) == RC_OK)
        return 0;
    err_set(&u->err, RC_CANCELED, "canceled; nothing was written");
    return BACKUP_EXIT_FAILED;
}

static const char *advice_for(enum rc rc)
{
    if (rc == RC_PERMISSION)
        return "use --user or --cert for a user that may read and write the prefix";
    if (rc == RC_NO_SPACE)
        return "free space in the cluster, run `moat ctl alarm disarm`, and run this command again";
    return "run the command again to put back the remaining keys";
}

static int write_keys(struct undoing *u, size_t pending)
{
    AUTO(mem_free_at) uint8_t *planned = mem_alloc(u->plan.changes_n);
    struct err why = {0};
    for (size_t i = 0; i < u->plan.changes_n; i++)
        planned[i] = (uint8_t)u->plan.changes[i].state;
    progress_begin(&u->progress, "Writing to the cluster", "keys", pending);
    enum rc rc = undo_apply(&u->cluster.calls, &u->plan, &u->options, &why);
    progress_clear();
    if (!u->session->json)
        undo_report_result(&u->report, planned);
    size_t left = pending - undo_plan_count(&u->plan, UNDO_WRITTEN);
    if (rc != RC_OK)
        err_set(&u->err, rc, "%s; %s", why.text, advice_for(rc));
    else if (left > 0)
        err_set(&u->err, RC_EXISTS,
                "%zu of %zu keys could not be put back; run the command again to compare them "
                "with the cluster's current values",
                left, pending);
    return u->err.rc == RC_OK ? 0 : BACKUP_EXIT_FAILED;
}

static int carry_out(struct undoing *u)
{
    size_t pending = undo_plan_count(&u->plan, UNDO_PENDING);
    bool json = u->session->json;
    if (!json)
        undo_report_plan(&u->report);
    if (u->plan.changes_n == 0 && !json)
        suggest_log(u);
    if (pending == 0)
        return 0;
    if (flag_bool(&u->session->cli->flags, "dry-run")) {
        if (!json)
            puts("Nothing was written (--dry-run).");
        return 0;
    }
    int status = confirm(u, pending);
    return status == 0 ? write_keys(u, pending) : status;
}

int backup_restore_to_cluster(struct backup_session *s, struct backup_image *image)
{
    const struct flag_values *flags = &s->cli->flags;
    AUTO(undoing_fini) struct undoing u = {.session = s};
    int status = backup_cluster_open(&u.cluster, s);
    if (status == 0 && backup_cluster_login(&u.cluster, &u.err) != RC_OK)
        status = backup_fail(BACKUP_EXIT_UNKNOWN, "%s", u.err.text);
    if (status != 0)
        return status;
    u.cluster.calls.retry = CALLS_RETRY_RATE_LIMIT;
    u.keys.prefix = slice_str(flag_string(flags, "prefix"));
    u.options = (struct undo_options){
        .keep_values = flag_bool(flags, "values"), .progress = progress_report, .arg = &u.progress};
    u.report = (struct undo_report){&u.plan, u.keys.prefix, backup_image_facts(image)->revision,
                                    u.options.keep_values};
    enum rc rc = make_plan(&u, image);
    if (rc != RC_OK)
        return backup_fail(BACKUP_EXIT_FAILED, "%s; %s", u.err.text,
                           rc == RC_PERMISSION ? advice_for(rc) : "nothing was written");
    status = carry_out(&u);
    if (s->json)
        undo_report_json(&u.report, u.err.text);
    return status == 0 ? 0 : backup_fail(status, "%s", u.err.text);
}
