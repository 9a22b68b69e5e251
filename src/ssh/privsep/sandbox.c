/* The seccomp(2) and landlock(7) sandboxes. The filters are allowlists, so system calls that Linux
 * adds later are denied. They are short enough to need no library. */
#include "ssh/privsep/sandbox.h"

#include "core/base/buf.h"
#include "core/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__) && defined(__LP64__)
#    define ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#    define ARCH AUDIT_ARCH_AARCH64
#endif

enum process { SIGNER, KEEPER, HUB };

#ifdef ARCH

/* clang-format off */
static const uint32_t for_all[] = {
    SYS_read, SYS_write, SYS_writev, SYS_recvmsg, SYS_sendmsg, SYS_close,
    SYS_brk, SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_futex,
    SYS_getrandom, SYS_getpid, SYS_gettid, SYS_clock_gettime, SYS_gettimeofday, SYS_sched_yield,
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_sigaltstack, SYS_restart_syscall,
    SYS_exit, SYS_exit_group,
};

/* System calls for files and sockets, and those that NSS modules (nsswitch.conf(5)) need. */
static const uint32_t for_keeper_and_hub[] = {
    SYS_openat, SYS_fstat, SYS_newfstatat, SYS_statx, SYS_statfs, SYS_fstatfs, SYS_faccessat,
    SYS_readlinkat, SYS_getdents64, SYS_getcwd, SYS_lseek, SYS_pread64, SYS_readv, SYS_fcntl,
    SYS_flock, SYS_dup, SYS_dup3, SYS_unlinkat, SYS_umask,
    SYS_bind, SYS_listen, SYS_connect, SYS_shutdown, SYS_sendto, SYS_sendmmsg, SYS_recvfrom,
    SYS_getsockname, SYS_getpeername, SYS_getsockopt, SYS_setsockopt,
    SYS_ppoll, SYS_pselect6, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, SYS_eventfd2,
    SYS_pipe2, SYS_timerfd_create, SYS_timerfd_settime, SYS_clock_nanosleep, SYS_clock_getres,
    SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_uname, SYS_sysinfo,
    SYS_sched_getaffinity, SYS_set_robust_list, SYS_rseq, SYS_renameat, SYS_renameat2, SYS_fsync,
#ifdef __x86_64__
    SYS_access, SYS_readlink, SYS_dup2, SYS_unlink, SYS_poll, SYS_epoll_wait, SYS_time,
#endif
};

static const uint32_t for_keeper[] = {SYS_openat2, SYS_setgroups, SYS_setresgid, SYS_setresuid};

static const uint32_t for_hub[] = {
    SYS_accept4, SYS_socketpair, SYS_pwrite64, SYS_fdatasync, SYS_ftruncate, SYS_wait4,
    SYS_getrusage,
};
/* clang-format on */

#    define LOAD   (BPF_LD | BPF_W | BPF_ABS)
#    define EQUALS (BPF_JMP | BPF_JEQ | BPF_K)
#    define HAS    (BPF_JMP | BPF_JSET | BPF_K)
#    define RETURN (BPF_RET | BPF_K)

/* Append one BPF instruction. If it is a test and the test fails, the next `skip` instructions are
 * skipped. */
static void step(struct buf *filter, uint16_t code, uint32_t value, uint8_t skip)
{
    struct sock_filter s = {.code = code, .jf = skip, .k = value};
    buf_append(filter, &s, sizeof(s));
}

static void allow(struct buf *filter, const uint32_t *calls, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        step(filter, EQUALS, calls[i], 1);
        step(filter, RETURN, SECCOMP_RET_ALLOW, 0);
    }
}

/* Allow a system call if one argument passes a test. Only the low 32 bits are tested, because the
 * kernel ignores the high bits of these arguments. */
static void allow_if(struct buf *filter, uint32_t call, uint32_t argument, uint16_t test,
                     uint32_t value)
{
    step(filter, EQUALS, call, 4);
    step(filter, LOAD, (uint32_t)offsetof(struct seccomp_data, args) + 8 * argument, 0);
    step(filter, test, value, 1);
    step(filter, RETURN, SECCOMP_RET_ALLOW, 0);
    step(filter, LOAD, offsetof(struct seccomp_data, nr), 0);
}

static bool install(const struct buf *f)
{
    struct sock_fprog program = {(unsigned short)(f->n / sizeof(struct sock_filter)), (void *)f->p};
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) == 0;
}

static void forbid_rings(void)
{
    AUTO(buf_fini) struct buf f = {0};
    step(&f, LOAD, offsetof(struct seccomp_data, nr), 0);
    step(&f, EQUALS, SYS_io_uring_setup, 1);
    step(&f, RETURN, SECCOMP_RET_ERRNO | ENOSYS, 0);
    step(&f, RETURN, SECCOMP_RET_ALLOW, 0);
    /* Ignore errors. If this fails, filter_calls fails too, and that failure is logged. */
    (void)install(&f);
}

static bool filter_calls(enum process process)
{
    AUTO(buf_fini) struct buf f = {0};
    step(&f, LOAD, offsetof(struct seccomp_data, arch), 0);
    step(&f, EQUALS, ARCH, 1);
    step(&f, BPF_JMP | BPF_JA, 1, 0);
    step(&f, RETURN, SECCOMP_RET_KILL_PROCESS, 0);
    step(&f, LOAD, offsetof(struct seccomp_data, nr), 0);
    allow(&f, for_all, ARRAY_LEN(for_all));
    allow_if(&f, SYS_tgkill, 0, EQUALS, (uint32_t)getpid()); /* for abort(3) */
    if (process != SIGNER) {
        allow(&f, for_keeper_and_hub, ARRAY_LEN(for_keeper_and_hub));
        allow_if(&f, SYS_socket, 0, EQUALS, AF_UNIX);
        allow_if(&f, SYS_prlimit64, 0, EQUALS, 0); /* only for this process */
        allow_if(&f, SYS_ioctl, 1, EQUALS, FIONREAD);
        allow_if(&f, SYS_clone, 0, HAS, CLONE_THREAD);    /* thread creation without clone3 */
        allow_if(&f, SYS_ioctl, 1, EQUALS, SIOCGIFINDEX); /* for IPv6 link-local zones */
        allow_if(&f, SYS_ioctl, 1, EQUALS, SIOCGIFNAME);
    }
    if (process == KEEPER)
        allow(&f, for_keeper, ARRAY_LEN(for_keeper));
    if (process == HUB) {
        allow(&f, for_hub, ARRAY_LEN(for_hub));
        allow_if(&f, SYS_socket, 0, EQUALS, AF_INET);
        allow_if(&f, SYS_socket, 0, EQUALS, AF_INET6);
        allow_if(&f, SYS_ioctl, 1, EQUALS, FIONBIO);
        allow_if(&f, SYS_ioctl, 1, EQUALS, TIOCOUTQ);
    }
    step(&f, RETURN, SECCOMP_RET_ERRNO | ENOSYS, 0);
    return install(&f);
}

#else

static void forbid_rings(void)
{
}

static bool filter_calls(enum process process)
{
    (void)process;
    return false;
}

#endif

#define READ     (LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR)
#define TRUNCATE (1ULL << 14) /* Landlock ABI 3 and later; missing from Debian 12's headers */

struct ruleset {
    int fd; /* -1 if the kernel has no Landlock */
    uint64_t handled;
};

static struct ruleset ruleset_open(void)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0L, LANDLOCK_CREATE_RULESET_VERSION);
    struct landlock_ruleset_attr all = {
        .handled_access_fs = (2 * LANDLOCK_ACCESS_FS_MAKE_SYM - 1) | (version >= 3 ? TRUNCATE : 0),
    };
    return (struct ruleset){(int)syscall(SYS_landlock_create_ruleset, &all, sizeof(all), 0),
                            all.handled_access_fs};
}

/* Allow access beneath a path. A path that does not exist is skipped. */
static void grant(struct ruleset r, int dir, const char *path, uint64_t access)
{
    int fd = openat(dir, path, O_PATH | O_CLOEXEC);
    if (fd < 0)
        return;
    struct landlock_path_beneath_attr rule = {access & r.handled, fd};
    syscall(SYS_landlock_add_rule, r.fd, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    close(fd);
}

/* Non-NULL in sanitizer builds. These run without the sandbox, because sanitizers write reports,
 * start programs and ptrace their own process. */
extern void sanitizer_hook(void) __asm__("__sanitizer_set_report_path") __attribute__((weak));

static struct sandbox enter(enum process process, struct ruleset r)
{
    struct sandbox m = {.no_new_privs = prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0};
    if (!sanitizer_hook) {
        m.landlock = syscall(SYS_landlock_restrict_self, r.fd, 0) == 0;
        m.seccomp = filter_calls(process);
    }
    if (r.fd >= 0)
        close(r.fd);
    return m;
}

void sandbox_prepare(void)
{
    if (!sanitizer_hook && prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0)
        forbid_rings();
}

struct sandbox sandbox_hub(int state_fd, struct log *log)
{
    /* Allow whole directories, because a Landlock rule for a file is lost when the file is
     * replaced. */
    static const char *const readable[] = {"/etc", "/usr", "/lib", "/lib64", "/proc"};
    AUTO(mem_free_at) char *resolver = realpath("/etc/resolv.conf", NULL);
    struct ruleset r = ruleset_open();
    for (size_t i = 0; i < ARRAY_LEN(readable); i++)
        grant(r, AT_FDCWD, readable[i], READ);
    if (resolver)
        grant(r, AT_FDCWD, dirname(resolver), READ); /* NOLINT(concurrency-mt-unsafe) */
    grant(r, AT_FDCWD, "/dev/null", LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE);
    grant(r, state_fd, ".",
          READ | TRUNCATE | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG |
              LANDLOCK_ACCESS_FS_REMOVE_FILE);
    struct sandbox m = enter(HUB, r);
    log_info(log, "hub.sandbox", "uid", U64(geteuid()), "no_new_privs", BOOL(m.no_new_privs),
             "seccomp", BOOL(m.seccomp), "landlock", BOOL(m.landlock));
    return m;
}

struct sandbox sandbox_monitor(const char *enrolled)
{
    struct ruleset r = ruleset_open();
    grant(r, AT_FDCWD, "/", READ | LANDLOCK_ACCESS_FS_MAKE_SOCK | LANDLOCK_ACCESS_FS_REMOVE_FILE);
    if (enrolled)
        grant(r, AT_FDCWD, enrolled,
              TRUNCATE | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG);
    return enter(KEEPER, r);
}

struct sandbox sandbox_signer(void)
{
    return enter(SIGNER, ruleset_open());
}
