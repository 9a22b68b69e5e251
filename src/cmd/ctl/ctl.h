/* ctl - `moat ctl`, and moat under the name etcdctl: etcdctl's commands for API 3.
 *
 * What it prints to standard output, its exit codes and its "Error: …" lines are those of
 * etcdctl 3.7, so that scripts need not know the difference. Only
 * as `moat ctl` it also says, in a line behind such an error, what a moat server explains. */
#ifndef MOAT_CMD_CTL_CTL_H
#define MOAT_CMD_CTL_CTL_H

#include "core/cli/cli.h"

extern const struct program ctl_program;

/* What ctl cannot know by itself. */
struct ctl_caller {
    const char *name; /* what the program was called by: "moat ctl" or "etcdctl" */
    /* Carry out a command on files: what etcdutl does was part of etcdctl before 3.6. */
    int (*offline)(struct cli *cli);
    /* Append the script for a shell, one of completion_shells. */
    void (*completion)(const char *shell, struct buf *out);
};

/* Run the command line behind the program's name. Returns the exit status. */
int ctl_main(int argc, char **argv, const struct ctl_caller *caller);

/* Leave out what SRV records name without TLS, and say so. */
struct client_endpoints;
void ctl_drop_insecure(struct client_endpoints *all);
/* For --debug: say on standard error whether DNSSEC vouches for what was discovered. */
void ctl_print_dnssec_status(const char *domain, const struct client_endpoints *all);

#endif
