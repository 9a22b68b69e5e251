#include "cmd/cmd.h"

#include "cfssl/cfssl.h"
#include "cmd/backup.h"
#include "cmd/complete.h"
#include "ctl/ctl.h"
#include "ctl2/ctl2.h"
#include "etcdca/etcdca.h"

#include <stdio.h>

int moat_ctl(struct cli *cli)
{
    const char *name = cli->program ? "moat ctl" : cli->name;
    if (ctl2_is_meant((int)cli->args.n, cli->args.v))
        return ctl2_main((int)cli->args.n, cli->args.v, &(struct ctl2_caller){name, backup_make});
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

int moat_version(struct cli *cli)
{
    (void)cli;
    printf("moat %s\n", MOAT_VERSION);
    return 0;
}

/* `moat help ctl get` is `moat ctl get --help`. */
int moat_help(struct cli *cli)
{
    cli->args.v[cli->args.n] = (char[]){"--help"}; /* where the NULL was */
    return cmd_main(cli->program, cli->name, (int)cli->args.n + 1, cli->args.v);
}

const struct completion_name moat_names[] = {
    {"moat", ""},           {"cfssl", "cfssl"}, {"cfssljson", "cfssljson"}, {"etcd", "server"},
    {"etcd-ca", "etcd-ca"}, {"etcdctl", "ctl"}, {"etcdutl", "etcdutl"},     {"ssh", "tunnel"}};
const size_t moat_names_n = ARRAY_LEN(moat_names);

int cmd_run(const struct command *c, struct cli *cli)
{
    return ((const struct cmd *)(const void *)c)->run(cli);
}

int cmd_main(const struct program *program, const char *name, int argc, char **argv)
{
    struct cli cli = {.program = program, .name = name};
    int status;
    if (cli_open(&cli, argc, argv, &status))
        status = cmd_run(cli.command, &cli);
    return cli_close(&cli, status);
}
