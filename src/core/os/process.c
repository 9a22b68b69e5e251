#include "core/os/process.h"

#include "core/base/fd.h"
#include "core/base/metric.h"
#include "core/base/must.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum rc process_lock_memory(struct err *err)
{
    /* Lock pages on first use, because the database's memory map reserves far more address space
     * than the machine has memory. */
    if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0)
        return RC_OK;
    return err_set(
        err, errno == EPERM ? RC_PERMISSION : RC_LIMIT,
        "--memory-mlock: this process is not allowed to lock its memory; raise the limit (ulimit "
        "-l unlimited, or LimitMEMLOCK=infinity in the systemd unit), or grant CAP_IPC_LOCK");
}

static int has_interpreter(struct dl_phdr_info *object, size_t size, void *arg)
{
    (void)size;
    (void)arg;
    for (size_t i = 0; i < object->dlpi_phnum; i++)
        if (object->dlpi_phdr[i].p_type == PT_INTERP)
            return true;
    return false;
}

bool process_is_static(void)
{
    return !dl_iterate_phdr(has_interpreter, NULL);
}

static bool read_exactly(const char *path, size_t size, struct buf *out)
{
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    buf_reserve(out, size);
    out->n = fd >= 0 && read(fd, out->p, size) == (ssize_t)size ? size : 0;
    return out->n > 0;
}

/* Use open and fstat, because under qemu-user, stat(2) of /proc/self/exe describes the emulator. */
static bool stat_program(struct stat *out)
{
    AUTO(fd_close_at) int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fstat(fd, out) == 0;
}

bool process_read_program(struct buf *out)
{
    struct stat st;
    return stat_program(&st) && read_exactly("/proc/self/exe", (size_t)st.st_size, out);
}

bool process_is_own_program(const char *path)
{
    AUTO(buf_fini) struct buf own = {0};
    AUTO(buf_fini) struct buf other = {0};
    struct stat st;
    struct stat self;
    if (stat(path, &st) != 0 || !stat_program(&self) || st.st_size != self.st_size)
        return false;
    return (st.st_dev == self.st_dev && st.st_ino == self.st_ino) ||
           (process_read_program(&own) && read_exactly(path, own.n, &other) &&
            slice_eq(buf_slice(&own), buf_slice(&other)));
}

bool process_has_terminal(void)
{
    int fd = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (fd >= 0)
        close(fd);
    return fd >= 0;
}

uint64_t process_raise_fd_limit(void)
{
    struct rlimit rl;
    must(getrlimit(RLIMIT_NOFILE, &rl) == 0);
    struct rlimit raised = {.rlim_cur = rl.rlim_max, .rlim_max = rl.rlim_max};
    if (rl.rlim_cur < rl.rlim_max && setrlimit(RLIMIT_NOFILE, &raised) == 0)
        return raised.rlim_cur;
    /* setrlimit fails if the hard limit exceeds the kernel's maximum. The old limit then stays. */
    return rl.rlim_cur;
}

/* Read the start of a file as a C string. Returns false if the file is empty or cannot be read. */
static bool read_text(const char *path, char *text, size_t cap)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t n = read(fd, text, cap - 1);
    close(fd);
    text[n > 0 ? n : 0] = '\0';
    return n > 0;
}

/* Read the virtual, resident and shared sizes from /proc/self/statm (see proc(5)), converted to
 * bytes. Unknown sizes are 0. */
static void read_memory(uint64_t out[3])
{
    char text[128];
    char *at = text;
    bool known = read_text("/proc/self/statm", text, sizeof(text));
    for (int field = 0; field < 3; field++)
        out[field] = known ? strtoul(at, &at, 10) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

uint64_t process_resident_file_bytes(void)
{
    uint64_t bytes[3];
    read_memory(bytes);
    return bytes[2];
}

static uint64_t count_fds(void)
{
    uint64_t n = 0;
    DIR *dir = opendir("/proc/self/fd");
    if (!dir)
        return 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread uses this stream */
    for (struct dirent *e = readdir(dir); e; e = readdir(dir))
        n += e->d_name[0] != '.';
    closedir(dir);
    return n - 1; /* exclude the descriptor of `dir` */
}

/* Return the process's start time in Unix seconds, or 0 if unknown. Field 22 of /proc/self/stat has
 * the start time in ticks since boot; fields are counted from the parenthesis that ends the command
 * name. /proc/stat has the boot time. See proc(5). */
static double start_time(void)
{
    char text[4096];
    char *at = read_text("/proc/self/stat", text, sizeof(text)) ? strrchr(text, ')') : NULL;
    for (int field = 2; at && field < 22; field++)
        at = strchr(at + 1, ' ');
    if (!at)
        return 0;
    double ticks = strtod(at, NULL);
    FILE *f = fopen("/proc/stat", "re");
    double boot = 0;
    while (f && boot == 0 && fgets(text, sizeof(text), f))
        if (strncmp(text, "btime ", 6) == 0)
            boot = strtod(text + 6, NULL);
    if (f)
        (void)fclose(f);
    return boot > 0 ? boot + ticks / (double)sysconf(_SC_CLK_TCK) : 0;
}

static double seconds_of(struct timeval t)
{
    return (double)t.tv_sec + (double)t.tv_usec / 1e6;
}

static void write_gauge(struct buf *out, const char *name, const char *help, double value)
{
    metric_family(out, name, METRIC_GAUGE, help);
    metric_sample_real(out, name, "", value);
}

void process_write_metrics(struct buf *out)
{
    uint64_t memory[3];
    struct rusage usage;
    struct rlimit files = {0};
    struct rlimit space = {0};
    must(getrusage(RUSAGE_SELF, &usage) == 0);
    must(getrlimit(RLIMIT_NOFILE, &files) == 0 && getrlimit(RLIMIT_AS, &space) == 0);
    read_memory(memory);
    uint64_t fds = count_fds();
    write_gauge(out, "os_fd_limit", "The file descriptor limit.", (double)files.rlim_cur);
    write_gauge(out, "os_fd_used", "The number of used file descriptors.", (double)fds);
    metric_family(out, "process_cpu_seconds_total", METRIC_COUNTER,
                  "Total user and system CPU time spent in seconds.");
    metric_sample_real(out, "process_cpu_seconds_total", "",
                       seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime));
    write_gauge(out, "process_max_fds", "Maximum number of open file descriptors.",
                (double)files.rlim_cur);
    write_gauge(out, "process_open_fds", "Number of open file descriptors.", (double)fds);
    write_gauge(out, "process_resident_memory_bytes", "Resident memory size in bytes.",
                (double)memory[1]);
    write_gauge(out, "process_start_time_seconds",
                "Start time of the process since unix epoch in seconds.", start_time());
    write_gauge(out, "process_virtual_memory_bytes", "Virtual memory size in bytes.",
                (double)memory[0]);
    write_gauge(out, "process_virtual_memory_max_bytes",
                "Maximum amount of virtual memory available in bytes.", (double)space.rlim_cur);
}

int process_catch_stop(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (fd >= 0)
        pthread_sigmask(SIG_BLOCK, &set, NULL);
    return fd;
}

bool process_take_stop(int fd)
{
    struct signalfd_siginfo info;
    bool any = false;
    while (fd >= 0 && read(fd, &info, sizeof(info)) > 0)
        any = true;
    return any;
}

void process_mask_signal(int how, int signum)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signum);
    pthread_sigmask(how, &set, NULL);
}

static void redirect(posix_spawn_file_actions_t *files, int fd, int to, int mode)
{
    if (fd >= 0)
        must(posix_spawn_file_actions_adddup2(files, fd, to) == 0);
    else
        must(posix_spawn_file_actions_addopen(files, to, "/dev/null", mode, 0) == 0);
}

int process_spawn(const struct process_options *opt, pid_t *pid)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the cast only drops a const */
    char *const *words = (char *const *)(uintptr_t)opt->argv;
    char *const *env = opt->env ? opt->env : environ;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t signals;
    must(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attr) == 0);
    if (opt->fds[2] != STDERR_FILENO)
        redirect(&files, opt->fds[2], STDERR_FILENO, O_WRONLY);
    redirect(&files, opt->fds[1], STDOUT_FILENO, O_WRONLY);
    redirect(&files, opt->fds[0], STDIN_FILENO, O_RDONLY);
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attr, &signals);
    sigaddset(&signals, SIGPIPE);
    posix_spawnattr_setsigdefault(&attr, &signals);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int errnum = opt->program ? posix_spawn(pid, opt->program, &files, &attr, words, env)
                              : posix_spawnp(pid, words[0], &files, &attr, words, env);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return errnum;
}

int process_wait(pid_t pid)
{
    int status = -1;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status;
}

int process_spawn_piped(struct process_options opt, int *fd, pid_t *pid)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return errno;
    for (size_t i = 0; i < ARRAY_LEN(opt.fds); i++)
        opt.fds[i] = opt.fds[i] == PROCESS_PIPE ? ends[1] : opt.fds[i];
    int errnum = process_spawn(&opt, pid);
    close(ends[1]);
    if (errnum == 0)
        *fd = ends[0];
    else
        close(ends[0]);
    return errnum;
}
