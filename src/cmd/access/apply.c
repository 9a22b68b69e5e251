/* apply - `moat access apply`, which gives a cluster the users and rights of an access file. */
#include "access/cluster/prune_advice.h"
#include "access/cluster/tracking.h"
#include "cmd/access/access.h"
#include "cmd/access/proposal.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/cli/progress.h"
#include "core/cli/prompt.h"
#include "core/diag/rule.h"

#include <unistd.h>

#define CONFIRMATION_MAX 256 /* bytes; bcrypt accepts at most 72 */

const char access_apply_about[] =
    "Runs the tests of FILE, and then gives the cluster the file's users, rights and limits. It\n"
    "grants first and revokes last, so it is safe to interrupt; run it again to finish. It never\n"
    "takes the role root from its caller. The cluster is found as by `moat ctl`, and may be moat\n"
    "or etcd. If authentication is disabled, use --user root or a root certificate to enable "
    "it.\n\n"
    "Exit status: 0 success, 1 refused or authentication still disabled, 2 invalid input or no\n"
    "answer.";

const struct flag access_apply_flags[] = {
    {"dry-run", FLAG_BOOL, NULL, NULL}, /* only to point to `plan` */
    {"password-dir", FLAG_STRING, NULL,
     "directory in which the file NAME has that user's password"},
    {"prune", FLAG_BOOL, NULL, "delete the users that are not in the file"},
    {"raise-level", FLAG_BOOL, NULL, "raise the cluster's feature level if the file needs that"},
    {"strict", FLAG_BOOL, NULL,
     "refuse lines that the server cannot enforce, and tests that fail there"},
    {"ticket", FLAG_STRING, NULL,
     "temporary role that you have created; stop if another apply has deleted it"},
    {"track", FLAG_BOOL, NULL,
     "withdraw the users and passwords that only earlier runs with --track have given"},
    ACCESS_CONNECTION_FLAGS,
    ACCESS_FORMAT_FLAG,
};

struct outcome {
    int status;
    size_t steps_done;
    struct access_remarks error;        /* lines */
    struct access_remarks prune_advice; /* lines */
};

static void show_progress(const struct access_execution *e)
{
    progress_report(e->arg, e->done, e->steps.n);
}

static void append_rerun(const struct access_proposal *p, const struct cli *cli, struct buf *out)
{
    buf_append_str(out, "  moat access apply ");
    rule_append_shell_word(out, cli->args.v[0]);
    buf_printf(out, "%s --user root", p->connection.ctl_flags);
    buf_append_u8(out, '\0');
}

static void explain_disabled(const struct access_proposal *p, const struct cli *cli,
                             struct outcome *o)
{
    AUTO(buf_fini) struct buf rerun = {0};
    const struct access_user *root = access_model_find(&p->file->model, ACCESS_ROOT);
    access_remark(&o->error, "the users are written, but authentication is still disabled, so the "
                             "cluster does not enforce the file.");
    if (root && !root->may[ACCESS_MAY_ROOT])
        access_remark(&o->error, "%s:%u: the user root needs `may: [root]`. Add it first.",
                      p->file->path, root->line);
    else if (p->caller.kind == CALLER_CERTIFICATE)
        access_remark(
            &o->error,
            "Your certificate would not log you in with the role root. That needs "
            "--client-cert-auth on the server, and a root user's name in the certificate.");
    /* If this run has created root, nobody knows its password, and that command locks all out. */
    if (access_model_find(&p->target.before, ACCESS_ROOT))
        access_remark(&o->error,
                      "If root has a password that you know, run: moat ctl auth enable%s",
                      p->connection.ctl_flags);
    append_rerun(p, cli, &rerun);
    access_remark(&o->error, "To choose root's password and enable authentication, run:");
    access_remark(&o->error, "%s", (const char *)rerun.p);
    o->status = 1;
}

static bool was_prompted(const struct cli *cli)
{
    const char *user = flag_given(&cli->flags, "user");
    user = user ? user : environment_get("ETCDCTL_USER");
    return isatty(STDIN_FILENO) && user && !strchr(user, ':') &&
           !flag_given(&cli->flags, "password") && !environment_get("ETCDCTL_PASSWORD");
}

/* No server has checked this password, and a typing error would lock its user out. */
static void confirm_password(struct access_proposal *p)
{
    char text[CONFIRMATION_MAX];
    size_t n = 0;
    if (prompt_secret("Type the new password again: ", text, sizeof(text), &n) != RC_OK ||
        !secret_eq(text_trim_blanks(slice_of(text, n)), p->caller.password))
        access_remark(&p->refusals, "the two passwords differ. Run the command again.");
    secret_wipe(text, sizeof(text));
}

static void run(struct access_proposal *p, const struct cli *cli, struct outcome *o)
{
    struct err err = {0};
    struct progress progress;
    struct access_execution e = {.progress = show_progress, .arg = &progress};
    progress_begin(&progress, "Applying", "steps", 0);
    enum rc rc = access_proposal_apply(p, &e, &err);
    progress_clear();
    o->steps_done = e.done;
    if (e.done > 0) /* also after a failure, because the next run does not see a deleted user */
        access_prune_advice(p, &o->prune_advice);
    if (rc == RC_OK && !p->connection.cluster.auth_enabled)
        explain_disabled(p, cli, o);
    else if (rc == RC_OK)
        rc = access_passwords_sync(p, true, &err);
    if (rc == RC_OK && o->status == 0)
        rc = access_tracking_finish(p, &err);
    if (rc == RC_OK)
        return;
    access_remark(&o->error, "%s", err.text);
    access_remark(
        &o->error,
        "apply stopped after %zu of %zu steps, and gave nobody more than the old state or "
        "the file allows. Check `moat access plan`, and run apply again to finish.",
        o->steps_done, p->steps.n);
    o->status = rc == RC_LOCKED ? 1 : 2;
}

static void print_advice(struct access_proposal *p)
{
    const struct access_model *file = &p->file->model;
    bool created = false;
    for (size_t i = 0; i < file->users_n; i++) {
        const struct access_user *u = &file->users[i];
        if (!access_model_find(&p->target.before, u->name) && !slice_eq(u->name, p->caller.name))
            created = true;
    }
    if (created && !p->password_dir)
        printf(
            "New users can log in with a certificate. To give one a password, run: moat ctl user "
            "passwd NAME%s\n",
            p->connection.ctl_flags);
}

/* Leaving out a user keeps the user, so it can surprise that leaving out a setting turns it off. */
static void warn_of_lifted(const struct access_proposal *p)
{
    size_t n = 0;
    for (size_t i = 0; i < p->diff.n; i++)
        n += p->diff.v[i].lifted;
    if (n > 0)
        fprintf(stderr,
                "warning: apply has turned off %zu setting%s of `limits`, `tenants` or `audit`; "
                "see the + lines above. The file replaces these settings. To restore one, add it "
                "to the file and apply the file again.\n",
                n, n == 1 ? "" : "s");
}

static void print_outcome(struct access_proposal *p, const struct outcome *o)
{
    AUTO(mem_free_at)
    char *applied = mem_printf("Applied in %zu step%s.%s", p->steps.n, p->steps.n == 1 ? "" : "s",
                               p->enables_auth ? " Authentication is now enabled." : "");
    bool changed = p->steps.n > 0 || p->enables_auth;
    if (o->status == 0 && (changed || p->passwords_set + p->passwords_ended == 0))
        access_proposal_print_summary(p, changed ? applied : NULL);
    if (p->passwords_set > 0)
        printf("Set %zu password%s.\n", p->passwords_set, p->passwords_set == 1 ? "" : "s");
    if (p->passwords_ended > 0)
        printf("Ended %zu password%s.\n", p->passwords_ended, p->passwords_ended == 1 ? "" : "s");
    if (o->status == 0 && changed)
        print_advice(p);
    if (o->status == 0 && o->prune_advice.n == 0) /* a removed `ssh` entry leaves no trace */
        puts("The cluster does not store SSH rights. If they changed, run `moat access ssh`.");
    access_print_remarks(&o->prune_advice, "", stdout);
    fflush(stdout);
    if (o->steps_done > 0) /* the limits are the first step */
        warn_of_lifted(p);
    const char *first = access_remarks_next(&o->error, NULL);
    for (const char *s = first; s; s = access_remarks_next(&o->error, s))
        fprintf(stderr, "%s%s\n", s == first ? "Error: " : "", s);
}

static void print_json(const struct access_proposal *p, const struct outcome *o)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    access_proposal_json(p, &w);
    JSON_PUT(&w, "applied", BOOL(o->status == 0), "steps", U64(p->steps.n), "steps_done",
             U64(o->steps_done), "passwords_set", U64(p->passwords_set), "passwords_ended",
             U64(p->passwords_ended));
    if (p->connection.link.calls.client)
        JSON_PUT(&w, "auth_enabled", BOOL(p->connection.cluster.auth_enabled));
    access_put_remarks(&w, "error", &o->error);
    access_put_remarks(&w, "remains", &o->prune_advice);
    json_finish_line(&w);
    cli_print(&out, stdout);
}

int moat_access_apply(struct cli *cli)
{
    AUTO(access_input_close) struct access_input in = {0};
    AUTO(access_proposal_fini)
    struct access_proposal p = {.file = &in.file,
                                .password_dir = flag_given(&cli->flags, "password-dir"),
                                .track = flag_bool(&cli->flags, "track"),
                                .ticket = flag_given(&cli->flags, "ticket"),
                                .prune = flag_bool(&cli->flags, "prune"),
                                .strict = flag_bool(&cli->flags, "strict"),
                                .raise_level = flag_bool(&cli->flags, "raise-level")};
    struct outcome o = {0};
    bool json = false;
    if (flag_changed(&cli->flags, "dry-run"))
        return cli_fail(2, "apply has no --dry-run. To see the changes without making them, use "
                           "`moat access plan` with the same file.");
    if (cli->args.n != 1)
        return cli_usage_error(cli,
                               "expected one access file, as in: moat access apply access.yaml");
    if (p.ticket && !access_is_temporary(slice_str(p.ticket)))
        return cli_usage_error(cli,
                               "--ticket must name a temporary role, such as moat-apply-1-job");
    if (!cmd_wants_json(cli, &json) || !access_input_open(&in, cli->args.v[0]) ||
        access_input_prove(&in) == 2)
        return 2;
    access_proposal_note_failures(&p, &in.proof);
    if (p.refusals.n == 0 && !access_propose(&p, cli, true))
        return 2;
    if (p.refusals.n == 0 && p.enables_auth && p.caller.kind == CALLER_PASSWORD &&
        was_prompted(cli))
        confirm_password(&p);
    o.status = p.refusals.n > 0;
    if (o.status == 0 && !json)
        access_proposal_print(&p);
    if (o.status == 0)
        run(&p, cli, &o);
    if (json) {
        print_json(&p, &o);
    } else if (p.refusals.n > 0) {
        access_print_remarks(&p.refusals, "Error: ", stderr);
        fputs("Nothing was changed.\n", stderr);
    } else {
        print_outcome(&p, &o);
    }
    access_remarks_fini(&o.error);
    access_remarks_fini(&o.prune_advice);
    return o.status;
}
