/* misc - the commands version, empty, options, help and completion. */
#include "cmd/ctl/print.h"
#include "core/cli/help.h"

#include <stdio.h>

int cmd_version(struct ctl *ctl)
{
    printf("etcdctl version: 3.7.0\nAPI version: 3.7\n");
    (void)ctl;
    return EXIT_OK;
}

int cmd_empty(struct ctl *ctl)
{
    struct pb_health_check_response answer;
    if (ctl->args.n > 0)
        return cli_fail(EXIT_BAD_ARGS, "empty command does not accept any arguments");
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    return ctl_call(ctl, METHOD_HEALTH_CHECK, &(struct pb_health_check_request){0}, &answer);
}

int cmd_options(struct ctl *ctl)
{
    struct buf out = {0};
    help_options(ctl->cli->program, &out);
    print_buf(&out);
    return EXIT_OK;
}

int cmd_help(struct ctl *ctl)
{
    return cli_help(ctl->cli);
}

int cmd_completion(struct ctl *ctl)
{
    struct buf script = {0};
    ctl->caller->completion(ctl->args.v[0], &script);
    print_buf(&script);
    return EXIT_OK;
}
