#include "ssh/hub/inquiry.h"

#include <stdio.h>

/* If a hub is running, ask it for the settings that the command line does not give. */
static void ask_hub(struct hub_inquiry *q, bool hub_is_expected)
{
    struct sshconf_server_args *args = &q->opt.args;
    struct err err = {0};
    enum rc rc = hub_admin_settings(q->opt.control, &q->opt.arena, &q->running, &err);
    /* RC_INVALID means that a hub is running, but its version is too old for this request. */
    q->hub_runs = rc == RC_OK || rc == RC_INVALID;
    if (!q->hub_runs)
        (void)hub_options_use_enrolled(&q->opt);
    if (rc == RC_INVALID && !q->opt.policy)
        fputs("The running hub is too old to report its policy. If it uses a policy file, add "
              "--policy.\n",
              stderr);
    else if (!q->hub_runs && (rc != RC_NOT_FOUND || hub_is_expected))
        fprintf(stderr,
                "Cannot query the running hub, so only its configuration files are used: %s\n",
                err.text);
    else if (!q->hub_runs && !q->opt.policy && !q->checks && !args->strict)
        fprintf(stderr,
                "No hub is running at %s, and no policy was given. If the hub uses a policy file, "
                "add --policy.\n",
                q->opt.control);
    if (rc != RC_OK)
        return;
    struct sshconf_server_args merged = q->running.args;
    const char **all =
        arena_alloc(&q->opt.arena, (args->n_options + merged.n_options + 1) * sizeof(*all));
    /* Put our own -o options before the running hub's, because the first value of a keyword
     * wins. */
    for (size_t i = 0; i < args->n_options + merged.n_options; i++)
        all[i] = i < args->n_options ? args->options[i] : merged.options[i - args->n_options];
    merged.options = all;
    merged.n_options += args->n_options;
    merged.file = args->file ? args->file : merged.file;
    merged.strict = merged.strict || args->strict;
    *args = merged;
}

static enum rc load_policy(struct hub_inquiry *q, struct sshconf_files *files)
{
    const struct hub_settings *hub = &q->running;
    const char *path = q->opt.policy ? q->opt.policy : hub->policy;
    if (!path)
        return RC_OK;
    if (!q->opt.policy && !q->checks)
        return permit_policy_parse(path, hub->policy_text, &q->policy, &q->err);
    enum rc rc = permit_policy_read(files, path, &q->policy, &q->err);
    if (rc == RC_OK && q->hub_runs && !q->checks && !slice_eq(q->policy.text, hub->policy_text))
        fprintf(stderr,
                "The result is based on %s, which differs from the running hub's policy. To use "
                "the running hub's policy, omit --policy.\n",
                path);
    return rc;
}

static void add_held(struct hub_inquiry *q)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct permit_endpoint *all = NULL;
    struct err err = {0};
    size_t n = 0;
    enum rc rc = hub_admin_endpoints(q->opt.control, &arena, &all, &n, &err);
    if (rc != RC_OK)
        fprintf(stderr,
                "Cannot query the running hub, so only its configuration files are used: %s\n",
                err.text);
    q->survey.hub_runs = rc == RC_OK;
    for (size_t i = 0; i < n; i++)
        permit_survey_add_held(&q->survey, &all[i]);
}

enum rc hub_inquiry_load(struct hub_inquiry *q, bool hub_is_expected, struct slice certificate,
                         const char *from)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    ask_hub(q, hub_is_expected);
    if (q->running.state_dir)
        q->opt.state_dir = q->running.state_dir;
    hub_options_complete(&q->opt);
    struct sshconf_server_args args = q->opt.args;
    args.enrolled = q->omits_enrolled ? NULL : args.enrolled;
    args.surveys = true;
    enum rc rc = sshconf_server_read(&args, &files, &q->server, &q->err);
    q->config_is_bad = rc != RC_OK;
    if (rc == RC_OK)
        rc = load_policy(q, &files);
    if (rc != RC_OK)
        return rc;
    permit_survey_init(&q->survey, &q->policy, q->opt.args.strict);
    hub_review_add_accounts(&q->survey, q->server, q->account,
                            (struct permit_attempt){.key.blob = certificate, .address = from});
    if (q->hub_runs)
        add_held(q);
    permit_survey_predict(&q->survey);
    return RC_OK;
}

void hub_inquiry_fini(struct hub_inquiry *q)
{
    permit_survey_fini(&q->survey);
    permit_policy_fini(&q->policy);
    sshconf_server_free(q->server);
    hub_options_fini(&q->opt);
}
