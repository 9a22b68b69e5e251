#include "setup/node/systemd.h"

#include "core/os/atomic_file.h"
#include "core/os/process.h"
#include "setup/profile/renew.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ARGUMENTS_MAX    12
#define OUTPUT_BYTES_MAX 16384 /* further output of a program is dropped */
#define OLDEST_SYSTEMD   239 /* introduced @system-service, without which the units allow no call */
#define RENEW_ENV_DIR    "/etc/moat/renew"

static void read_output(int fd, struct buf *out)
{
    char piece[1024];
    for (ssize_t n; (n = read(fd, piece, sizeof(piece))) != 0;) {
        if (n < 0 && errno != EINTR)
            return;
        if (n > 0 && out->n < OUTPUT_BYTES_MAX)
            buf_append(out, piece, (size_t)n);
    }
}

/* Run a command line of blank-separated words, and collect both of its outputs. */
static bool run(struct setup *s, const char *line, struct buf *out)
{
    const char *argv[ARGUMENTS_MAX + 1] = {0};
    struct slice rest = slice_str(line);
    int fd;
    pid_t pid;
    for (size_t i = 0; i < ARGUMENTS_MAX && (i == 0 || rest.n > 0); i++)
        argv[i] = arena_string(&s->arena, slice_take_until(&rest, ' '));
    int error = process_spawn_piped(
        (struct process_options){argv, .fds = {-1, PROCESS_PIPE, PROCESS_PIPE}}, &fd, &pid);
    if (error) {
        buf_append_str(out,
                       error == ENOENT ? "the program is not installed" : strerrordesc_np(error));
        return false;
    }
    read_output(fd, out);
    close(fd);
    return process_wait(pid) == 0;
}

bool systemd_is_booted(void)
{
    return access("/run/systemd/system", F_OK) == 0; /* sd_booted(3) */
}

bool systemd_has_unit(struct setup *s, const char *unit)
{
    return systemd_is_booted() && systemd_try(s, setup_text(s, "cat %s", unit));
}

bool systemd_try(struct setup *s, const char *arguments)
{
    AUTO(buf_fini) struct buf out = {0};
    return run(s, setup_text(s, "systemctl %s", arguments), &out);
}

enum rc systemd_run(struct setup *s, const char *arguments)
{
    return systemd_run_tool(s, setup_text(s, "systemctl %s", arguments));
}

enum rc systemd_run_tool(struct setup *s, const char *line)
{
    AUTO(buf_fini) struct buf out = {0};
    if (run(s, line, &out))
        return RC_OK;
    return err_set(&s->err, RC_IO, "`%s` failed: %s", line,
                   arena_string(&s->arena, slice_before(buf_slice(&out), '\n')));
}

enum rc systemd_check_requirements(struct setup *s)
{
    AUTO(buf_fini) struct buf out = {0};
    if (!run(s, "systemctl show -p Version", &out))
        return err_set(&s->err, RC_IO, "cannot reach systemd; check `systemctl status`");
    const char *text = arena_string(&s->arena, buf_slice(&out));
    long version = strtol(text + strcspn(text, "0123456789"), NULL, 10);
    if (version < OLDEST_SYSTEMD)
        return err_set(&s->err, RC_UNSUPPORTED, "the services need systemd %d or later, not %ld",
                       OLDEST_SYSTEMD, version);
    return systemd_run_tool(s, "systemd-sysusers --version");
}

void systemd_advise_log(struct setup *s, const char *unit)
{
    AUTO(buf_fini) struct buf out = {0};
    if (run(s, setup_text(s, "journalctl --no-pager -q -o cat -n 10 -u %s", unit), &out))
        for (struct slice rest = buf_slice(&out); rest.n > 0;)
            setup_advise(s, "  | %s", arena_string(&s->arena, slice_take_until(&rest, '\n')));
    setup_advise(s, "To read the whole log, run: journalctl -u %s", unit);
}

/* ---- Renewal ---- */

/* The service does not have the caller's environment, so it is told about an unusual directory. A
 * directory that it already knows is kept: further ones are on the account's own list. */
static void name_dir(struct setup *s, const struct account *owner, const char *dir)
{
    AUTO(buf_fini) struct buf text = {0};
    const char *path = setup_text(s, RENEW_ENV_DIR "/%s.env", owner->name);
    if (strcmp(dir, setup_text(s, "%s/.config/moat", owner->home)) == 0 || access(path, F_OK) == 0)
        return;
    buf_append_str(&text, "MOAT_CLIENT_DIR=\"");
    for (const char *at = dir; *at; at++)
        buf_printf(&text, "%s%c", strchr("\"\\`$", *at) ? "\\" : "", *at);
    buf_append_str(&text, "\"\n");
    (void)mkdir(RENEW_ENV_DIR, 0755);
    struct err why = {0};
    if (atomic_file_write(path, buf_slice(&text), ATOMIC_FILE_PUBLIC, &why) != RC_OK)
        setup_say("Warning: %s", why.text);
}

static bool enable_system_timer(struct setup *s, const struct account *owner, const char *dir)
{
    if (strchr(owner->name, ' ') || !systemd_has_unit(s, "moat-renew@.timer"))
        return false;
    name_dir(s, owner, dir);
    return systemd_try(s, setup_text(s, "enable --now moat-renew@%s.timer", owner->name));
}

void systemd_remember_dir(const char *dir)
{
    struct err why = {0};
    enum rc rc = renew_remember(dir, &why);
    if (rc == RC_LOCKED || rc == RC_IO) /* a service's account often has no writable home */
        setup_say("Warning: %s may not be renewed automatically: %s", dir, why.text);
}

void systemd_keep_renewed(struct setup *s, const struct account *owner, const char *dir)
{
    struct account root;
    if (!owner && geteuid() == 0 && account_look_up(s, "0", &root, NULL) == RC_OK)
        owner = &root;
    if (geteuid() == 0
            ? owner && enable_system_timer(s, owner, dir)
            : systemd_is_booted() && systemd_try(s, "--user enable --now moat-renew.timer"))
        return;
    bool other = owner && owner->uid != geteuid();
    setup_say("To renew the certificate automatically, add this line with `crontab %s-e`:",
              other ? setup_text(s, "-u %s ", setup_word(s, owner->name)) : "");
    AUTO(buf_fini) struct buf line = {0};
    for (const char *at = setup_text(s, "%s join --renew --dir %s", setup_word(s, setup_program(s)),
                                     setup_word(s, dir));
         *at; at++)
        buf_printf(&line, "%s%c", *at == '%' ? "\\" : "", *at); /* cron reads % as a line break */
    setup_say("  @daily %s >/dev/null", arena_string(&s->arena, buf_slice(&line)));
}
