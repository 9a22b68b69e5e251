/* Examines a hub's files as `moat hub check` does, and surveys this machine's hubs. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/disk.h"
#include "doctor/machine/inner.h"
#include "ssh/config/findings.h"
#include "ssh/enrol/store.h"
#include "ssh/hub/inquiry.h"

#include <stdlib.h>
#include <unistd.h>

#define VALUES_MAX 64u /* of one repeatable switch */

struct hub_files {
    struct hub_inquiry q;
    const char *options[VALUES_MAX], *ports[VALUES_MAX], *host_keys[VALUES_MAX];
    char *policy, *config, *state_dir, *control;
    char account[256];
};

static void hub_files_fini(struct hub_files *h)
{
    hub_inquiry_fini(&h->q);
    free(h->state_dir);
    free(h->control);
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

static void find_state(const struct origin *o, struct hub_files *h)
{
    const char *state_dir = origin_flag(o, "state-dir");
    const char *control = origin_flag(o, "control");
    h->q.opt.state_dir = h->state_dir = state_dir ? origin_path(o, state_dir) : NULL;
    h->q.opt.control = h->control = control ? origin_path(o, control) : NULL;
    hub_options_complete(&h->q.opt);
    state_dir = h->q.opt.state_dir;
    hub_options_use_alternate_paths(&h->q.opt); /* of a second hub with the same configuration */
    if (!hub_admin_finds_hub(h->q.opt.control)) {
        h->q.opt.state_dir = state_dir;
        h->q.opt.control = h->control;
        hub_options_complete(&h->q.opt);
    }
    origin_account(o, h->account, sizeof(h->account));
    h->q.account = o->uid == 0 ? NULL : h->account;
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
    h->q.opt.args =
        (struct sshconf_server_args){.file = h->config,
                                     .options = h->options,
                                     .n_options = collect(p, 'o', h->options),
                                     .ports = h->ports,
                                     .n_ports = collect(p, 'p', h->ports),
                                     .host_keys = h->host_keys,
                                     .n_host_keys = collect(p, 'h', h->host_keys),
                                     .surveys = true,
                                     .strict = origin_flag(&p->origin, "strict-openssh")};
    if (n == 0 && !origin_flag(&p->origin, "config") && h->config && access(h->config, F_OK) != 0)
        h->q.opt.args.file = NULL;
    find_state(&p->origin, h);
    return h->config && (!policy || h->policy) && (geteuid() == 0 || geteuid() == p->origin.uid);
}

static void review(struct scan *s, struct hub_files *h)
{
    AUTO(sshconf_files_fini) struct sshconf_files files = {0};
    AUTO(sshconf_notes_fini) struct sshconf_notes faults = {0};
    struct err why = {0};
    if (sshconf_server_read(&h->q.opt.args, &files, &h->q.server, &why) != RC_OK)
        sshconf_server_faults(&h->q.opt.args, &faults);
    else if (!h->policy || permit_policy_read(&files, h->policy, &h->q.policy, &why) == RC_OK)
        (void)!hub_check_host_keys(h->q.server, &why);
    if (why.rc != RC_OK) {
        if (!faults.first)
            sshconf_note(&faults, SSHCONF_DEAD, (struct sshconf_at){h->config}, "%s", why.text);
        sshconf_findings_add(&faults, s->report);
        return;
    }
    permit_survey_init(&h->q.survey, &h->q.policy, h->q.opt.args.strict);
    hub_review_add_accounts(&h->q.survey, h->q.server, h->q.account, (struct permit_attempt){0});
    permit_survey_predict(&h->q.survey);
    hub_review_finish(&h->q.survey, h->q.server);
    sshconf_findings_add(&h->q.server->notes, s->report);
    sshconf_findings_add(&h->q.survey.notes, s->report);
}

/* Returns false if the hub does not answer. */
static bool find_duplicates(struct scan *s, const struct hub_options *opt)
{
    static const struct diag_rule rule = {
        "hub-key-duplicated", .rule = "each machine needs its own key", .warning = true};
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf lines = {0};
    if (hub_admin_request(opt->control, "duplicates", NULL, &lines, &(struct err){0}) != RC_OK)
        return false;
    for (struct slice rest = buf_slice(&lines); rest.n > 0;) {
        char addresses[ERR_TEXT_MAX];
        const char *name = arena_string(&arena, slice_take_until(&rest, '\t'));
        const char *guest = strchr(name, '/');
        text_show(slice_take_until(&rest, '\n'), addresses, sizeof(addresses));
        AUTO(mem_free_at)
        char *fix =
            guest ? edit_shell("moat share --with %s --replace  # on the sharing device", guest + 1)
                  : edit_shell("moat hub invite %s --replace --control %s  # join on one machine, "
                               "and invite the other under a new name",
                               name, opt->control);
        rule_report_add(
            s->report, &rule, opt->state_dir,
            arena_printf(&arena, "two machines use the key of %s, from %s", name, addresses), fix);
    }
    return true;
}

void hub_examine(struct scan *s, const struct program *p)
{
    AUTO(hub_files_fini) struct hub_files h = {0};
    if (!find_files(p, &h)) {
        rule_report_skipped(s->report, "the hub", USE_SUDO);
        scan_found(s, "Hub", "belongs to another user; run `sudo moat status`", false);
        return;
    }
    AUTO(hub_options_fini) struct hub_options usual = {0};
    hub_options_complete(&usual);
    s->has_default_hub |= os_disk_is_same_file(usual.state_dir, h.q.opt.state_dir);
    review(s, &h);
    bool answers = find_duplicates(s, &h.q.opt);
    scan_found(s, "Hub",
               answers         ? "running"
               : p->origin.pid ? "does not report its state"
                               : "stopped",
               answers);
    rule_report_checked(s->report, "the hub's configuration, policy and keys (%s)", h.config);
}

void hub_examine_stopped(struct scan *s)
{
    static const struct diag_rule rule = {"hub-stopped", .rule = "devices need a running hub",
                                          .warning = true};
    AUTO(hub_options_fini) struct hub_options opt = {0};
    AUTO(enrol_store_close) struct enrol_store store = {.dir = -1};
    hub_options_complete(&opt);
    if (s->has_default_hub || hub_admin_finds_hub(opt.control) || !hub_options_use_enrolled(&opt) ||
        enrol_store_open(&store, opt.args.enrolled, NULL) != RC_OK || store.records.n == 0)
        return;
    AUTO(mem_free_at)
    char *fix = edit_shell(!opt.args.file ? "moat hub"
                           : !opt.policy  ? "moat hub -f %s --state-dir %s"
                           : units_are_managed()
                               ? "systemctl enable --now moat-hub.service"
                               : "moat hub -f %s --state-dir %s --policy=%s -oPidFile=%s/pid",
                           opt.args.file, opt.state_dir, opt.policy, opt.state_dir);
    rule_report_add(s->report, &rule, opt.state_dir, "the hub has devices, but is stopped", fix);
    scan_found(s, "Hub", "stopped", true);
    s->out->service_count++;
}

struct hub_scan {
    struct scan scan;
    void (*visit)(void *arg, struct hub_inquiry *hub);
    void *arg;
    const char *visited; /* the default hub's state directory, or NULL */
};

static void survey_program(struct scan *s, const struct program *p)
{
    AUTO(hub_files_fini) struct hub_files h = {.q.checks = !p->origin.pid};
    const struct hub_scan *all = CONTAINER_OF(s, struct hub_scan, scan);
    if (!find_files(p, &h) || (p->origin.pid && !hub_admin_finds_hub(h.q.opt.control))) {
        err_set(&h.q.err, RC_PERMISSION,
                "cannot query a hub of the user %s; run \"moat hub who-can\" as that user, with "
                "the hub's -f or --state-dir",
                h.account);
    } else if (os_disk_is_same_file(all->visited, h.q.opt.state_dir)) {
        return;
    } else {
        h.q.opt.policy = p->origin.pid ? NULL : h.policy; /* a running hub reports its policy */
        (void)!hub_inquiry_load(&h.q, false, (struct slice){0}, NULL);
    }
    all->visit(all->arg, &h.q);
}

void machine_survey_hubs(void (*visit)(void *arg, struct hub_inquiry *hub), void *arg)
{
    AUTO(rule_report_fini) struct rule_report unused = {0};
    AUTO(hub_inquiry_fini) struct hub_inquiry usual = {0};
    struct hub_scan all = {{.report = &unused}, visit, arg};
    hub_options_complete(&usual.opt);
    usual.checks = !hub_admin_finds_hub(usual.opt.control);
    if (!usual.checks || hub_options_use_enrolled(&usual.opt)) {
        (void)!hub_inquiry_load(&usual, false, (struct slice){0}, NULL);
        visit(arg, &usual);
        all.visited = usual.opt.state_dir;
    }
    programs_add_running(&all.scan);
    units_add_enabled(&all.scan);
    for (size_t i = 0; i < all.scan.program_count; i++) {
        struct program *p = &all.scan.programs[i];
        if (!p->origin.cwd) /* only root can see it; the control socket confirms this guess */
            p->origin.cwd = ".";
        if (p->kind == PROGRAM_HUB)
            stranger_examine(&all.scan, p, survey_program);
        origin_fini(&p->origin);
    }
    free(all.scan.programs);
}
