#include "doctor/machine/machine.h"

#include "core/base/mem.h"
#include "doctor/machine/inner.h"
#include "etcd/conf/source.h"
#include "setup/profile/profile.h"

#include <glob.h>
#include <stdlib.h>

/* A disabled etcd may be about to be switched, unless this machine has become a client. */
static bool is_unused(const struct program *p)
{
    AUTO(profile_fini) struct profile client = {0};
    return units_are_managed() && p->origin.unit && !p->origin.pid && !p->expected &&
           (!p->origin.real_etcd || profile_read(&client, NULL, NULL) == RC_OK);
}

static void announce(const struct scan *s, const struct program *p)
{
    static const char *const steps[] = {[PROGRAM_SERVER] = "this machine's server and its sshd",
                                        [PROGRAM_HUB] = "the hub",
                                        [PROGRAM_TUNNEL] = "the tunnel",
                                        [PROGRAM_ATTENDANT] = NULL};
    if (s->observer && steps[p->kind])
        s->observer->begins(s->observer->arg, steps[p->kind]);
    if (p->kind == PROGRAM_V2_PROXY || p->kind == PROGRAM_GRPC_PROXY || p->kind == PROGRAM_GATEWAY)
        scan_found(s, "Proxy", p->origin.pid ? "running" : "stopped", true);
}

static void examine_program(struct scan *s, const struct program *p)
{
    if (is_unused(p)) {
        rule_report_skipped(s->report, p->origin.unit, "the service is disabled and stopped");
        return;
    }
    announce(s, p);
    s->out->service_count += p->kind != PROGRAM_SERVER && p->kind != PROGRAM_ATTENDANT;
    if (p->kind == PROGRAM_SERVER || p->kind == PROGRAM_V2_PROXY) {
        server_examine(s, p);
        return;
    }
    if (p->kind == PROGRAM_GRPC_PROXY)
        grpc_proxy_examine(s, p);
    else if (p->kind == PROGRAM_HUB)
        hub_examine(s, p);
    else if (p->kind == PROGRAM_TUNNEL)
        ssh_examine_tunnel(s, p);
    if (p->origin.unit)
        service_examine_stopped(s, p, p->origin.unit, NULL);
}

/* A running server or a service that uses the file knows its account and directory. */
static void examine_file(struct scan *s, const char *path)
{
    AUTO(mem_free_at) char *wanted = realpath(path, NULL);
    for (size_t i = 0; wanted && i < s->program_count; i++) {
        const struct program *p = &s->programs[i];
        AUTO(mem_free_at) char *file = origin_path(&p->origin, program_config_file(p));
        AUTO(mem_free_at) char *real = file ? realpath(file, NULL) : NULL;
        if (real && strcmp(real, wanted) == 0) {
            stranger_examine(s, p, server_examine);
            return;
        }
    }
    size_t at = s->program_count;
    configs_add_file(s, path, false);
    if (at < s->program_count)
        server_examine(s, &s->programs[at]);
}

static void examine_data_dir(struct scan *s)
{
    configs_add_usual(s);
    for (size_t i = 0; i < s->program_count; i++)
        if (s->programs[i].kind == PROGRAM_SERVER)
            stranger_examine(s, &s->programs[i], server_examine);
    if (s->out->switch_count == 0)
        (void)switch_check_dir(s, s->opt->data_dir, s->opt->wal_dir);
}

/* An etcd that was started by hand and has stopped leaves only its data. */
static void examine_usual_data_dirs(struct scan *s)
{
    glob_t found = {0};
    for (size_t i = 0; i < s->out->server_count; i++)
        if (s->out->servers[i].running)
            return;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread */
    (void)glob("/var/lib/etcd{,/*}", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && s->out->switch_count == 0; i++)
        (void)switch_check_dir(s, found.gl_pathv[i], "");
    globfree(&found);
}

void machine_examine(const struct machine_options *opt, struct machine *out,
                     struct rule_report *report)
{
    machine_observe(opt, NULL, out, report);
}

void machine_observe(const struct machine_options *opt, const struct machine_observer *observer,
                     struct machine *out, struct rule_report *report)
{
    struct scan s = {.opt = opt, .observer = observer, .report = report, .out = out};
    *out = (struct machine){0};
    programs_add_running(&s);
    units_add_enabled(&s);
    if (opt->config_file) {
        examine_file(&s, opt->config_file);
    } else if (opt->data_dir) {
        examine_data_dir(&s);
    } else {
        configs_add_usual(&s);
        sandbox_examine_units(&s); /* first, because a restart helps only after this fix */
        for (size_t i = 0; i < s.program_count; i++)
            stranger_examine(&s, &s.programs[i], examine_program);
        examine_usual_data_dirs(&s);
        hub_examine_stopped(&s);
        enrolment_examine(&s);
    }
    for (size_t i = 0; i < s.program_count; i++)
        origin_fini(&s.programs[i].origin);
    free(s.programs);
}

void machine_fini(struct machine *m)
{
    free(m->note);
    for (size_t i = 0; i < m->server_count; i++) {
        struct machine_server *s = &m->servers[i];
        free(s->name);
        free(s->where);
        free(s->start);
        free(s->client_urls);
        free(s->peer_urls);
        free(s->initial_cluster);
        free(s->cacert);
        free(s->cert);
        free(s->key);
    }
    for (size_t i = 0; i < m->switch_count; i++) {
        free(m->switches[i].data_dir);
        conf_notes_fini(&m->switches[i].differences);
    }
    free(m->switches);
    free(m->servers);
    *m = (struct machine){0};
}
