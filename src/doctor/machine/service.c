/* The rules about whether a program runs, and runs with its current settings. */
#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/text/fields.h"
#include "doctor/machine/inner.h"
#include "setup/node/host.h"
#include "setup/node/plan.h"
#include "setup/profile/places.h"

#include <sys/stat.h>
#include <unistd.h>

enum { ABOUT_SERVER = 1, ABOUT_SERVICE = 2, ABOUT_FILE = 4 };

struct subject {
    const struct program *p;
    const char *name;
    const char *path;
};

static void append_runuser(struct buf *out, uid_t uid)
{
    char account[256];
    if (uid == geteuid())
        return;
    origin_account(&(struct origin){.uid = uid}, account, sizeof(account));
    buf_append_str(out, "runuser -u ");
    rule_append_shell_word(out, account);
    buf_append_str(out, " -- ");
}

/* `moat init` and `moat join` leave setup.json beside the configuration file. They are the way to
 * move such a member, and to start it without a service, because they renew its client certificate.
 */
static bool append_setup_command(struct buf *out, const struct program *p)
{
    static const struct field fields[] = {
        {"invitation", FIELD_TEXT, offsetof(struct plan, invitation)},
        {"address", FIELD_TEXT, offsetof(struct plan, address)},
        {"behind_nat", FIELD_BOOL, offsetof(struct plan, behind_nat)},
        {"outbound", FIELD_BOOL, offsetof(struct plan, outbound)},
        {NULL}};
    const char *named = program_config_file(p);
    AUTO(mem_free_at) char *config = *named ? origin_path(&p->origin, named) : NULL;
    if (!config || !slice_has_suffix(slice_str(config), SLICE_LIT("/moat.yaml")))
        return false;
    AUTO(mem_free_at) char *dir = os_disk_parent(config);
    AUTO(mem_free_at) char *plan = mem_printf("%s/setup.json", dir);
    AUTO(buf_fini) struct buf text = {0};
    AUTO(arena_fini) struct arena arena = {0};
    struct plan member = {0};
    struct stat st;
    if (stat(plan, &st) != 0 || origin_read(plan, &text) != 0 ||
        fields_read(fields, buf_slice(&text), &arena, &member) != RC_OK)
        return false;
    bool moves = plan_has_lost_address(&member);
    if (!moves && (p->origin.unit || p->origin.manifest))
        return false;
    bool system = strcmp(config, PLACES_SYSTEM_CONFIG) == 0;
    if (!system)
        append_runuser(out, st.st_uid);
    else if (geteuid() != 0)
        buf_append_str(out, "sudo ");
    buf_append_str(out, *member.invitation ? "moat join" : "moat init");
    if (moves)
        buf_printf(out, " --address %s", host_suggest_address(&arena));
    if (!system) {
        buf_append_str(out, " --dir ");
        rule_append_shell_word(out, dir);
    }
    return true;
}

static void append_start(struct buf *out, const struct program *p)
{
    const struct origin *o = &p->origin;
    if (append_setup_command(out, p))
        return;
    if (o->unit) {
        edit_append_systemctl(out, o, "restart");
    } else if (o->manifest) {
        buf_append_str(out, "systemctl restart kubelet");
    } else {
        append_runuser(out, o->uid);
        for (size_t i = 0; i < o->args.n; i++) {
            buf_append_str(out, i ? " " : "");
            rule_append_shell_word(out, o->args.v[i]);
        }
    }
}

char *service_start_command(const struct program *p)
{
    struct buf out = {0};
    /* Without a service, nothing would read the environment file. */
    if (!stranger_runs(p) && (p->origin.unit || !p->origin.env_file))
        append_start(&out, p);
    return finish_text(&out);
}

static bool is_stopped(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct origin *o = &s->p->origin;
    struct buf fix = {0};
    if (o->pid || !s->p->expected)
        return false;
    WORD(w->who, "%s%s", s->name ? "the member " : "",
         s->name   ? s->name
         : o->unit ? o->unit
                   : "the server");
    append_start(&fix, s->p);
    if (o->unit) {
        buf_append_str(&fix, "  # if that fails, see: journalctl -eu ");
        rule_append_shell_word(&fix, o->unit);
    } else if (o->manifest) {
        buf_append_str(&fix, "  # then see: crictl ps -a --name etcd");
    }
    w->fix = finish_text(&fix);
    return true;
}

static bool has_changed(const void *subject, struct rule_values *w)
{
    const struct subject *s = subject;
    const struct origin *o = &s->p->origin;
    struct buf fix = {0};
    struct stat st;
    if (stat(s->path, &st) != 0 ||
        st.st_mtim.tv_sec * 1000000000LL + st.st_mtim.tv_nsec <= program_started_ns(s->p))
        return false;
    if (o->unit)
        edit_append_systemctl(&fix, o, "restart");
    else
        buf_printf(&fix, "stop process %d, and start it again with the same command", (int)o->pid);
    w->fix = finish_text(&fix);
    return true;
}

static const struct diag_rule rules[] = {
    {"server-stopped", is_stopped, "{who} is configured on this machine, but is not running",
     "a member should be running, unless it has left the cluster and its directory is removed",
     "{fix}", ABOUT_SERVER},
    {"service-stopped", is_stopped, "{who} is enabled, but is not running",
     "an enabled service should be running", "{fix}", ABOUT_SERVICE},
    {"config-changed", has_changed,
     "the file has changed since the server started, so the server may be using other settings",
     "a server reads its settings only when it starts", "{fix}", ABOUT_FILE, .warning = true},
};

void service_examine_stopped(struct scan *s, const struct program *p, const char *where,
                             const char *name)
{
    bool server = p->kind == PROGRAM_SERVER;
    where = server || !p->origin.unit ? where : p->origin.unit;
    (void)rule_apply(rules, ARRAY_LEN(rules), server ? ABOUT_SERVER : ABOUT_SERVICE,
                     &(struct subject){p, server ? name : NULL}, where, s->report);
}

void service_examine_file(struct scan *s, const struct program *p, const char *path)
{
    if (path && p->origin.pid)
        (void)rule_apply(rules, ARRAY_LEN(rules), ABOUT_FILE, &(struct subject){p, .path = path},
                         path, s->report);
}
