#include "cmd/common/cmd.h"

#include "cmd/common/ctl_hint.h"
#include "core/crypto/provider.h"

#include <string.h>

const struct completion_name moat_names[] = {
    {"moat", ""},
    {"cfssl", "cfssl"},
    {"cfssl-bundle", "cfssl bundle"},
    {"cfssl-certinfo", "cfssl certinfo"},
    {"cfssl-newkey", "cfssl genkey"},
    {"cfssljson", "cfssljson"},
    {"etcd", "server"},
    {"etcd-ca", "etcd-ca"},
    {"etcdctl", "ctl"},
    {"etcdutl", "etcdutl"},
    {"ssh", "tunnel"},
};
const size_t moat_names_n = ARRAY_LEN(moat_names);

int cmd_run(const struct command *c, struct cli *cli)
{
    /* Scripts run these commands often, and reading openssl.cnf would slow their start. */
    const bool is_light = strcmp(c->path, "ctl") == 0 || strcmp(c->path, "relay") == 0 ||
                          strcmp(c->path, "version") == 0;
    if (!is_light)
        provider_exit_if_unusable();
    return ((const struct cmd *)(const void *)c)->run(cli);
}

int cmd_main(const struct program *program, const char *name, int argc, char **argv)
{
    struct cli cli = {.program = program, .name = name};
    int status;
    if (strcmp(name, "moat") == 0 && ctl_hint_print(program, argc, argv))
        return 2;
    if (cli_open(&cli, argc, argv, &status))
        status = cmd_run(cli.command, &cli);
    return cli_close(&cli, status);
}

bool cmd_wants_json(const struct cli *cli, bool *json)
{
    const char *format = flag_string(&cli->flags, "write-out");
    *json = strcmp(format, "json") == 0;
    if (*json || strcmp(format, "simple") == 0)
        return true;
    cli_usage_error(cli, "invalid --write-out=%s: expected json or simple", format);
    return false;
}
