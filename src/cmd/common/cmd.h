/* cmd - the commands of moat itself and of etcdutl: a table each. */
#ifndef MOAT_CMD_COMMON_CMD_H
#define MOAT_CMD_COMMON_CMD_H

#include "core/cli/cli.h"
#include "core/cli/completion.h"

struct cmd {
    struct command is;
    int (*run)(struct cli *cli); /* NULL: it has subcommands. Returns the exit status. */
};

extern const struct program moat_program;
extern const struct program etcdutl_program;

/* The names under which moat can be installed, with the command that each stands for: a link named
 * etcdctl is `moat ctl`. Such a command gets a cli without a program. */
extern const struct completion_name moat_names[];
extern const size_t moat_names_n;

/* Run a command line of one of the programs; name is what it was called by. */
int cmd_main(const struct program *program, const char *name, int argc, char **argv);

/* Carry out a command of theirs. */
int cmd_run(const struct command *c, struct cli *cli);

/* The same for what ctl hands over: etcdutl's command of the same path. */
int etcdutl_offline(struct cli *cli);

/* Print a doctor's findings as --write-out says; returns the exit status. */
struct rule_report;
int moat_doctor_print(const struct cli *cli, const struct rule_report *r);

/* The commands. */
int moat_cfssl(struct cli *cli);
int moat_cfssljson(struct cli *cli);
int moat_ctl(struct cli *cli);
int moat_doctor_ssh(struct cli *cli);
int moat_doctor_tls(struct cli *cli);
int moat_etcd_ca(struct cli *cli);
int moat_etcdutl(struct cli *cli);
int moat_gateway_start(struct cli *cli);
int moat_help(struct cli *cli);
int moat_import(struct cli *cli);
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
int moat_verify(struct cli *cli);
int moat_version(struct cli *cli);

#endif
