/* sshprobe - logs in to one SSH server, and measures what the credential can do there
 * (moat-probe(1), SSH SERVERS).
 *
 * The probe asks only about the addresses that the operator or the access file names, and about
 * addresses at which nothing can listen. It sends no data through a forward, accepts no forwarded
 * connection, and leaves no listener or socket file behind. */
#ifndef MOAT_ACCESS_SSHPROBE_SSHPROBE_H
#define MOAT_ACCESS_SSHPROBE_SSHPROBE_H

#include "access/file/file.h"
#include "access/probe/report.h"
#include "net/io/loop.h"
#include "ssh/config/client.h"
#include "ssh/proto/rights.h"

struct sshprobe_options {
    struct io_loop *loop;
    const struct sshconf_host *host;
    const struct access_file *file;   /* NULL: judge the key as a key that should only forward */
    const struct ssh_forward *extras; /* further addresses to try, without wildcards */
    size_t extras_n;
    uint32_t timeout_ms; /* for each reply of the server, and for each command */
    /* Receives the messages that ssh would show during the login. */
    void (*notice)(const char *line);
};

/* Run the probe and add its findings to the report. On failure, the report is unusable, and *why
 * is a message of one or more lines that the caller frees. */
MUST_USE enum rc sshprobe_run(const struct sshprobe_options *opt, struct probe_report *report,
                              char **why);

#endif
