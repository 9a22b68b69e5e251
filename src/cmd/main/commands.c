/* commands - `moat help`, and commands such as `moat ctl` that pass their arguments unchanged to a
 * separate command-line parser. */
#include "cmd/common/cmd.h"
#include "cmd/common/complete.h"
#include "cmd/ctl/ctl.h"
#include "cmd/ctl2/ctl2.h"
#include "pki/cfssl/cfssl.h"
#include "pki/etcdca/etcdca.h"

int moat_ctl(struct cli *cli)
{
    const char *name = cli->program ? "moat ctl" : cli->name;
    if (ctl2_is_selected((int)cli->args.n, cli->args.v))
        return ctl2_main((int)cli->args.n, cli->args.v, name);
    return ctl_main((int)cli->args.n, cli->args.v,
                    &(struct ctl_caller){name, etcdutl_offline, complete_script});
}

int moat_cfssl(struct cli *cli)
{
    return cfssl_main(cli->program ? "moat cfssl" : cli->name, (int)cli->args.n, cli->args.v);
}

int moat_cfssljson(struct cli *cli)
{
    return cfssljson_main(cli->program ? "moat cfssljson" : cli->name, (int)cli->args.n,
                          cli->args.v);
}

int moat_etcd_ca(struct cli *cli)
{
    return etcdca_main(cli->program ? "moat etcd-ca" : cli->name, (int)cli->args.n, cli->args.v);
}

/* Run `moat help ctl get` as `moat ctl get --help`. */
int moat_help(struct cli *cli)
{
    cli->args.v[cli->args.n] = (char[]){"--help"}; /* replaces the terminating NULL */
    return cmd_main(cli->program, cli->name, (int)cli->args.n + 1, cli->args.v);
}
