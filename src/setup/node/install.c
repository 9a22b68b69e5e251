#include "setup/node/install.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "core/os/lock.h"
#include "core/os/process.h"
#include "setup/service/systemd.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define BIN       "/usr/local/bin"
#define LIB       "/usr/local/lib"
#define PROGRAM   BIN "/moat"
#define MAIN_UNIT LIB "/systemd/system/moat.service"

static bool is_marked(const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    return atomic_file_read(path, &text, NULL) == RC_OK &&
           slice_has_prefix(buf_slice(&text), SLICE_LIT(INSTALL_MARK));
}

static bool has_bytes(const char *path, struct slice bytes)
{
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_CLOEXEC);
    AUTO(mem_free_at) char *old = mem_alloc(bytes.n + 1);
    return fd >= 0 && read(fd, old, bytes.n + 1) == (ssize_t)bytes.n &&
           memcmp(old, bytes.p, bytes.n) == 0;
}

/* Unlike atomic_file_write, this keeps neither the old owner nor a symbolic link. */
static enum rc write_file(struct setup *s, const char *path, struct slice bytes, mode_t mode)
{
    char *part = setup_text(s, "%s.part", path);
    for (char *slash = part; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        if (mkdir(part, 0755) == 0)
            (void)chmod(part, 0755); /* whatever the umask */
    }
    if (!bytes.p)
        return atomic_file_make_dir(path, &s->err);
    s->changed |= !has_bytes(path, bytes);
    (void)unlink(part);
    AUTO(fd_close_at) int fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && fd_write_all(fd, bytes) == RC_OK && fchmod(fd, mode) == 0 && fsync(fd) == 0 &&
        atomic_file_commit(AT_FDCWD, part, path))
        return RC_OK;
    enum rc rc = err_set(&s->err, RC_IO, "cannot install %s: %s", path, strerrordesc_np(errno));
    (void)unlink(part);
    return rc;
}

enum rc install_put(struct setup *s, const struct install_file *file)
{
    struct stat st;
    if (lstat(file->path, &st) == 0 && !is_marked(file->path))
        return RC_OK;
    return write_file(s, file->path, file->text ? slice_str(file->text) : (struct slice){0}, 0644);
}

static bool is_possible(void)
{
    return process_is_static() && geteuid() == 0 && systemd_is_booted();
}

bool install_is_needed(struct setup *s)
{
    return !*s->options.dir && is_possible() && !systemd_has_unit(s, "moat.service");
}

static enum rc check_machine(struct setup *s, bool upgrades)
{
    struct stat st;
    if (!is_possible())
        return err_set(&s->err, RC_UNSUPPORTED, "installing the services needs %s",
                       process_is_static() ? "root, on a machine that runs systemd"
                                           : "the static program, or `make install SERVICES=yes`");
    if (!upgrades && systemd_has_unit(s, "moat.service"))
        return err_set(&s->err, RC_EXISTS,
                       "a package or an administrator has installed moat.service; upgrade or "
                       "remove that installation instead");
    if (!upgrades && lstat(PROGRAM, &st) == 0 && !process_is_own_program(PROGRAM))
        return err_set(&s->err, RC_EXISTS,
                       PROGRAM " is another program or version; move it away and try again");
    return systemd_check_requirements(s);
}

/* An identical program is replaced too. After `mv` it has the owner and the SELinux label of the
 * download, and a symbolic link may lead to a directory that the services cannot read. */
static enum rc put_program(struct setup *s)
{
    AUTO(buf_fini) struct buf program = {0};
    if (!process_read_program(&program))
        return err_set(&s->err, RC_IO, "cannot read /proc/self/exe: %s", strerrordesc_np(errno));
    return write_file(s, PROGRAM, buf_slice(&program), 0755);
}

/* moat.service comes last, so that install_is_needed stays true after an interruption. */
static enum rc put_services(struct setup *s)
{
    const struct install_file *last = install_files;
    for (const struct install_file *file = install_files; file->path; file++) {
        if (strcmp(file->path, MAIN_UNIT) == 0)
            last = file;
        else if (install_put(s, file) != RC_OK)
            return s->err.rc;
    }
    const char *units = LIB "/systemd";
    const char *accounts = LIB "/sysusers.d/moat.conf";
    const char *directories = LIB "/tmpfiles.d/moat.conf";
    /* With SELinux, the new unit directories have inherited the label of libraries. */
    (void)tool_try(ARGV("restorecon", "-R", units));
    if (tool_run(s, ARGV("systemd-sysusers", accounts)) != RC_OK ||
        tool_run(s, ARGV("systemd-tmpfiles", "--create", directories)) != RC_OK ||
        install_put(s, last) != RC_OK)
        return s->err.rc;
    return systemd_run(s, ARGV("daemon-reload"));
}

static enum rc take_lock(struct setup *s, int *lock)
{
    if (mkdir("/usr/local", 0755) == 0)
        (void)chmod("/usr/local", 0755); /* whatever the umask */
    return lock_take_dir("/usr/local", LOCK_TURN_MS, lock, &s->err);
}

enum rc install_services(struct setup *s)
{
    const char *path = environment_get("PATH");
    AUTO(fd_close_at) int lock = -1; /* two commands would write the same temporary files */
    if (is_possible() && take_lock(s, &lock) != RC_OK)
        return s->err.rc;
    bool upgrades = is_marked(MAIN_UNIT);
    if (check_machine(s, upgrades) != RC_OK || put_program(s) != RC_OK || put_services(s) != RC_OK)
        return s->err.rc;
    setup_say("Installed " PROGRAM ", its units in " LIB "/systemd, and their accounts.");
    if (!path || !strstr(path, BIN))
        setup_say(BIN " is not in PATH, which sudo may have reset. Run moat as " PROGRAM ".");
    if (upgrades)
        setup_say("To finish the upgrade, run: systemctl try-restart moat 'moat-*.service'");
    return RC_OK;
}
