#include "io/child.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/conn_private.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

/* Its end is looked for so often. SIGCHLD belongs to the whole process, not to a loop. */
#define LOOK_MS 50u

struct child {
    struct conn_owner owner;
    struct list item;
    struct io_loop *loop;
    struct timer look;
    uint32_t waited_ms;
    pid_t pid;
};

static void forget(struct child *c)
{
    timer_stop(&c->loop->timers, &c->look);
    list_remove(&c->item);
    free(c);
}

static bool runs(const struct child *c)
{
    return waitpid(c->pid, NULL, WNOHANG) == 0;
}

static void on_look(struct timer *t)
{
    struct child *c = CONTAINER_OF(t, struct child, look);
    if (!runs(c)) {
        forget(c);
        return;
    }
    c->waited_ms += LOOK_MS;
    if (c->waited_ms % IO_CHILD_GRACE_MS == 0)
        (void)kill(c->pid, c->waited_ms == IO_CHILD_GRACE_MS ? SIGTERM : SIGKILL);
    env_after(&c->loop->env, t, (uint64_t)LOOK_MS * NS_PER_MS);
}

static void on_gone(struct conn_owner *owner, struct io_conn *conn)
{
    (void)conn;
    on_look(&CONTAINER_OF(owner, struct child, owner)->look);
}

/* 0, or an errno. The signals that we block, or ignore for our own sake, work for the program. */
static int spawn(const char *const *argv, int fd, pid_t *pid)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the cast only drops a const */
    char *const *words = (char *const *)(uintptr_t)argv;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t signals;
    must(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attr) == 0);
    must(posix_spawn_file_actions_adddup2(&files, fd, STDIN_FILENO) == 0);
    must(posix_spawn_file_actions_adddup2(&files, fd, STDOUT_FILENO) == 0);
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attr, &signals);
    sigaddset(&signals, SIGPIPE);
    posix_spawnattr_setsigdefault(&attr, &signals);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int errnum = posix_spawnp(pid, argv[0], &files, &attr, words, environ);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return errnum;
}

static enum rc cannot_run(const char *program, int errnum, struct err *err)
{
    char why[128];
    return err_set(err, rc_of_errno(errnum), "cannot run %s: %s", program,
                   strerror_r(errnum, why, sizeof(why)));
}

enum rc io_child_start(struct io_loop *loop, const char *const *argv,
                       struct layer *(*started)(void *arg, struct io_conn *c), void *arg,
                       struct err *err)
{
    int pair[2];
    pid_t pid = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return cannot_run(argv[0], errno, err);
    int errnum = spawn(argv, pair[1], &pid);
    close(pair[1]);
    if (errnum) {
        close(pair[0]);
        return cannot_run(argv[0], errnum, err);
    }
    struct child *c = mem_alloc(sizeof(*c));
    *c = (struct child){.owner.gone = on_gone, .loop = loop, .look.fire = on_look, .pid = pid};
    list_add_tail(&loop->children, &c->item);
    struct io_conn *conn = conn_new(loop, pair[0], &(struct io_sockaddr){0}, &c->owner);
    if (!conn) {
        close(pair[0]);
        on_look(&c->look);
        return cannot_run(argv[0], EMFILE, err);
    }
    struct layer *layer = started(arg, conn);
    if (layer)
        conn_start(conn, layer, 0);
    else
        conn_close(conn, RC_CANCELED);
    return RC_OK;
}

void children_close(struct io_loop *loop)
{
    for (struct list *item; (item = list_pop(&loop->children));) {
        struct child *c = CONTAINER_OF(item, struct child, item);
        if (runs(c))
            (void)kill(c->pid, SIGTERM);
        forget(c);
    }
}
