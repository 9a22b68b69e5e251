#include "setup/command/separate.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/cli/environment.h"
#include "core/os/account.h"
#include "core/os/lock.h"
#include "setup/command/output.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/keyctl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define PIPE_BYTES    65536 /* the capacity of a pipe, so one read splits no message */
#define CANNOT_SWITCH 127   /* exit status */

enum { READ_END, WRITE_END };

/* ---- The account's process ---- */

bool separate_drop_descriptors(int kept)
{
    AUTO(fd_close_at) int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    DIR *all = null >= 0 ? opendir("/proc/self/fd") : NULL;
    bool done = all;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is not shared */
    for (const struct dirent *e; done && (e = readdir(all));) {
        int fd = (int)strtol(e->d_name, NULL, 10);
        if (fd > STDERR_FILENO && fd != kept && fd != null && fd != dirfd(all))
            done = dup3(null, fd, O_CLOEXEC) == fd;
    }
    if (all)
        closedir(all);
    return done;
}

/* NOLINTBEGIN(concurrency-mt-unsafe): a forked process has one thread */
static void replace_environment(const struct account *a)
{
    AUTO(os_account_fini) struct os_account found = {0};
    bool known = (!a->name || !a->home) && os_account_find_uid(a->uid, &found, NULL) == RC_OK;
    const char *name = known ? found.name : a->name ? a->name : "";
    /* This variable is an option of the command, for file systems without locks. */
    const char *unlocked = environment_get(LOCK_OVERRIDE_VARIABLE);
    bool allows_unlocked = unlocked && strcmp(unlocked, "1") == 0;
    for (char **variable = environ; variable && *variable; variable++)
        secret_wipe(*variable, strlen(*variable));
    (void)clearenv();
    (void)setenv("PATH", "/usr/local/bin:/usr/bin:/bin", 1);
    (void)setenv("HOME", a->home ? a->home : known ? found.home : "/", 1);
    (void)setenv("USER", name, 1);
    (void)setenv("LOGNAME", name, 1);
    if (allows_unlocked)
        (void)setenv(LOCK_OVERRIDE_VARIABLE, "1", 1);
}
/* NOLINTEND(concurrency-mt-unsafe) */

/* A process can use the keys of its session keyring, whoever owns them. A container may forbid the
 * call, and then forbids the use of keys too. */
static bool switch_user(const struct account *a)
{
    if (setgid(a->gid) != 0 || setuid(a->uid) != 0)
        return false;
    (void)syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL);
    return true;
}

static bool enter_account(const struct account *a, const struct separate_options *opt, pid_t parent)
{
    replace_environment(a);
    /* A change of user would clear the death signal, so that is set afterwards. */
    return setsid() > 0 && separate_drop_descriptors(output_descriptor()) &&
           chdir(opt->dir ? opt->dir : "/") == 0 && setgroups(opt->groups_n, opt->groups) == 0 &&
           switch_user(a) && prctl(PR_SET_DUMPABLE, 0L) == 0 &&
           prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent;
}

/* ---- The supervisor ---- */

/* The child must outlive a reader such as `head`, so a failed write is ignored. */
static void copy_output(struct supervisor *v, size_t i)
{
    char part[PIPE_BYTES];
    ssize_t n = read(v->outputs[i].from, part, sizeof(part));
    if (n == 0) {
        close(v->outputs[i].from);
        v->outputs[i].from = -1;
        if (v->outputs[i].to == output_descriptor())
            output_close();
    }
    AUTO(secret_buf_fini) struct buf shown = {0};
    const struct slice hidden = slice_str(v->hidden ? v->hidden : "");
    for (struct slice rest = slice_of(part, n > 0 ? (size_t)n : 0); rest.n > 0;) {
        const uint8_t *found = hidden.n > 0 ? memmem(rest.p, rest.n, hidden.p, hidden.n) : NULL;
        size_t before = found ? (size_t)(found - rest.p) : rest.n;
        buf_append(&shown, rest.p, before);
        rest = slice_skip(rest, found ? before + hidden.n : before);
    }
    (void)!fd_write_all(v->outputs[i].to, buf_slice(&shown));
}

/* Bytes are read singly, so that the rest of the input stays for root's next command. */
static void copy_input(struct supervisor *v)
{
    char byte;
    if (read(STDIN_FILENO, &byte, 1) == 1 && write(v->input, &byte, 1) == 1 && byte != '\n')
        return;
    close(v->input);
    v->input = -1;
}

static void pass_signal(const struct supervisor *v)
{
    struct signalfd_siginfo info;
    if (read(v->signals, &info, sizeof(info)) != sizeof(info) || info.ssi_signo == SIGCHLD ||
        kill(v->child, (int)info.ssi_signo) == 0)
        return;
    account_enter(&v->account); /* a service has no CAP_KILL */
    (void)kill(v->child, (int)info.ssi_signo);
    account_leave(&v->account);
}

/* Process 1 of a container also reaps the orphans. */
static bool has_exited(struct supervisor *v)
{
    int status;
    for (pid_t pid; (pid = waitpid(getpid() == 1 ? -1 : v->child, &status, WNOHANG)) > 0;)
        if (pid == v->child) {
            v->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
            return true;
        }
    return false;
}

bool separate_supervise(struct supervisor *v, int timeout_ms)
{
    struct pollfd fds[2 + SEPARATE_OUTPUTS] = {{v->signals, POLLIN},
                                               {v->input >= 0 ? STDIN_FILENO : -1, POLLIN}};
    for (size_t i = 0; i < SEPARATE_OUTPUTS; i++)
        fds[2 + i] = (struct pollfd){v->outputs[i].from, POLLIN};
    (void)poll(fds, ARRAY_LEN(fds), timeout_ms);
    if (fds[0].revents)
        pass_signal(v);
    if (fds[1].revents)
        copy_input(v);
    /* This comes before the last read. The child's own children may keep the pipes open. */
    bool exited = has_exited(v);
    for (size_t i = 0; i < SEPARATE_OUTPUTS; i++)
        if (v->outputs[i].from >= 0 && (exited || fds[2 + i].revents))
            copy_output(v, i);
    return !exited;
}

/* ---- Starting ---- */

struct pipes {
    int input[2];
    int outputs[SEPARATE_OUTPUTS][2];
};

static bool open_pipes(struct pipes *p, struct supervisor *v)
{
    const int targets[SEPARATE_OUTPUTS] = {STDOUT_FILENO, STDERR_FILENO, output_descriptor()};
    bool done = pipe2(p->input, O_CLOEXEC) == 0;
    for (size_t i = 0; done && i < SEPARATE_OUTPUTS; i++) {
        done = pipe2(p->outputs[i], O_CLOEXEC) == 0 &&
               fcntl(p->outputs[i][READ_END], F_SETFL, O_NONBLOCK) == 0;
        v->outputs[i].from = p->outputs[i][READ_END];
        v->outputs[i].to = targets[i];
    }
    return done;
}

static bool use_pipes(const struct pipes *p, const struct supervisor *v)
{
    bool done = dup2(p->input[READ_END], STDIN_FILENO) >= 0;
    for (size_t i = 0; done && i < SEPARATE_OUTPUTS; i++) {
        int to = v->outputs[i].to;
        done =
            to < 0 || dup3(p->outputs[i][WRITE_END], to, to > STDERR_FILENO ? O_CLOEXEC : 0) >= 0;
    }
    return done;
}

/* The test changes the effective user, which clears the caller's own death signal. */
static bool can_switch(const struct account *a)
{
    int death_signal = 0;
    const pid_t parent = getppid();
    (void)prctl(PR_GET_PDEATHSIG, &death_signal);
    return account_can_enter(a) && prctl(PR_SET_PDEATHSIG, (long)death_signal) == 0 &&
           (death_signal == 0 || getppid() == parent);
}

pid_t separate_fork(struct supervisor *v, const struct account *a,
                    const struct separate_options *opt)
{
    static const int passed[] = {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
    const pid_t parent = getpid();
    struct pipes pipes = {0};
    sigset_t caught;
    sigset_t before;
    *v = (struct supervisor){.account = *a, .hidden = opt->hidden, .input = -1};
    sigemptyset(&caught);
    for (size_t i = 0; i < ARRAY_LEN(passed); i++)
        sigaddset(&caught, passed[i]);
    v->signals = signalfd(-1, &caught, SFD_CLOEXEC | SFD_NONBLOCK);
    if (!can_switch(a) || v->signals < 0 || !open_pipes(&pipes, v))
        return -1;
    fflush(NULL);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)pthread_sigmask(SIG_BLOCK, &caught, &before);
    v->child = fork();
    if (v->child == 0 && !(use_pipes(&pipes, v) && enter_account(a, opt, parent))) {
        dprintf(STDERR_FILENO, "moat: cannot switch to user %u: %s\n", (unsigned)a->uid,
                strerrordesc_np(errno));
        _exit(CANNOT_SWITCH);
    }
    if (v->child <= 0) {
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
        return v->child;
    }
    (void)signal(SIGPIPE, SIG_IGN);
    close(pipes.input[READ_END]);
    for (size_t i = 0; i < SEPARATE_OUTPUTS; i++)
        close(pipes.outputs[i][WRITE_END]);
    if (opt->reads_line)
        v->input = pipes.input[WRITE_END];
    else
        close(pipes.input[WRITE_END]);
    return v->child;
}

bool separate_become(const struct account *a, const struct separate_options *opt)
{
    struct supervisor v;
    pid_t child = a->uid == 0 ? 0 : separate_fork(&v, a, opt);
    if (child <= 0)
        return child == 0;
    while (separate_supervise(&v, -1))
        ;
    _exit(v.status);
}
