/* bootstrap - `moat bootstrap`, which tells the servers listed in a members file to create their
 * cluster. */
#include "cmd/common/cmd.h"
#include "server/run/bootstrap_request.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static void print_reason(const char *reason)
{
    fprintf(stderr, "%s\n", reason);
}

int moat_bootstrap(struct cli *cli)
{
    const struct bootstrap_request request = {.members_file =
                                                  flag_string(&cli->flags, "members-file"),
                                              .tls = {.cacert = flag_given(&cli->flags, "cacert"),
                                                      .cert = flag_given(&cli->flags, "cert"),
                                                      .key = flag_given(&cli->flags, "key")},
                                              .on_waiting = print_reason};
    struct err err = {0};
    uint64_t cluster;
    if (cli->args.n > 0)
        return cli_usage_error(cli, "accepts 0 arg(s), received %zu", cli->args.n);
    (void)signal(SIGINT, _exit); /* PID 1 in a container ignores signals that have no handler */
    (void)signal(SIGTERM, _exit);
    if (bootstrap_request_run(&request, &cluster, &err) != RC_OK) {
        fprintf(stderr, "moat: %s\n", err.text);
        return 1;
    }
    printf("cluster %" PRIx64 " exists\n", cluster);
    return 0;
}
