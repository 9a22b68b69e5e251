/* relay - parses the command line of `moat relay`. */
#include "ssh/client/relay.h"

#include "cmd/common/cmd.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Parse an address. A bare number is a port on localhost, and any other text without a colon is a
 * Unix socket path. */
static enum rc read_address(const char *text, struct address *out, struct err *err)
{
    const char *before = text[strspn(text, "0123456789")] ? "unix:" : "localhost:";
    AUTO(mem_free_at) char *whole = mem_printf("%s%s", strchr(text, ':') ? "" : before, text);
    return address_parse(whole, out, err);
}

/* Return an error message if the options conflict, or NULL. */
static const char *option_conflict(const struct relay_options *opt, bool each)
{
    if (!opt->listen && !opt->connect)
        return "specify an ADDRESS, --listen ADDRESS or --connect ADDRESS";
    if (opt->command && opt->connect && (opt->listen || opt->plain))
        return "a command requires exactly one of --listen and --connect";
    if (each && !opt->command)
        return "--each needs --listen and a command";
    if (!opt->command && !opt->plain && !(opt->listen && opt->connect) && isatty(STDIN_FILENO))
        return "standard input is a terminal, not another relay: give a command that starts the "
               "other relay after --, or start this relay through ssh -T";
    return NULL;
}

int moat_relay(struct cli *cli)
{
    const struct flag_args *args = &cli->args;
    const char *listen = flag_given(&cli->flags, "listen");
    const char *connect = flag_given(&cli->flags, "connect");
    bool each = flag_bool(&cli->flags, "each");
    struct address from;
    struct address to;
    struct err err = {0};
    char *end;
    unsigned long mode = strtoul(flag_string(&cli->flags, "mode"), &end, 8);
    if (*end || mode == 0 || mode > 0777)
        return cli_usage_error(cli, "--mode must be octal permissions, such as 660");
    if (args->dash > (listen || connect ? 0 : 2))
        return cli_usage_error(cli, "unexpected argument \"%s\"; to run a command, put it after --",
                               args->v[args->dash - 1]);
    /* Like nc, accept HOST PORT as two arguments. `pair` holds them joined as HOST:PORT. */
    AUTO(mem_free_at) char *pair = NULL;
    if (args->dash == 2)
        pair = mem_printf(strchr(args->v[0], ':') ? "[%s]:%s" : "%s:%s", args->v[0], args->v[1]);
    if (args->dash > 0)
        connect = pair ? pair : args->v[0];
    if ((listen && read_address(listen, &from, &err) != RC_OK) ||
        (connect && read_address(connect, &to, &err) != RC_OK))
        return cli_usage_error(cli, "%s", err.text);
    const struct relay_options opt = {
        .listen = listen ? &from : NULL,
        .connect = connect ? &to : NULL,
        .command = args->n > args->dash ? (const char *const *)args->v + args->dash : NULL,
        .plain = each || args->dash > 0,
        .mode = (unsigned)mode,
        .verbose = flag_bool(&cli->flags, "verbose")};
    const char *why = option_conflict(&opt, each);
    if (why)
        return cli_usage_error(cli, "%s", why);
    if (relay_run(&opt, &err) == RC_OK)
        return 0;
    fprintf(stderr, "moat relay: %s\n", err.text);
    return 1;
}
