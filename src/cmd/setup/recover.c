/* recover - the command lines of `moat pki recover` and `moat join --trust`. */
#include "setup/node/recover.h"
#include "cmd/setup/commands.h"
#include "setup/node/approve.h"

const char setup_recover_about[] =
    "Rebuilds a lost CA on this member's machine from the sealed copy, even without a quorum.\n"
    "The former attendant stops. Use --dir only if `moat join` was given one.\n\n"
    "Without the recovery key, --new-ca creates a new CA with the default policy.yaml, and a new\n"
    "key. Approve it on every machine with the printed command, then run `moat pki rotate-ca`.";

const struct flag setup_recover_flags[] = {
    {"ca-dir", FLAG_STRING, NULL, "directory for the CA (default: as for moat init)"},
    {"force", FLAG_BOOL, NULL, "move the CA here although its attendant still runs"},
    {"new-ca", FLAG_BOOL, NULL, "create a new CA, because the recovery key is lost too"},
    {"recovery-key", FLAG_STRING, NULL, "the recovery key's file; --new-ca creates it"},
    {"yes", FLAG_BOOL, NULL, "do not ask for confirmation"},
};

int moat_pki_recover(struct cli *cli)
{
    const struct flag_values *f = &cli->flags;
    const char *dir = flag_given(f, "dir");
    struct setup s = {.options.dir = dir ? dir : "", .cli = cli};
    const struct recover_options opt = {.key_file = flag_given(f, "recovery-key"),
                                        .ca_dir = flag_given(f, "ca-dir"),
                                        .new_ca = flag_bool(f, "new-ca"),
                                        .yes = flag_bool(f, "yes"),
                                        .force = flag_bool(f, "force"),
                                        .has_passphrase = flag_given(f, "passphrase-file"),
                                        .read_passphrase = setup_read_passphrase};
    if (!setup_choose_format(cli))
        return 2;
    if (cli->args.n > 0 || !(opt.key_file || opt.new_ca))
        return cli_usage_error(cli, "name the recovery key's file with --recovery-key; if the "
                                    "key is lost, use --new-ca");
    return setup_end(&s, recover_ca(&s, &opt));
}

int moat_join_trust(struct cli *cli)
{
    static const char *const allowed[] = {"trust", "dir", "write-out"};
    struct trust_bundle bundle;
    for (const struct flag_value *v = cli->flags.v; v < cli->flags.v + cli->flags.n; v++)
        if (v->changed &&
            !texts_contain((struct texts){allowed, ARRAY_LEN(allowed)}, v->flag->name))
            return cli_usage_error(cli, "--%s cannot be used with --trust", v->flag->name);
    struct setup s = {.options = setup_options_of(&cli->flags), .cli = cli};
    const char *given = flag_string(&cli->flags, "trust");
    for (size_t i = 0; i < cli->args.n; i++) /* the word was wrapped */
        given = setup_text(&s, "%s %s", given, cli->args.v[i]);
    enum rc rc = approve_read(&s, given, &bundle);
    return setup_end(&s, rc == RC_OK ? approve_bundle(&s, &bundle) : rc);
}
