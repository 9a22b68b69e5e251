/* separate - continues a command of root in a process of another account that inherits nothing.
 *
 * That process has its own session, and no terminal, variable, descriptor, working directory or
 * supplementary group of root. Root's process stays behind as its supervisor: it copies the output
 * from pipes, passes on signals, and reports the exit status. Memory is inherited, so a caller that
 * may hold a secret uses account_job.h. */
#ifndef MOAT_SETUP_COMMAND_SEPARATE_H
#define MOAT_SETUP_COMMAND_SEPARATE_H

#include "setup/command/account.h"

#define SEPARATE_OUTPUTS 3 /* standard output, standard error, and the result of output.h */

struct separate_options {
    const gid_t *groups; /* the supplementary groups */
    size_t groups_n;
    const char *dir;    /* the working directory; NULL for "/" */
    bool reads_line;    /* pass on one line of standard input, as the answer to a prompt */
    const char *hidden; /* a text that is removed from the output, or NULL */
};

struct supervisor {
    struct account account;
    const char *hidden;
    pid_t child;
    int signals;
    int input; /* the pipe to the child's standard input, or -1 */
    struct {
        int from, to;
    } outputs[SEPARATE_OUTPUTS];
    int status; /* of the child, as a shell would report it */
};

/* Return only in the account's process, or with false if there can be none. The supervisor exits
 * when that process does. For the caller's own account, this does nothing. */
MUST_USE bool separate_become(const struct account *a, const struct separate_options *opt);

/* Like fork(2), for a supervisor that has other work. The account must not be the caller's. */
MUST_USE pid_t separate_fork(struct supervisor *v, const struct account *a,
                             const struct separate_options *opt);
/* Serve the child for up to timeout_ms; -1 waits for an event. Returns false once it has exited. */
bool separate_supervise(struct supervisor *v, int timeout_ms);

/* Point all descriptors above 2, except `kept`, at /dev/null. Their numbers stay in use, because
 * their owners may still close them. */
MUST_USE bool separate_drop_descriptors(int kept);

#endif
