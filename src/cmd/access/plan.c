/* plan - `moat access plan`, which shows what an access file would change. */
#include "access/cluster/diff_ssh.h"
#include "cmd/access/access.h"
#include "cmd/access/proposal.h"
#include "core/base/mem.h"

const char access_plan_about[] =
    "Shows how each user's effective rights would change if FILE were applied: + for a gain, - "
    "for\n"
    "a loss. Nothing is changed. The cluster is found as by `moat ctl`, and may be moat or etcd.\n"
    "With --against, FILE is compared with an older file, and no server is contacted.\n\n"
    "Exit status: 0 success, 1 a gain with --no-gain or a refusal with --strict, 2 invalid input\n"
    "or no answer.";

const struct flag access_plan_flags[] = {
    {"against", FLAG_STRING, NULL, "compare with this older access file, not with the cluster"},
    {"no-gain", FLAG_BOOL, NULL, "exit with status 1 if any user gains anything"},
    {"prune", FLAG_BOOL, NULL, "also plan to delete the users that are not in the file"},
    {"strict", FLAG_BOOL, NULL, "exit with status 1 if `apply --strict` would refuse the file"},
    ACCESS_CONNECTION_FLAGS,
    ACCESS_FORMAT_FLAG,
};

/* Only the old file's rights matter, so its tests and warnings are ignored. */
static bool compare_files(struct access_proposal *p, struct access_file *old, const char *path)
{
    const struct access_file *file = p->file;
    struct err err = {0};
    if (access_file_read(path, old, &err) != RC_OK) {
        cli_fail(2, "%s", err.text);
        return false;
    }
    p->diff.arena = &p->arena;
    access_diff_models(&p->diff, &old->model, &file->model);
    for (size_t i = 0; i < p->diff.n && !p->prune; i++)
        if (p->diff.v[i].user.n > 0 && !access_model_find(&file->model, p->diff.v[i].user))
            p->diff.v[i].note = ACCESS_DIFF_NEEDS_PRUNE;
    access_diff_ssh(&p->diff, old, file, &err);
    if (err.rc != RC_OK)
        access_remark(&p->warnings, "SSH keys were compared by their file names only: %s",
                      err.text);
    return true;
}

static void print_summary(const struct access_proposal *p)
{
    size_t gains = access_diff_count(&p->diff, true);
    size_t losses = access_diff_count(&p->diff, false);
    AUTO(mem_free_at)
    char *counts = mem_printf("%zu gain%s, %zu loss%s.", gains, gains == 1 ? "" : "s", losses,
                              losses == 1 ? "" : "es");
    access_proposal_print_summary(p, gains + losses > 0 ? counts : NULL);
}

static void print_json(const struct access_proposal *p, bool offline)
{
    struct buf out = {0};
    struct json_writer w = json_begin(&out, JSON_GO);
    access_proposal_json(p, &w);
    if (!offline)
        JSON_PUT(&w, "auth_enabled", BOOL(p->connection.cluster.auth_enabled));
    json_finish_line(&w);
    cli_print(&out, stdout);
}

int moat_access_plan(struct cli *cli)
{
    AUTO(access_input_close) struct access_input in = {0};
    AUTO(access_proposal_fini)
    struct access_proposal p = {.file = &in.file,
                                .prune = flag_bool(&cli->flags, "prune"),
                                .strict = flag_bool(&cli->flags, "strict")};
    AUTO(access_file_fini) struct access_file old = {0};
    bool offline = flag_changed(&cli->flags, "against");
    const char *against = flag_string(&cli->flags, "against");
    bool json = false;
    if (cli->args.n != 1)
        return cli_usage_error(cli,
                               "expected one access file, as in: moat access plan access.yaml");
    if (offline && !*against)
        return cli_usage_error(cli, "--against is empty: give the older access file");
    if (strcmp(against, "-") == 0 && strcmp(cli->args.v[0], "-") == 0)
        return cli_usage_error(cli, "only one of the two files can come from standard input");
    if (!cmd_wants_json(cli, &json) || !access_input_open(&in, cli->args.v[0]) ||
        access_input_prove(&in) == 2)
        return 2;
    access_proposal_note_failures(&p, &in.proof);
    if (!(offline ? compare_files(&p, &old, against) : access_propose(&p, cli, false)))
        return 2;
    if (json) {
        print_json(&p, offline);
    } else {
        access_proposal_print(&p);
        print_summary(&p);
        access_print_remarks(&p.refusals, "warning: apply will refuse: ", stderr);
    }
    fflush(stdout);
    if (p.strict && p.refusals.n > 0)
        return cli_fail(1, "`apply --strict` would refuse the file");
    if (!flag_bool(&cli->flags, "no-gain") || access_diff_count(&p.diff, true) == 0)
        return 0;
    return cli_fail(1, "the file gives more access than before, which --no-gain forbids");
}
