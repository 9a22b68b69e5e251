/* delay_syncs FILE COMMAND... - runs a command whose calls of fsync and fdatasync can be delayed.
 *
 * FILE holds a struct control, which the caller may change at any time. The command keeps this
 * process's ID, and a child holds its syncs through seccomp. Unlike LD_PRELOAD, that also works for
 * static programs and for Go. */
#include <err.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define HELD_MAX 64
#define CHECK_MS 5

#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#    define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5) /* Linux 5.19 */
#endif

struct control {
    _Atomic uint32_t delay_ms; /* also applies to the syncs that are already held */
    _Atomic uint32_t begun;    /* the number of syncs since the command's start */
    _Atomic uint32_t released;
};

static int64_t now_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static int install_filter(void)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog filter = {.len = sizeof steps / sizeof *steps, .filter = steps};
    /* Without the second flag, each signal would restart a sync and its delay. */
    unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return -1;
    return (int)syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
}

static void hold_syncs(int listener, struct control *c)
{
    uint64_t ids[HELD_MAX] = {0};
    int64_t begun_ms[HELD_MAX] = {0};
    /* A busy processor should not look like a slow disk. Only root may do this. */
    (void)sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1});
    for (;;) {
        uint32_t held = c->begun - c->released;
        struct pollfd waiting = {.fd = listener, .events = held < HELD_MAX ? POLLIN : 0};
        struct seccomp_notif call = {0};
        if (poll(&waiting, 1, held ? CHECK_MS : -1) > 0 &&
            ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) {
            ids[c->begun % HELD_MAX] = call.id;
            begun_ms[c->begun++ % HELD_MAX] = now_ms();
        }
        while (c->released != c->begun &&
               now_ms() - begun_ms[c->released % HELD_MAX] >= c->delay_ms) {
            struct seccomp_notif_resp response = {.id = ids[c->released++ % HELD_MAX],
                                                  .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
            (void)ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response); /* fails after a kill */
        }
    }
}

int main(int argc, char **argv)
{
    if (argc < 3)
        errx(2, "expected FILE COMMAND...");
    int fd = open(argv[1], O_RDWR | O_CLOEXEC);
    struct control *c = mmap(NULL, sizeof *c, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (c == MAP_FAILED)
        err(1, "cannot map %s", argv[1]);
    c->begun = c->released = 0;
    int listener = install_filter();
    if (listener < 0)
        err(1, "cannot install a seccomp listener");
    pid_t parent = getpid();
    pid_t child = fork();
    if (child == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent)
            hold_syncs(listener, c);
        return 0;
    }
    if (child > 0)
        execvp(argv[2], argv + 2);
    err(1, "cannot run %s", argv[2]);
}
