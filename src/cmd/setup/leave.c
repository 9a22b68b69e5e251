/* leave - the command line of `moat leave`. */
#include "setup/node/leave.h"
#include "cmd/setup/commands.h"
#include "setup/tunnel/client_join.h"

int moat_leave(struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    struct setup s = {.options = {.name = flag_given(f, "name"), .dir = flag_string(f, "dir")},
                      .cli = cli};
    if (!setup_choose_format(cli))
        return 2;
    if (cli->args.n > 0)
        return cli_usage_error(cli, "leave accepts no arguments; to remove another machine's "
                                    "member, run `moat ctl member remove`");
    if (flag_changed(f, "dir") && !*s.options.dir)
        return cli_usage_error(cli, "--dir is empty");
    return leave_cluster(&s, flag_bool(f, "yes"), flag_bool(f, "force"), client_remove_tunnel);
}
