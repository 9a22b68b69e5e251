/* Recognizes moat's and etcd's programs, and finds those that are running. */
#include "core/base/mem.h"
#include "core/os/account.h"
#include "core/os/dir_names.h"
#include "core/os/disk.h"
#include "core/os/process.h"
#include "doctor/machine/inner.h"
#include "ssh/client/status.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#define STAT_START_FIELD 20 /* of /proc/PID/stat, counted from the end of the program's name */

static const char *base_name(const char *path)
{
    return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

static const char *word_at(const struct program *p, size_t i)
{
    return i < p->origin.args.n ? p->origin.args.v[i] : "";
}

/* "etcd", or a name with a version such as "etcd-3.5". */
static bool is_named_etcd(const char *name)
{
    return strncmp(name, "etcd", 4) == 0 && name[4 + strspn(name + 4, "-v.0123456789")] == '\0';
}

void program_classify(struct program *p)
{
    static const struct {
        const char *command, *subcommand; /* NULL: only flags follow; "": anything follows */
        enum program_kind kind;
    } commands[] = {
        {"server", NULL, PROGRAM_SERVER},     {"proxy", NULL, PROGRAM_V2_PROXY},
        {"hub", NULL, PROGRAM_HUB},           {"grpc-proxy", "start", PROGRAM_GRPC_PROXY},
        {"tunnel", "", PROGRAM_TUNNEL},       {"gateway", "start", PROGRAM_GATEWAY},
        {"init", "", PROGRAM_ATTENDANT},      {"invite", "", PROGRAM_ATTENDANT},
        {"pki", "attend", PROGRAM_ATTENDANT},
    };
    const char *name = base_name(word_at(p, 0));
    const char *next = word_at(p, 2);
    p->as_etcd = is_named_etcd(name);
    p->kind = PROGRAM_OTHER;
    if (p->as_etcd && (!*word_at(p, 1) || *word_at(p, 1) == '-')) {
        p->kind = PROGRAM_SERVER;
        p->first_flag = 1;
    }
    for (size_t i = 0; i < ARRAY_LEN(commands) && (p->as_etcd || !strncmp(name, "moat", 4)); i++) {
        const char *sub = commands[i].subcommand;
        if (strcmp(word_at(p, 1), commands[i].command) != 0 ||
            (sub ? *sub && strcmp(next, sub) != 0 : *next && *next != '-'))
            continue;
        p->kind = commands[i].kind;
        p->first_flag = sub && *sub ? 3 : 2;
    }
}

const char *program_config_file(const struct program *p)
{
    const char *file = origin_flag(&p->origin, "config-file");
    file = file && *file ? file : origin_variable(&p->origin.env, SLICE_LIT("ETCD_CONFIG_FILE"));
    return file ? file : "";
}

static bool has_same_flags(const struct program *a, const struct program *b)
{
    size_t i = 1;
    while (i < a->origin.args.n && strcmp(word_at(a, i), word_at(b, i)) == 0)
        i++;
    return i == a->origin.args.n && i == b->origin.args.n;
}

/* Running servers can differ in their environment or directory alone. A hub has several processes
 * with one command line. */
static bool is_same_program(const struct program *known, const struct program *p)
{
    const struct origin *a = &known->origin;
    const struct origin *b = &p->origin;
    if (known->kind != p->kind || (b->pid && p->kind != PROGRAM_HUB))
        return false;
    if (a->unit && b->unit && strcmp(a->unit, b->unit) == 0)
        return true;
    if (!*program_config_file(p))
        return has_same_flags(known, p);
    AUTO(mem_free_at) char *file = origin_path(a, program_config_file(known));
    AUTO(mem_free_at) char *other = origin_path(b, program_config_file(p));
    return os_disk_is_same_file(file, other) || (file && other && strcmp(file, other) == 0);
}

void program_add(struct scan *s, struct program *p)
{
    bool wanted = p->kind != PROGRAM_OTHER && s->program_count < PROGRAMS_MAX;
    for (size_t i = 0; wanted && i < s->program_count; i++) {
        wanted = !is_same_program(&s->programs[i], p);
        if (!wanted && p->kind == PROGRAM_HUB && p->origin.uid == 0)
            s->programs[i].origin.uid = 0; /* root started it, and one process has stayed root */
    }
    if (!wanted) {
        origin_fini(&p->origin);
        return;
    }
    s->programs = mem_realloc(s->programs, (s->program_count + 1) * sizeof(*s->programs));
    s->programs[s->program_count++] = *p;
}

/* ---- Processes ---- */

/* Only root may look at another account's namespaces. But the files in /proc/PID/net have the same
 * inode numbers for all processes of one network namespace, and only for those. */
static bool shares_network(pid_t pid)
{
    static const char *const names[] = {"ns/net", "net/dev"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        AUTO(mem_free_at) char *path = mem_printf("/proc/%d/%s", (int)pid, names[i]);
        AUTO(mem_free_at) char *own = mem_printf("/proc/self/%s", names[i]);
        struct stat theirs;
        struct stat ours;
        if (stat(path, &theirs) == 0 && stat(own, &ours) == 0)
            return theirs.st_ino == ours.st_ino;
    }
    return false;
}

static bool may_be_ours(pid_t pid)
{
    AUTO(mem_free_at) char *path = mem_printf("/proc/%d/cmdline", (int)pid);
    AUTO(buf_fini) struct buf text = {0};
    (void)origin_read(path, &text);
    buf_append_u8(&text, '\0');
    const char *name = base_name((const char *)text.p);
    return is_named_etcd(name) || strncmp(name, "moat", 4) == 0;
}

static bool runs_moat(const struct program *p)
{
    AUTO(mem_free_at) char *exe = mem_printf("/proc/%d/exe", (int)p->origin.pid);
    char target[PATH_MAX] = "";
    return process_is_own_program(exe) || (readlink(exe, target, sizeof(target) - 1) > 0 &&
                                           !strncmp(base_name(target), "moat", 4));
}

/* Any user can start such a program under the name etcd, and it then runs as root. */
static bool is_set_id(pid_t pid)
{
    AUTO(mem_free_at) char *exe = mem_printf("/proc/%d/exe", (int)pid);
    struct stat st;
    return stat(exe, &st) == 0 && st.st_mode & S_ISUID;
}

/* Without systemd, these commands run a tunnel in the foreground. */
static bool runs_joined_tunnel(const struct program *p)
{
    const char *runtime = origin_variable(&p->origin.env, SLICE_LIT("XDG_RUNTIME_DIR"));
    AUTO(mem_free_at) char *control = tunnel_status_socket(p->origin.pid, p->origin.uid, runtime);
    return control && (strcmp(word_at(p, 1), "join") == 0 || strcmp(word_at(p, 1), "share") == 0);
}

void programs_add_running(struct scan *s)
{
    DIR *proc = opendir("/proc");
    if (!proc) {
        rule_report_skipped(s->report, "running servers", "/proc is not available");
        return;
    }
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
    for (const struct dirent *e; (e = readdir(proc));) {
        pid_t pid = (pid_t)strtol(e->d_name, NULL, 10);
        struct program p = {0};
        if (pid <= 0 || pid == getpid() || !may_be_ours(pid) || !shares_network(pid) ||
            is_set_id(pid))
            continue;
        if (origin_of_process(&p.origin, pid))
            program_classify(&p);
        p.kind = runs_joined_tunnel(&p) ? PROGRAM_TUNNEL : p.kind;
        p.origin.real_etcd = p.as_etcd && !runs_moat(&p);
        program_add(s, &p);
    }
    closedir(proc);
}

/* Return when a thread started, in seconds since the boot, or 0. */
static double thread_start_s(pid_t pid, const char *thread)
{
    AUTO(mem_free_at) char *path = mem_printf("/proc/%d/task/%s/stat", (int)pid, thread);
    AUTO(buf_fini) struct buf text = {0};
    (void)origin_read(path, &text);
    buf_append_u8(&text, '\0');
    const char *at = strrchr((const char *)text.p, ')');
    for (int i = 0; at && i < STAT_START_FIELD; i++)
        at = strchr(at + 1, ' ');
    return at ? (strtod(at, NULL) + 1) / (double)sysconf(_SC_CLK_TCK) : 0;
}

/* The process may have been a script that wrote the configuration first. The server's first
 * further thread starts after that script has ended. */
int64_t program_started_ns(const struct program *p)
{
    AUTO(mem_free_at) char *path = mem_printf("/proc/%d/task", (int)p->origin.pid);
    AUTO(buf_fini) struct buf uptime = {0};
    struct timeval now;
    double first_s = 0;
    AUTO(dir_names_fini) struct dir_names tasks = dir_names_read(path);
    for (size_t i = 0; i < tasks.n; i++) {
        long id = strtol(tasks.v[i], NULL, 10);
        double at_s = id != p->origin.pid ? thread_start_s(p->origin.pid, tasks.v[i]) : 0;
        first_s = at_s > 0 && (first_s <= 0 || at_s < first_s) ? at_s : first_s;
    }
    if (first_s <= 0 || origin_read("/proc/uptime", &uptime) != 0 || gettimeofday(&now, NULL) != 0)
        return INT64_MAX;
    buf_append_u8(&uptime, '\0');
    double age_s = strtod((const char *)uptime.p, NULL) - first_s;
    return now.tv_sec * 1000000000LL + now.tv_usec * 1000LL - (int64_t)(age_s * 1e9);
}

char *program_home_path(const struct program *p, const char *below)
{
    const char *home = origin_variable(&p->origin.env, SLICE_LIT("HOME"));
    AUTO(os_account_fini) struct os_account a = {0};
    if (!home && (p->origin.env_unknown || os_account_find_uid(p->origin.uid, &a, NULL) != RC_OK))
        return NULL;
    AUTO(mem_free_at) char *path = mem_printf("%s/%s", home ? home : a.home, below);
    return origin_path(&p->origin, path);
}
