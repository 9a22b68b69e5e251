/* ctl - etcdctl's commands for the v3 API, run as `moat ctl` or under the name etcdctl.
 *
 * Standard output, exit codes and "Error:" lines match etcdctl 3.7, so that existing scripts work
 * unchanged. When run as `moat ctl`, it also prints a moat server's explanation on the line after
 * an error. */
#ifndef MOAT_CMD_CTL_CTL_H
#define MOAT_CMD_CTL_CTL_H

#include "core/cli/cli.h"

extern const struct program ctl_program;

/* What the caller of ctl_main supplies: the program's name, and functions that this directory
 * cannot call directly. */
struct ctl_caller {
    const char *name; /* the name by which the program was invoked: "moat ctl" or "etcdctl" */
    /* Run an offline command, which works on files. Before etcd 3.6, etcdctl included these
     * commands of etcdutl. */
    int (*offline)(struct cli *cli);
    /* Append the completion script for a shell, which is one of completion_shells. */
    void (*completion)(const char *shell, struct buf *out);
};

/* Run a command line and return the exit status. argv excludes the program's name. */
int ctl_main(int argc, char **argv, const struct ctl_caller *caller);

/* For --debug: print on standard error whether DNSSEC validated the discovered endpoints. */
void ctl_print_dnssec_status(const char *domain, bool validated);

#endif
