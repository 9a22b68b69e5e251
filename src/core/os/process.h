/* process - resource limits, memory locking, metrics, signals and children of the current process.
 */
#ifndef MOAT_CORE_OS_PROCESS_H
#define MOAT_CORE_OS_PROCESS_H

#include "core/base/buf.h"
#include "core/base/cc.h"
#include "core/base/err.h"

#include <sys/types.h>

/* Raise the soft limit on open files to the hard limit. Returns the limit now in effect. */
uint64_t process_raise_fd_limit(void);

/* Lock the process's memory so that it is never swapped; each page is locked on first use. On
 * failure, sets err and returns RC_PERMISSION or RC_LIMIT. */
MUST_USE enum rc process_lock_memory(struct err *err);

/* Return true if the program is linked statically, as in the release files. */
bool process_is_static(void);
/* Read the running program's file into an empty buffer. Returns false and sets errno on failure. */
bool process_read_program(struct buf *out);
/* true for the running program's file or a copy of it */
bool process_is_own_program(const char *path);

/* Return true if the process was started from a terminal, which may later be closed. */
bool process_has_terminal(void);

/* Return the resident bytes of memory-mapped files (VmRSS minus RssAnon), or 0 if unknown. */
uint64_t process_resident_file_bytes(void);

/* Append the process_ and os_fd_ metrics, named as in Prometheus' client libraries. The values come
 * from proc(5) and getrusage(2). */
void process_write_metrics(struct buf *out);

/* Block SIGINT and SIGTERM, and return a descriptor that becomes readable when either arrives. On
 * failure, returns -1, and the signals still terminate the process. */
int process_catch_stop(void);
bool process_take_stop(int fd); /* consumes pending signals; true if there were any */
void process_mask_signal(int how, int signum); /* pthread_sigmask for one signal */

#define PROCESS_SELF "/proc/self/exe" /* the running program */
#define PROCESS_PIPE (-2)

struct process_options {
    const char *const *argv;
    const char *program; /* the file to run; if NULL, argv[0] is searched in PATH */
    char *const *env;    /* NULL: the environment of this process */
    int fds[3];          /* standard input, output and error; -1 means /dev/null */
};

/* Start a program with no signal blocked and SIGPIPE not ignored. Returns 0 or an errno. */
int process_spawn(const struct process_options *opt, pid_t *pid);
/* Wait for a child to end. Returns its status as in waitpid(2), or -1 if there is no such child. */
int process_wait(pid_t pid);
/* Start a program with a pipe in place of each PROCESS_PIPE in opt.fds. The caller reads from *fd,
 * closes it, and waits for *pid. Returns 0 or an errno. */
int process_spawn_piped(struct process_options opt, int *fd, pid_t *pid);

#endif
