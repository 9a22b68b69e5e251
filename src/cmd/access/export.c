/* export - `moat access export`, which writes a cluster's users and rights as an access file. */
#include "access/cluster/export.h"

#include "cmd/access/access.h"
#include "cmd/access/connect.h"

const char access_export_about[] =
    "Prints the cluster's users, with their effective rights and limits, as an access file. The\n"
    "file holds no passwords. The cluster is found as by `moat ctl`, and may be moat or etcd.\n\n"
    "Exit status: 0 success, 2 invalid command line or no answer.";

const struct flag access_export_flags[] = {ACCESS_CONNECTION_FLAGS};

_Static_assert(sizeof((struct flag[]){ACCESS_CONNECTION_FLAGS}) == sizeof(access_export_flags),
               "ACCESS_CONNECTION_FLAGS_N is the number of these flags");

int moat_access_export(struct cli *cli)
{
    AUTO(access_disconnect) struct access_connection c = {0};
    struct buf out = {0};
    if (cli->args.n != 0)
        return cli_usage_error(cli,
                               "export prints the file, as in: moat access export >access.yaml");
    if (!access_connect(&c, cli))
        return 2;
    if (!c.cluster.auth_enabled)
        fputs("warning: authentication is disabled, so the cluster does not enforce these rights\n",
              stderr);
    access_export(&c.cluster, &out);
    cli_print(&out, stdout);
    return 0;
}
