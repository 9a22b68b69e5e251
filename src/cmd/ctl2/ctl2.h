/* ctl2 - etcdctl's commands for the v2 API, run as `moat ctl` or under the name etcdctl.
 *
 * Output, exit codes and error lines match etcdctl 3.4 with ETCDCTL_API=2, the last release that
 * had all these commands. When run as `moat ctl`, it also prints a line that explains an error. */
#ifndef MOAT_CMD_CTL2_CTL2_H
#define MOAT_CMD_CTL2_CTL2_H

#include "core/cli/command.h"
#include "net/tls/tls.h"

extern const struct program ctl2_program;

/* Return whether a command line (without the program's name) is for the v2 API. ETCDCTL_API decides
 * if it is set. Otherwise, the whole line must be valid for v2 and must contain a command or an
 * option that v3 does not have. */
bool ctl2_is_selected(int argc, char **argv);

/* The options of `etcdctl backup`. The two WAL directories may be "". */
struct ctl2_backup {
    const char *data_dir;
    const char *wal_dir;
    const char *backup_dir;
    const char *backup_wal_dir;
    /* How to connect to the server if it is running. */
    const char *endpoints; /* NULL if not given */
    const char *user;      /* NAME:PASSWORD, or NULL */
    struct tls_options tls;
};

/* What the caller of ctl2_main supplies: the program's name, and the backup function, which this
 * directory cannot call directly. */
struct ctl2_caller {
    const char *name; /* the name by which the program was invoked: "moat ctl" or "etcdctl" */
    enum rc (*backup)(const struct ctl2_backup *what, struct err *err);
};

/* Run the command line. Returns the exit status. */
int ctl2_main(int argc, char **argv, const struct ctl2_caller *caller);

#endif
