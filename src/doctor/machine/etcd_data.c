/* Finds the data of an etcd on this machine, whether or not that etcd is running. */
#include "core/base/mem.h"
#include "doctor/machine/settings.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define USUAL_DATA "/var/lib/etcd/{,*/}member"
#define USUAL_SETTINGS                                                                             \
    "{/{etc,lib,usr/lib}/systemd/system/{,*.wants/}etcd*.service,"                                 \
    "/etc/{default/etcd,sysconfig/etcd,etcd.env,etcd/*.{conf,env,yml,yaml}}}"

static void for_each_match(const char *pattern, void (*check)(const char *path, struct err *found),
                           struct err *found)
{
    glob_t paths = {0};
    (void)glob(pattern, GLOB_BRACE, NULL, &paths); /* NOLINT(concurrency-mt-unsafe): one thread */
    for (size_t i = 0; i < paths.gl_pathc; i++)
        check(paths.gl_pathv[i], found);
    globfree(&paths);
}

static void check_data(const char *member, struct err *found)
{
    if (member && access(member, F_OK) == 0)
        err_set(found, RC_FOREIGN, "etcd has data in %s", member);
}

static void check_program(struct program *p, struct err *found)
{
    AUTO(conf_fini) struct conf conf = {0};
    p->origin.real_etcd = true; /* also if a shell starts it, as on RHEL */
    if (settings_load(p, &conf, &(struct err){0}) != RC_OK)
        return;
    AUTO(mem_free_at) char *named = mem_printf("%s/member", conf.data_dir);
    AUTO(mem_free_at) char *member = origin_path(&p->origin, named);
    check_data(member, found);
}

static void check_settings(const char *path, struct err *found)
{
    AUTO(buf_fini) struct buf variables = {0};
    struct program p = {0};
    if (!strstr(path, ".service") || !unit_read(strrchr(path, '/') + 1, &p)) {
        origin_init(&p.origin);
        if (strstr(path, ".yml") || strstr(path, ".yaml"))
            buf_printf(&variables, "ETCD_CONFIG_FILE=%s", path);
        else
            (void)origin_read(path, &variables);
        p.origin.cwd = NULL; /* not the caller's */
        origin_append_variables(&p.origin, &p.origin.env, buf_slice(&variables));
    }
    check_program(&p, found);
    origin_fini(&p.origin);
}

void machine_find_etcd_data(struct err *found)
{
    AUTO(rule_report_fini) struct rule_report unused = {0};
    struct scan s = {.report = &unused};
    for_each_match(USUAL_DATA, check_data, found);
    for_each_match(USUAL_SETTINGS, check_settings, found);
    configs_add_manifest(&s);
    programs_add_running(&s);
    for (size_t i = 0; i < s.program_count; i++) {
        char account[LOGIN_NAME_MAX]; /* moat's account must not choose files for root to parse */
        origin_account(&s.programs[i].origin, account, sizeof(account));
        if (s.programs[i].as_etcd && !stranger_runs(&s.programs[i]) && strcmp(account, "moat") != 0)
            check_program(&s.programs[i], found);
        origin_fini(&s.programs[i].origin);
    }
    free(s.programs);
}
