/* Examines a hub's files as `moat hub check` does. */
#include "ssh/hub/hub.h"
#include "core/base/mem.h"
#include "doctor/machine/inner.h"
#include "ssh/config/findings.h"
#include "ssh/hub/review.h"

#include <stdlib.h>
#include <unistd.h>

#define VALUES_MAX 64u /* of one repeatable switch */

struct hub_files {
    struct sshconf_server_args args;
    const char *options[VALUES_MAX], *ports[VALUES_MAX], *host_keys[VALUES_MAX];
    char *policy;
    char *config;
    struct sshconf_server *server;
    struct permit_policy rules;
    struct permit_survey survey;
};

static void hub_files_fini(struct hub_files *h)
{
    permit_survey_fini(&h->survey);
    permit_policy_fini(&h->rules);
    sshconf_server_free(h->server);
    free(h->policy);
    free(h->config);
}

/* Collect the values of a switch of sshd, as in "-p 22", "-p22" and "-Dep 22". */
static size_t collect(const struct program *p, char letter, const char **out)
{
    const struct origin_words *args = &p->origin.args;
    size_t n = 0;
    for (size_t i = p->first_flag; i < args->n && n < VALUES_MAX; i++) {
        const char *at =
            *args->v[i] == '-' ? args->v[i] + 1 + strspn(args->v[i] + 1, "46Ddeq") : "";
        if (*at == letter && (at[1] || i + 1 < args->n))
            out[n++] = at[1] ? at + 1 : args->v[i + 1];
    }
    return n;
}

/* Returns false if the caller cannot see the files as the hub sees them. */
static bool find_files(const struct program *p, struct hub_files *h)
{
    const char *files[VALUES_MAX];
    size_t n = collect(p, 'f', files);
    const char *config = n > 0 ? files[n - 1] : origin_flag(&p->origin, "config");
    const char *policy = origin_flag(&p->origin, "policy");
    config = config ? config : SSHCONF_SERVER_FILE;
    h->config = strcmp(config, "none") == 0 ? mem_strdup(config) : origin_path(&p->origin, config);
    h->policy = policy ? origin_path(&p->origin, policy) : NULL;
    h->args = (struct sshconf_server_args){.file = h->config,
                                           .options = h->options,
                                           .n_options = collect(p, 'o', h->options),
                                           .ports = h->ports,
                                           .n_ports = collect(p, 'p', h->ports),
                                           .host_keys = h->host_keys,
                                           .n_host_keys = collect(p, 'h', h->host_keys),
                                           .strict = origin_flag(&p->origin, "strict-openssh")};
    if (n == 0 && !origin_flag(&p->origin, "config") && h->config && access(h->config, F_OK) != 0)
        h->args.file = NULL;
    return h->config && (!policy || h->policy) && (geteuid() == 0 || geteuid() == p->origin.uid);
}

static void review(struct scan *s, const struct program *p, struct hub_files *h)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(sshconf_notes_fini) struct sshconf_notes faults = {0};
    struct err why = {0};
    char account[256];
    if (sshconf_server_read(&h->args, &files, &h->server, &why) != RC_OK)
        sshconf_server_faults(&h->args, &faults);
    else if (!h->policy || permit_policy_read(&files, h->policy, &h->rules, &why) == RC_OK)
        (void)!hub_check_host_keys(h->server, &why);
    if (why.rc != RC_OK) {
        if (!faults.first)
            sshconf_note(&faults, SSHCONF_DEAD, (struct sshconf_at){h->config}, "%s", why.text);
        sshconf_findings_add(&faults, s->report);
        return;
    }
    origin_account(&p->origin, account, sizeof(account));
    bool all = p->origin.uid == 0;
    permit_survey_init(&h->survey, &h->rules, h->args.strict);
    hub_review_add_accounts(&h->survey, h->server, all ? NULL : account,
                            (struct permit_attempt){0});
    permit_survey_predict(&h->survey);
    hub_review_finish(&h->survey, h->server);
    sshconf_findings_add(&h->server->notes, s->report);
    sshconf_findings_add(&h->survey.notes, s->report);
}

void hub_examine(struct scan *s, const struct program *p)
{
    AUTO(hub_files_fini) struct hub_files h = {0};
    if (!find_files(p, &h)) {
        rule_report_skipped(s->report, "the hub", USE_SUDO);
        return;
    }
    review(s, p, &h);
    rule_report_checked(s->report, "the hub's configuration, policy and keys (%s)", h.config);
}
