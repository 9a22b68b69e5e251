/* inner - what the forms of `moat probe` share. Private to cmd/probe. */
#ifndef MOAT_CMD_PROBE_INNER_H
#define MOAT_CMD_PROBE_INNER_H

#include "access/file/file.h"
#include "access/probe/report.h"
#include "core/cli/cli.h"
#include "net/io/blocking.h"

#define PROBE_EXIT_UNDECIDED 2

struct probe_command {
    struct cli *cli;
    const char *url;                /* accepted by probe_target_check */
    const struct access_file *file; /* NULL without --access */
    struct blocking_loop *loop;
    uint64_t timeout_ms; /* for each attempt */
};

/* Probe the server and fill the report. Returns 0, or prints an error and returns the exit
 * status. */
int probe_command_etcd(const struct probe_command *c, struct probe_report *report);
int probe_command_ssh(const struct probe_command *c, struct probe_report *report);

#endif
