/* The rule about system services that fail because of their sandbox. The evidence is the journal of
 * the last attempt to start, so the rule finds nothing for a caller who may not read the journal.
 */
#include "core/base/mem.h"
#include "core/os/process.h"
#include "doctor/machine/inner.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX 65536
#define PATH_CHARACTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-@+"

struct failure {
    struct arena *arena;
    const char *unit;
    const char *line; /* of the journal */
};

static bool logs(const struct failure *f, const char *text)
{
    return strcasestr(f->line, text);
}

/* Return the beginning of a program's standard output, which is empty if the program cannot run. */
static struct slice output_of(struct arena *arena, const char *const *argv)
{
    uint8_t *text = arena_zalloc(arena, OUTPUT_BYTES_MAX);
    size_t n = 0;
    int fd;
    pid_t pid;
    if (process_spawn_piped((struct process_options){argv, .fds = {-1, PROCESS_PIPE, -1}}, &fd,
                            &pid) != 0)
        return slice_of(text, 0);
    for (ssize_t got; (got = read(fd, text + n, OUTPUT_BYTES_MAX - n)) > 0;)
        n += (size_t)got;
    close(fd);
    (void)process_wait(pid);
    return slice_of(text, n);
}

static const char *property(const struct failure *f, const char *name)
{
    const char *const argv[] = {"systemctl", "show", "--value", "-p", name, f->unit, NULL};
    return arena_string(f->arena, slice_before(output_of(f->arena, argv), '\n'));
}

/* Return the innermost existing directory of the line's first path. The service writes its own log,
 * so it must not get access to a directory of root in this way: the result is then NULL. */
static const char *logged_directory(const struct failure *f)
{
    const char *start = strchr(f->line, '/');
    struct stat st;
    if (!start)
        return NULL;
    char *dir = arena_string(f->arena, slice_of(start, strspn(start, PATH_CHARACTERS)));
    while (*dir && (stat(dir, &st) != 0 || !S_ISDIR(st.st_mode)))
        *strrchr(dir, '/') = '\0';
    return *dir && st.st_uid != 0 ? dir : NULL;
}

/* The drop-in's name sorts after the override.conf of "systemctl edit". In `lines`, printf(1)
 * expands "\n". */
static bool blame(const struct failure *f, const char *setting, const char *why, const char *lines,
                  struct rule_values *w)
{
    AUTO(mem_free_at) char *dir = mem_printf("/etc/systemd/system/%s.d", f->unit);
    AUTO(mem_free_at) char *file = mem_printf("%s/sandbox.conf", dir);
    AUTO(mem_free_at) char *text = mem_printf("[Service]\\n%s\\n", lines);
    WORD(w->want, "%s", setting);
    WORD(w->got, "%s", why);
    w->fix = edit_shell(
        "mkdir -p %s && printf %s >>%s && systemctl daemon-reload && systemctl restart %s", dir,
        text, file, f->unit);
    return true;
}

static bool blames_calls(const struct failure *f, struct rule_values *w)
{
    if (logs(f, "cannot start a thread") && logs(f, "Operation not permitted"))
        return blame(f, "SystemCallErrorNumber=EPERM",
                     "the C library tries an older system call only after ENOSYS",
                     "SystemCallErrorNumber=ENOSYS", w);
    if (logs(f, "status=31/SYS") || logs(f, "Function not implemented"))
        return blame(f, "SystemCallFilter=", "the filter denies a system call that moat needs",
                     "SystemCallFilter=@system-service\\nSystemCallErrorNumber=ENOSYS", w);
    return false;
}

static bool blames_privileges(const struct failure *f, struct rule_values *w)
{
    if (logs(f, "Failed to set up user namespacing"))
        return blame(f, "PrivateUsers=yes", "this machine allows no user namespaces",
                     "PrivateUsers=no", w);
    if (logs(f, "need CAP_NET_BIND_SERVICE"))
        return blame(f, "CapabilityBoundingSet=", "a port below 1024 needs CAP_NET_BIND_SERVICE",
                     "CapabilityBoundingSet=CAP_NET_BIND_SERVICE\\n"
                     "AmbientCapabilities=CAP_NET_BIND_SERVICE\\nPrivateUsers=no",
                     w);
    return false;
}

static bool blames_access(const struct failure *f, struct rule_values *w)
{
    bool read_only = logs(f, "Read-only file system");
    const char *dir = read_only || logs(f, "Permission denied") ? logged_directory(f) : NULL;
    if (!dir)
        return false;
    AUTO(mem_free_at)
    char *why = mem_printf("the service cannot %s %s", read_only ? "write to" : "see", dir);
    AUTO(mem_free_at)
    char *lines =
        mem_printf(read_only ? "ReadWritePaths=%s" : "ProtectHome=tmpfs\\nBindPaths=%s", dir);
    if (read_only) /* unless the file system itself is read-only */
        return (access(dir, W_OK) == 0 || errno != EROFS) &&
               blame(f, "ProtectSystem=strict", why, lines, w);
    return strncmp(dir, "/home/", strlen("/home/")) == 0 &&
           strcmp(property(f, "ProtectHome"), "yes") == 0 &&
           blame(f, "ProtectHome=yes", why, lines, w);
}

/* Return the first path of a setting that does not exist, or NULL. A path that starts with "-" is
 * optional, and a bind mount has the form SOURCE:TARGET:OPTIONS. */
static const char *missing_path(const struct failure *f, const char *setting)
{
    for (struct slice paths = slice_str(property(f, setting)); paths.n > 0;) {
        const char *path = arena_string(f->arena, slice_before(slice_take_until(&paths, ' '), ':'));
        if (*path == '/' && access(path, F_OK) != 0 && errno == ENOENT)
            return path;
    }
    return NULL;
}

/* systemd never logs the setting, and systemd 239 does not log the path either. */
static bool blames_mounts(const struct failure *f, struct rule_values *w)
{
    static const char *const settings[] = {"ReadWritePaths", "ReadOnlyPaths", "InaccessiblePaths",
                                           "BindPaths", "BindReadOnlyPaths"};
    if (!logs(f, "Failed to set up mount namespacing"))
        return false;
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        const char *path = missing_path(f, settings[i]);
        if (!path)
            continue;
        WORD(w->want, "%s=", settings[i]);
        WORD(w->got, "%s does not exist", path);
        if (strcmp(settings[i], "ReadWritePaths") != 0) { /* the path may be a file or a socket */
            w->fix = edit_shell("systemctl edit %s  # correct that path, or put - before it to "
                                "make it optional",
                                f->unit);
            return true;
        }
        const char *user = property(f, "User");
        w->fix = edit_shell("mount the volume of that directory; if it has none: "
                            "install -d -m 700 -o %s %s && systemctl restart %s",
                            *user ? user : "root", path, f->unit);
        return true;
    }
    WORD(w->want, "a setting that mounts a path, such as BindPaths= or ReadOnlyPaths=");
    WORD(w->got, "%s", strcasestr(f->line, "Failed"));
    w->fix = edit_shell("systemctl edit %s  # correct or remove that path", f->unit);
    return true;
}

/* The journal is read backwards, to the beginning of the last attempt that has ended. */
static bool is_confined(const void *subject, struct rule_values *w)
{
    struct failure f = *(const struct failure *)subject;
    const char *const argv[] = {"journalctl", "-q", "-b", "-r",   "-o", "cat",
                                "-n",         "40", "-u", f.unit, NULL};
    bool has_failed = false;
    for (struct slice rest = output_of(f.arena, argv); rest.n > 0;) {
        struct slice line = slice_take_until(&rest, '\n');
        if (slice_has_prefix(line, has_failed ? SLICE_LIT("Starting ") : SLICE_LIT("Started ")))
            break;
        f.line = arena_string(f.arena, line);
        has_failed |= logs(&f, "Failed with result");
        if (blames_privileges(&f, w) || blames_mounts(&f, w) || blames_calls(&f, w) ||
            blames_access(&f, w))
            return true;
    }
    return false;
}

static const struct diag_rule rule = {
    "service-sandbox",
    is_confined,
    "the service fails because of {want}: {got}",
    "a service's sandbox must suit the machine and the service's settings",
    "{fix}",
    .about = 1};

/* A service that waits for its automatic restart is "activating". */
void sandbox_examine_units(struct scan *s)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *const argv[] = {"systemctl",     "list-units", "--plain",
                                "--no-legend",   "--full",     "--state=failed,activating",
                                "moat*.service", NULL};
    if (!units_are_managed())
        return;
    for (struct slice rest = output_of(&arena, argv); rest.n > 0;) {
        const char *unit = arena_string(&arena, slice_before(slice_take_until(&rest, '\n'), ' '));
        (void)rule_apply(&rule, 1, rule.about, &(struct failure){&arena, unit}, unit, s->report);
    }
}
