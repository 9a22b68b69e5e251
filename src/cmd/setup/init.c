/* init - the command line of `moat init`. */
#include "setup/node/init.h"
#include "cmd/pki/pki.h"
#include "cmd/setup/commands.h"
#include "doctor/machine/empty_store.h"
#include "setup/attendant/invitation.h"
#include "setup/node/install.h"

enum rc setup_read_passphrase(struct setup *s, bool fresh, struct buf *out)
{
    struct pki p = {.cli = s->cli};
    enum rc rc = pki_passphrase(&p, PKI_CA_KEY, fresh, out);
    return rc == RC_OK ? RC_OK : err_set(&s->err, rc, "%s", p.err.text);
}

static int install_only(struct cli *cli)
{
    struct setup s = {.cli = cli, .result.state = "installed"};
    for (size_t i = 0; i < cli->flags.n; i++)
        if (cli->flags.v[i].changed && strcmp(cli->flags.v[i].flag->name, "install-only") != 0 &&
            strcmp(cli->flags.v[i].flag->name, "write-out") != 0)
            return cli_usage_error(cli, "--install-only accepts no other option");
    return setup_end(&s, install_services(&s));
}

int moat_init(struct cli *cli)
{
    uint64_t members = flag_uint(&cli->flags, "members");
    int64_t valid_s = pki_seconds(cli, "valid");
    if (!setup_choose_format(cli))
        return 2;
    if (cli->args.n > 0)
        return cli_usage_error(cli, "init accepts no arguments; to use a token, run `moat join`");
    if (flag_bool(&cli->flags, "install-only"))
        return install_only(cli);
    if (members < 1 || members > INIT_MEMBERS_MAX)
        return cli_usage_error(cli, "--members must be between 1 and %d", INIT_MEMBERS_MAX);
    if (valid_s < 1 || valid_s > INVITATION_VALID_S_MAX)
        return cli_usage_error(cli, "--valid must be between 1s and 30d");
    int status = setup_check_restore(cli);
    if (status != 0)
        return status;
    const struct flag_values *f = &cli->flags;
    const struct flag_value *san = flag_strings(f, "san");
    const struct init_options opt = {.ca_dir = flag_string(f, "ca-dir"),
                                     .names = {(const char *const *)san->list, san->list_n},
                                     .members = (int64_t)members,
                                     .recovery_key = flag_given(f, "recovery-key"),
                                     .valid_s = valid_s,
                                     .has_members = flag_changed(f, "members"),
                                     .has_passphrase = flag_bool(f, "passphrase") ||
                                                       flag_given(f, "passphrase-file"),
                                     .adopt = flag_bool(f, "adopt"),
                                     .no_wait = flag_bool(f, "no-wait"),
                                     .check_no_etcd = empty_store_check_machine,
                                     .read_passphrase = setup_read_passphrase};
    const struct setup s = {.options = setup_options_of(f), .cli = cli};
    return flag_changed(f, "restore") ? setup_restore(&s, opt) : init_cluster(&s, &opt);
}
