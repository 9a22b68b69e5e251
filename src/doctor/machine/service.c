/* The rules about whether a program runs, and runs with its current settings. */
#include "core/base/mem.h"
#include "doctor/machine/inner.h"

#include <sys/stat.h>
#include <unistd.h>

enum { ABOUT_SERVER = 1, ABOUT_SERVICE = 2, ABOUT_FILE = 4 };

struct subject {
    const struct program *p;
    const char *name;
    const char *path;
};

static char *finish(struct buf *text)
{
    buf_append_u8(text, '\0');
    return (char *)text->p;
}

static void append_command(struct buf *out, const struct origin *o)
{
    char account[256];
    origin_account(o, account, sizeof(account));
    if (o->uid != geteuid()) {
        buf_append_str(out, "runuser -u ");
        rule_append_shell_word(out, account);
        buf_append_str(out, " -- ");
    }
    for (size_t i = 0; i < o->args.n; i++) {
        buf_append_str(out, i ? " " : "");
        rule_append_shell_word(out, o->args.v[i]);
    }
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
    if (o->unit) {
        edit_append_systemctl(&fix, o, "restart");
        buf_append_str(&fix, "  # if that fails, see: journalctl -eu ");
        rule_append_shell_word(&fix, o->unit);
    } else if (o->manifest) {
        buf_append_str(&fix, "systemctl restart kubelet  # then see: crictl ps -a --name etcd");
    } else {
        append_command(&fix, o);
    }
    w->fix = finish(&fix);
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
    w->fix = finish(&fix);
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
