/* cmd - the command tables of moat and etcdutl, and the functions that run their commands. */
#ifndef MOAT_CMD_COMMON_CMD_H
#define MOAT_CMD_COMMON_CMD_H

#include "core/cli/cli.h"
#include "core/cli/completion.h"

struct cmd {
    struct command is;
    /* Runs the command and returns the exit status. NULL if the command only groups subcommands. */
    int (*run)(struct cli *cli);
};

extern const struct program moat_program;
extern const struct program etcdutl_program;

/* The names under which moat can be installed, and the command that each name runs. For example, a
 * link named etcdctl runs `moat ctl`. A command that is started this way has cli->program set to
 * NULL. */
extern const struct completion_name moat_names[];
extern const size_t moat_names_n;

/* Parse and run a command line of moat or etcdutl, and return the exit status. name is the name by
 * which the program was invoked. */
int cmd_main(const struct program *program, const char *name, int argc, char **argv);

/* Read --write-out. Returns false after printing a usage error; the exit status is then 2. */
MUST_USE bool cmd_wants_json(const struct cli *cli, bool *json);

/* Run a command from the table of moat or etcdutl, and return the exit status. */
int cmd_run(const struct command *c, struct cli *cli);

/* Run an offline command of etcdctl, such as `snapshot restore`, as the etcdutl command of the same
 * name. */
int etcdutl_offline(struct cli *cli);

/* Print the findings of `moat doctor` in the --write-out format, and return the exit status. */
struct rule_report;
int moat_doctor_print(const struct cli *cli, const struct rule_report *r);

/* One function for each command. Each returns the exit status. */
int moat_cfssl(struct cli *cli);
int moat_cfssljson(struct cli *cli);
int moat_ctl(struct cli *cli);
int moat_doctor(struct cli *cli);
int moat_doctor_etcd(struct cli *cli);
int moat_doctor_ssh(struct cli *cli);
int moat_doctor_tls(struct cli *cli);
int moat_etcd_ca(struct cli *cli);
int moat_etcdutl(struct cli *cli);
int moat_gateway_start(struct cli *cli);
int moat_help(struct cli *cli);
int moat_import(struct cli *cli);
int moat_invite(struct cli *cli);
int moat_pki_attend(struct cli *cli);
int moat_pki_names(struct cli *cli);
int moat_pki_seal(struct cli *cli);
int moat_pki_crl(struct cli *cli);
int moat_pki_rotate(struct cli *cli);
int moat_pki_export(struct cli *cli);
int moat_pki_init(struct cli *cli);
int moat_pki_inspect(struct cli *cli);
int moat_pki_issue(struct cli *cli);
int moat_pki_lint(struct cli *cli);
int moat_pki_list(struct cli *cli);
int moat_pki_renew(struct cli *cli);
int moat_pki_revoke(struct cli *cli);
int moat_pki_ssh_host(struct cli *cli);
int moat_pki_ssh_init(struct cli *cli);
int moat_pki_ssh_revoke(struct cli *cli);
int moat_pki_ssh_user(struct cli *cli);
int moat_pki_verify(struct cli *cli);
int moat_proxy(struct cli *cli);
int moat_recover_compare(struct cli *cli);
int moat_recover_report(struct cli *cli);
int moat_recover_take(struct cli *cli);
int moat_relay(struct cli *cli);
int moat_server(struct cli *cli);
int moat_tunnel(struct cli *cli);
int moat_bootstrap(struct cli *cli);
int moat_verify(struct cli *cli);
int moat_version(struct cli *cli);

#endif
