#include "doctor/machine/local_member.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "doctor/machine/settings.h"
#include "server/datadir/datadir.h"

#include <glob.h>
#include <stdlib.h>
#include <unistd.h>

#define USUAL_DATA_DIRS "/var/lib/{moat,etcd,etcd/*}"

/* In order of preference. After an import, a machine has both etcd's data and moat's. */
enum contents { CONTENTS_NONE, CONTENTS_UNUSABLE, CONTENTS_MOAT };

struct search {
    const char *data_dir; /* "" means any */
    const char *wal_dir;
    struct local_member *out;
    enum contents contents; /* of out->data_dir */
    const char *rival;      /* another directory with the same kind of contents, or NULL */
};

static const char *keep(struct local_member *m, const char *text)
{
    return arena_string(&m->arena, slice_str(text ? text : ""));
}

static enum contents contents_of(const char *data_dir, const char *wal_dir)
{
    AUTO(datadir_fini) struct datadir d = {0};
    if (datadir_find(data_dir, wal_dir, &d, &(struct err){0}) != RC_OK)
        return CONTENTS_UNUSABLE;
    return d.fresh ? CONTENTS_NONE : CONTENTS_MOAT;
}

/* p is NULL for a directory that no configuration names. */
static void consider(struct search *s, const char *data_dir, const char *wal_dir,
                     const struct program *p)
{
    struct local_member *m = s->out;
    wal_dir = *s->wal_dir ? s->wal_dir : wal_dir;
    if ((*s->data_dir && !os_disk_is_same_file(data_dir, s->data_dir)) ||
        (*m->data_dir && os_disk_is_same_file(data_dir, m->data_dir)))
        return;
    enum contents contents = contents_of(data_dir, wal_dir);
    if (contents == CONTENTS_MOAT && s->contents == CONTENTS_MOAT)
        s->rival = keep(m, data_dir);
    if (contents <= s->contents)
        return;
    AUTO(mem_free_at) char *start = p ? service_start_command(p) : NULL;
    s->contents = contents;
    m->data_dir = keep(m, data_dir);
    m->wal_dir = keep(m, wal_dir);
    m->unit = keep(m, p ? p->origin.unit : NULL);
    m->start = keep(m, start);
}

static void consider_program(struct search *s, const struct program *p)
{
    struct conf conf;
    if (p->kind != PROGRAM_SERVER || settings_load(p, &conf, &(struct err){0}) != RC_OK)
        return;
    AUTO(mem_free_at) char *data_dir = origin_path(&p->origin, conf.data_dir);
    AUTO(mem_free_at) char *wal_dir = *conf.wal_dir ? origin_path(&p->origin, conf.wal_dir) : NULL;
    if (data_dir)
        consider(s, data_dir, wal_dir ? wal_dir : "", p);
    conf_fini(&conf);
}

/* A member of kubeadm is stopped by moving its manifest away, which leaves only its data. */
static void consider_usual_dirs(struct search *s)
{
    glob_t found = {0};
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread */
    (void)glob(USUAL_DATA_DIRS, GLOB_BRACE | GLOB_ONLYDIR, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        consider(s, found.gl_pathv[i], "", NULL);
    globfree(&found);
}

static void forget_programs(struct scan *scan)
{
    for (size_t i = 0; i < scan->program_count; i++)
        origin_fini(&scan->programs[i].origin);
    free(scan->programs);
}

static enum rc check_data(struct local_member *m, struct err *err)
{
    AUTO(datadir_fini) struct datadir d = {0};
    if (layout_is_convertible(m->data_dir) && !layout_was_swapped(m->data_dir))
        return err_set(err, RC_FOREIGN,
                       "%s has etcd's data, which moat has not taken over: put etcd back on every "
                       "member, and follow etcd's own disaster recovery",
                       m->data_dir);
    enum rc rc = datadir_find(m->data_dir, m->wal_dir, &d, err);
    m->db = keep(m, d.db);
    return rc;
}

enum rc local_member_find(const char *data_dir, const char *wal_dir, struct local_member *out,
                          struct err *err)
{
    AUTO(rule_report_fini) struct rule_report unused = {0};
    const struct machine_options opt = {.data_dir = data_dir, .wal_dir = wal_dir, .envp = environ};
    struct scan scan = {.opt = &opt, .report = &unused};
    struct search s = {data_dir, wal_dir, out};
    *out = (struct local_member){.data_dir = "", .wal_dir = "", .unit = "", .start = ""};
    units_add_enabled(&scan);
    configs_add_usual(&scan);
    for (size_t i = 0; i < scan.program_count; i++)
        consider_program(&s, &scan.programs[i]);
    forget_programs(&scan);
    if (s.contents == CONTENTS_NONE && *data_dir) {
        out->data_dir = data_dir;
        out->wal_dir = wal_dir;
    } else if (s.contents == CONTENTS_NONE) {
        consider_usual_dirs(&s);
    }
    if (s.rival)
        return err_set(err, RC_EXISTS,
                       "both %s and %s have a member's data: choose one with --data-dir",
                       out->data_dir, s.rival);
    if (!*out->data_dir)
        return err_set(err, RC_NOT_FOUND,
                       "found no member with data on this machine: %sspecify its --data-dir",
                       geteuid() == 0 ? "" : "run the command as root, or ");
    return check_data(out, err);
}

bool local_member_find_switched(struct local_member *out)
{
    struct scan scan = {0};
    bool found = false;
    units_add_enabled(&scan);
    for (size_t i = 0; i < scan.program_count && !found; i++) {
        const struct program *p = &scan.programs[i];
        struct search s = {"", "", out};
        out->data_dir = "";
        if (p->as_etcd)
            consider_program(&s, p);
        found =
            s.contents == CONTENTS_MOAT || (s.contents != CONTENTS_NONE && !p->origin.real_etcd);
    }
    forget_programs(&scan);
    return found;
}

void local_member_fini(struct local_member *m)
{
    arena_fini(&m->arena);
}
