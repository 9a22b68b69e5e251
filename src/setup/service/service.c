#include "setup/service/service.h"

#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "setup/service/child.h"
#include "setup/service/systemd.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOG_TAIL_BYTES 4096
#define LOG_TAIL_LINES 5

enum service_kind service_choose(struct setup *s, enum service_kind wanted, const char *unit)
{
    if (wanted == SERVICE_SYSTEM && systemd_has_unit(s, unit))
        return SERVICE_SYSTEM;
    if (wanted == SERVICE_USER && systemd_is_booted() && environment_get("HOME") &&
        systemd_try(s, ARGV("--user", "show-environment")))
        return SERVICE_USER;
    return SERVICE_FOREGROUND;
}

bool service_is_unit(const struct service *v)
{
    return v->kind != SERVICE_FOREGROUND;
}

enum rc service_check_path(struct setup *s, const char *path)
{
    if (strpbrk(path, "\"'\\%$*?[") || text_hidden(slice_str(path)))
        return err_set(&s->err, RC_INVALID,
                       "cannot use %s: choose a directory without quotation marks, wildcards, "
                       "control characters, \\, %% and $ in its path",
                       path);
    return RC_OK;
}

/* ---- Units ---- */

static const char *const *in_scope(const struct service *v, const char *const *args)
{
    return v->kind == SERVICE_USER ? tool_concat(v->s, ARGV("--user"), args) : args;
}

static enum rc control(const struct service *v, const char *const *args)
{
    return systemd_run(v->s, in_scope(v, args));
}

static bool try_control(const struct service *v, const char *const *args)
{
    return systemd_try(v->s, in_scope(v, args));
}

static const char *user_unit_path(struct setup *s, const char *unit)
{
    const char *config = environment_get("XDG_CONFIG_HOME");
    return config && *config == '/'
               ? setup_text(s, "%s/systemd/user/%s", config, unit)
               : setup_text(s, "%s/.config/systemd/user/%s", environment_get("HOME"), unit);
}

/* A packaged template could not name a program that the user has only unpacked. */
static enum rc write_user_unit(const struct service *v)
{
    AUTO(buf_fini) struct buf text = {0};
    struct setup *s = v->s;
    const char *path = user_unit_path(s, v->unit);
    const char **argv = tool_concat(s, ARGV(setup_program(s)), v->args);
    buf_append_str(&text, "[Unit]\nDescription=%p %i\nStartLimitIntervalSec=0\n\n"
                          "[Service]\nType=notify\nExecStart=");
    for (size_t i = 0; argv[i]; i++) {
        const char *quote = !*argv[i] || strpbrk(argv[i], "/ ;") ? "\"" : "";
        if (service_check_path(s, argv[i]) != RC_OK)
            return s->err.rc;
        buf_printf(&text, "%s%s%s%s", i > 0 ? " " : "", quote, argv[i], quote);
    }
    buf_append_str(&text, "\nRestart=always\nRestartSec=5\nNoNewPrivileges=yes\nUMask=0077\n\n"
                          "[Install]\nWantedBy=default.target\n");
    if (atomic_file_make_dir(user_unit_path(s, "."), &s->err) != RC_OK ||
        atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_PUBLIC, &s->err) != RC_OK)
        return s->err.rc;
    /* systemd does not know an XDG_CONFIG_HOME that only the shell sets. */
    return control(v, ARGV("link", path));
}

/* ---- Starting and stopping ---- */

enum rc service_enable(const struct service *v)
{
    if (v->kind == SERVICE_USER && write_user_unit(v) != RC_OK)
        return v->s->err.rc;
    return service_is_unit(v) ? control(v, ARGV("enable", v->unit)) : RC_OK;
}

enum rc service_start(struct service *v)
{
    struct stat log;
    if (service_is_unit(v))
        return control(v, ARGV("start", v->unit));
    if (child_is_running())
        return RC_OK;
    v->log_start = v->log && stat(v->log, &log) == 0 ? log.st_size : 0;
    return child_start(v);
}

enum rc service_reload(struct service *v)
{
    return service_is_unit(v) ? control(v, ARGV("reload", v->unit)) : RC_OK;
}

enum rc service_restart(struct service *v)
{
    if (service_is_unit(v))
        return control(v, ARGV("restart", v->unit));
    child_stop();
    return service_start(v);
}

enum rc service_stop(const struct service *v)
{
    if (service_is_unit(v))
        return control(v, ARGV("stop", v->unit));
    child_stop();
    return RC_OK;
}

void service_disable(const struct service *v)
{
    if (service_is_unit(v))
        (void)try_control(v, ARGV("disable", "--now", v->unit));
    else
        child_stop();
}

enum rc service_remove(const struct service *v)
{
    if (!service_is_unit(v))
        return service_stop(v);
    bool is_known = try_control(v, ARGV("cat", v->unit));
    enum rc rc = is_known ? control(v, ARGV("disable", "--now", v->unit)) : RC_OK;
    (void)try_control(v, ARGV("reset-failed", v->unit));
    if (rc == RC_OK && v->kind == SERVICE_USER)
        (void)unlink(user_unit_path(v->s, v->unit));
    return rc;
}

bool service_is_enabled(const struct service *v)
{
    return service_is_unit(v) && try_control(v, ARGV("is-enabled", v->unit));
}

bool service_is_running(const struct service *v)
{
    return service_is_unit(v) ? try_control(v, ARGV("is-active", v->unit)) : child_is_running();
}

/* ---- The log ---- */

static void advise_lines(struct setup *s, struct slice lines)
{
    while (lines.n > 0)
        setup_advise(s, "  | %s", arena_string(&s->arena, slice_take_until(&lines, '\n')));
}

static void advise_journal(const struct service *v)
{
    AUTO(buf_fini) struct buf out = {0};
    bool is_user = v->kind == SERVICE_USER;
    if (tool_capture(ARGV("journalctl", "--no-pager", "-q", "-o", "cat", "-n", "10", "-u", v->unit,
                          is_user ? "--user" : NULL),
                     &out))
        advise_lines(v->s, buf_slice(&out));
    setup_advise(v->s, "To read the whole log, run: journalctl -u %s%s", v->unit,
                 is_user ? " --user" : "");
}

static void advise_log_file(const struct service *v)
{
    char bytes[LOG_TAIL_BYTES];
    int fd = open(v->log, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    off_t size = lseek(fd, 0, SEEK_END);
    off_t start = v->log_start <= size ? v->log_start : 0; /* the file may have been rotated */
    ssize_t got = pread(fd, bytes, sizeof(bytes),
                        size - start > LOG_TAIL_BYTES ? size - LOG_TAIL_BYTES : start);
    close(fd);
    size_t end = got > 0 ? (size_t)got : 0;
    size_t from = end;
    for (int lines = 0; from > 0; from--)
        if (bytes[from - 1] == '\n' && lines++ == LOG_TAIL_LINES)
            break;
    advise_lines(v->s, slice_of(bytes + from, end - from));
    setup_advise(v->s, "The whole log is in %s.", v->log);
}

void service_advise_log(const struct service *v)
{
    if (service_is_unit(v))
        advise_journal(v);
    else if (v->log)
        advise_log_file(v);
}
