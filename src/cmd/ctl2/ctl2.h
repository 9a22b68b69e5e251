/* ctl2 - `moat ctl`, and moat under the name etcdctl: etcdctl's commands for API 2.
 *
 * What it prints, its exit codes and its error lines are those of etcdctl 3.4 with ETCDCTL_API=2,
 * the last that had them all. Only as `moat ctl` it adds a line that explains an error. */
#ifndef MOAT_CMD_CTL2_CTL2_H
#define MOAT_CMD_CTL2_CTL2_H

#include "core/cli/command.h"
#include "net/tls/tls.h"

extern const struct program ctl2_program;

/* Is the command line behind the program's name for API 2? ETCDCTL_API decides. Without it, a line
 * is if API 2 understands all of it, and it has a command or an option that API 3 has not. */
bool ctl2_is_selected(int argc, char **argv);

/* What `backup` is to do. A directory of a log may be "". */
struct ctl2_backup {
    const char *data_dir;
    const char *wal_dir;
    const char *backup_dir;
    const char *backup_wal_dir;
    /* How to reach the server, should it be running. */
    const char *endpoints; /* NULL: none are given */
    const char *user;      /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
};

/* What ctl2 cannot know by itself. */
struct ctl2_caller {
    const char *name; /* what the program was called by: "moat ctl" or "etcdctl" */
    enum rc (*backup)(const struct ctl2_backup *what, struct err *err);
};

/* Run the command line. Returns the exit status. */
int ctl2_main(int argc, char **argv, const struct ctl2_caller *caller);

#endif
