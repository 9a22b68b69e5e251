#include "setup/service/child.h"

#include "core/os/random.h"
#include "setup/command/separate.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_POLL_MS 20
#define CANNOT_RUN    127 /* exit status, as in a shell */

static const int ending_signals[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

/* A signal handler has no argument through which it could reach these. */
static volatile sig_atomic_t own_pid;
static volatile sig_atomic_t server_pid;
static volatile sig_atomic_t server_status;

static void note_exit(int status)
{
    server_pid = 0;
    server_status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

void child_stop(void)
{
    pid_t pid = server_pid;
    int status = 0;
    if (pid == 0)
        return;
    (void)kill(pid, SIGTERM);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        ;
    note_exit(status);
}

/* Every step is safe against SIGKILL, so there is nothing to finish. */
static void on_signal(int signum)
{
    static const char stopped[] =
        "The server has stopped. To start it again, repeat the command.\n";
    static const char interrupted[] = "Interrupted. To continue, repeat the command.\n";
    if (getpid() != own_pid)
        _exit(128 + signum);
    if (server_pid == 0) {
        (void)!write(STDERR_FILENO, interrupted, sizeof(interrupted) - 1);
        _exit(128 + signum);
    }
    child_stop();
    (void)!write(STDERR_FILENO, stopped, sizeof(stopped) - 1);
    _exit(server_status);
}

void child_catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal};
    sigfillset(&action.sa_mask);
    own_pid = getpid();
    for (size_t i = 0; i < ARRAY_LEN(ending_signals); i++) {
        struct sigaction old;
        /* nohup(1) asks that SIGHUP stays ignored. */
        if (ending_signals[i] != SIGHUP ||
            (sigaction(SIGHUP, NULL, &old) == 0 && old.sa_handler != SIG_IGN))
            (void)sigaction(ending_signals[i], &action, NULL);
    }
    (void)signal(SIGCHLD, SIG_DFL);
    /* The server must outlive a reader of the output, such as `head`. */
    (void)signal(SIGPIPE, SIG_IGN);
}

bool child_is_running(void)
{
    int status;
    pid_t wanted = getpid() == 1 ? -1 : server_pid;
    for (pid_t pid; wanted != 0 && (pid = waitpid(wanted, &status, WNOHANG)) > 0;)
        if (pid == server_pid)
            note_exit(status);
    return server_pid != 0;
}

int child_exit_status(void)
{
    return server_status;
}

/* ---- Starting ---- */

struct launch {
    const char *program;
    char **argv;
    char *notify; /* the variable NOTIFY_SOCKET, with its value */
    pid_t parent;
};

/* The server reports on this socket that it is ready, as it would to systemd. */
static int open_notify_socket(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t n = strlen(name);
    memcpy(address.sun_path + 1, name, n);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && bind(fd, (const struct sockaddr *)(const void *)&address,
                        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + n)) != 0) {
        close(fd);
        return -1;
    }
    return fd;
}

static char **arguments_for(const struct service *v)
{
    return (void *)tool_concat(v->s, ARGV("moat"), v->args); /* execve does not change them */
}

/* The server would warn about ETCD_ variables, which its configuration file overrides. */
static char **environment_for(const struct service *v, char *notify)
{
    size_t count = 0;
    while (environ[count])
        count++;
    char **envp = arena_zalloc(&v->s->arena, (count + 2) * sizeof(*envp));
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        struct slice name = slice_before(slice_str(environ[i]), '=');
        if (!slice_has_prefix(name, SLICE_LIT("ETCD_")) && !slice_is(name, "NOTIFY_SOCKET"))
            envp[kept++] = environ[i];
    }
    envp[kept] = notify;
    return envp;
}

static NORETURN void become_server(const struct service *v, const struct launch *l)
{
    static const char failed[] = "moat: cannot run the server\n";
    const struct account *a = &v->account;
    sigset_t none;
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int log = v->log ? open(v->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600) : -1;
    (void)dup2(null, STDIN_FILENO);
    (void)dup2(null, STDOUT_FILENO);
    if (log >= 0)
        (void)dup2(log, STDERR_FILENO);
    /* For another account, this process stays as the server's supervisor, and must then hold none
     * of the command's locks. */
    bool ready = prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == l->parent &&
                 (a->uid == 0 || separate_drop_descriptors(-1)) &&
                 separate_become(a, &(struct separate_options){0});
    sigemptyset(&none);
    (void)pthread_sigmask(SIG_SETMASK, &none, NULL);
    if (ready) {
        char **envp = environment_for(v, l->notify);
        execvpe(l->program, l->argv, envp);
        /* The service's account may be unable to enter the program's directory. */
        execve("/proc/self/exe", l->argv, envp);
    }
    (void)!write(STDERR_FILENO, failed, sizeof(failed) - 1);
    _exit(CANNOT_RUN);
}

static bool spawn(const struct service *v, const struct launch *l)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    fflush(NULL);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = fork();
    if (pid == 0)
        become_server(v, l);
    server_pid = pid > 0 ? pid : 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return pid > 0;
}

enum rc child_start(const struct service *v)
{
    struct setup *s = v->s;
    uint64_t id;
    os_random(&id, sizeof(id));
    const char *socket_name = setup_text(s, "moat-%016" PRIx64, id);
    const struct launch l = {setup_program(s), arguments_for(v),
                             setup_text(s, "NOTIFY_SOCKET=@%s", socket_name), getpid()};
    struct pollfd notify = {.fd = open_notify_socket(socket_name), .events = POLLIN};
    bool started = notify.fd >= 0 && spawn(v, &l);
    enum rc rc = started ? RC_OK : rc_of_errno(errno);
    while (started && child_is_running() && poll(&notify, 1, READY_POLL_MS) <= 0)
        ;
    /* The socket stays open while the server runs, for its message that it is stopping. */
    if (notify.fd >= 0 && server_pid == 0)
        close(notify.fd);
    if (!started)
        return err_set(&s->err, rc, "cannot start a process for %s: %s", v->title, rc_text(rc));
    return server_pid != 0 ? RC_OK : err_set(&s->err, RC_IO, "%s did not start", v->title);
}
