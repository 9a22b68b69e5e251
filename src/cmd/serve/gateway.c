/* gateway - parses the command line of `moat gateway start`, which accepts etcd's flags. */
#include "proxy/tcp/run.h"

#include "cmd/common/cmd.h"

#include <stdio.h>

int moat_gateway_start(struct cli *cli)
{
    const struct flag_value *endpoints = flag_strings(&cli->flags, "endpoints");
    const char *domain = flag_string(&cli->flags, "discovery-srv");
    struct err err = {0};
    /* With --discovery-srv, ignore the default value of --endpoints. */
    const struct gateway_flags flags = {.listen = flag_string(&cli->flags, "listen-addr"),
                                        .endpoints = endpoints->list,
                                        .endpoint_count =
                                            *domain && !endpoints->changed ? 0 : endpoints->list_n,
                                        .domain = domain,
                                        .service = flag_string(&cli->flags, "discovery-srv-name"),
                                        .ca = flag_string(&cli->flags, "trusted-ca-file"),
                                        .insecure = flag_bool(&cli->flags, "insecure-discovery"),
                                        .health_checks = flag_bool(&cli->flags, "health-checks"),
                                        .retry_ns = flag_duration(&cli->flags, "retry-delay")};
    /* Users may wrongly assume that this flag authenticates all endpoints (CVE-2020-15136). */
    if (*flags.ca && (!*domain || flags.insecure))
        fprintf(stderr, "moat: warning: --trusted-ca-file has no effect here: it only verifies "
                        "endpoints found by --discovery-srv without --insecure-discovery; the "
                        "gateway does not terminate TLS\n");
    if (gateway_run(&flags, &err) == RC_OK)
        return 0;
    fprintf(stderr, "moat: %s\n", err.text);
    return 1;
}
